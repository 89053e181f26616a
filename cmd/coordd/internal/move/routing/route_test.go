package routing

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/coordd/coordd/cmd/coordd/internal/move"
)

var shop = NewTable(move.Record{
	Side: move.Coordd, Prefixes: []string{"lock:", "{lock:"}, Pending: []string{"cron:"},
})

// outcome routes a request, in which the word after EVAL stands for source.
func outcome(r Request, line, source string) string {
	r.Argv = bytes.Fields([]byte(line))
	if source != "" {
		r.Script = Analyze([]byte(source))
	}
	route := shop.Route(r)
	if route == nil {
		return "other"
	}
	missing := ""
	for _, problem := range route.Missing {
		missing += " " + problem.Missing
	}
	switch side, err := shop.Side(route); {
	case route.Unsupported != nil && route.Unsupported.Missing == "" && missing != "":
		return "unsupported even with" + missing
	case route.Unsupported != nil:
		return "unsupported" + missing
	case err != nil:
		return "both sides"
	case missing != "":
		return "doubtful" + missing
	default:
		return string(side)
	}
}

func TestRouteCommands(t *testing.T) {
	for _, test := range []struct {
		state      Request
		line, want string
	}{
		{Request{}, "GET cache:a", "other"},
		{Request{}, "SET cache:a lock:a", "other"},
		{Request{}, "set lock:a cache:a", "coordd"},
		{Request{}, "GET cron:a", "redis"},
		{Request{}, "GET coordd:fence:lock:a", "coordd"},
		{Request{}, "BLPOP lock:a lock:b 0", "coordd"},
		{Request{}, "MGET lock:a session:42", "unsupported session:"},
		{Request{}, "MGET a:1 lock:a b:1 a:2", "unsupported a: b:"},
		{Request{Cached: true}, "MGET lock:a a:1", "unsupported even with a:"},
		{Request{}, "DEL lock:a cron:a", "both sides"},
		{Request{}, "PUBLISH news lock:a", "other"},
		{Request{}, "EVALSHA x 1 chat:7 lock:a", "other"},
		{Request{}, "EVALSHA x 0 lock:a", "unsupported"},
		{Request{}, "EVAL lock:a", "other"},
		{Request{}, "FCALL f 0 lock:a", "unsupported"},
		{Request{Keys: [][]byte{[]byte("log")}}, "XADD log * name lock:a", "other"},
		{Request{Keys: [][]byte{[]byte("lock:a")}}, "XLEN lock:a", "unsupported"},
		{Request{OtherDatabase: true}, "GET lock:a", "other"},
		{Request{OtherDatabase: true}, "PUBLISH lock:a x", "coordd"},
		{Request{Cached: true}, "GET lock:a", "unsupported"},
	} {
		if got := outcome(test.state, test.line, ""); got != test.want {
			t.Errorf("%s with %+v: got %s, want %s", test.line, test.state, got, test.want)
		}
	}
}

func TestRouteScripts(t *testing.T) {
	const publish = "redis.call('del', KEYS[1]) redis.call('publish', ARGV[1], KEYS[1])"
	for _, test := range []struct{ source, inputs, want string }{
		{"redis.call('rpush', KEYS[1], ARGV[1])", "1 chat:7 lock:a", "other"},
		{"redis.call('xadd', KEYS[1], '*', 'lock:', ARGV[1])", "1 log lock:a", "other"},
		{"redis.call('hset', KEYS[1] .. ARGV[1], 'f', 1)", "1 bull: lock:a", "other"},
		{"redis.call('mset', 'a', ARGV[1], 'b', ARGV[1])", "0 lock:a", "other"},
		{"return ARGV[1]", "0 lock:a", "other"},
		{"local k = 'a' do local k = ARGV[1] end redis.call('get', k)", "0 lock:a", "other"},
		{"local a, b a = b b = a a(b[1]) redis.call(a, a .. b)", "0 lock:a", "other"},
		{publish, "1 cache:a lock:channel", "other"},

		{"redis.call('get', ARGV[1])", "1 cache:a lock:a", "unsupported"},
		{"redis.call('set', 'lock:' .. ARGV[1], 1)", "0 a", "unsupported"},
		{"#!lua\nredis.call('del', 'a', ARGV[1] .. ':' .. #KEYS)", "0 lock", "unsupported"},
		{"local r = redis.pcall local function f(k) r('get', k) end f(ARGV[2])", "0 a lock:a",
			"unsupported"},
		{"for _, k in ipairs(ARGV) do redis.call('del', k) end", "0 a lock:a", "unsupported"},
		{"redis.call('del', unpack(ARGV))", "0 a lock:a", "unsupported"},
		{"redis.call(unpack({'get', ARGV[1]}))", "0 lock:a", "unsupported"},
		{"redis.call('get', ('lock:%d'):format(7))", "0", "unsupported"},

		{"redis.call('get', KEYS[1] .. ':' .. ARGV[1])", "1 lock:a b", "coordd"},
		{"redis.call('set', KEYS[1], ARGV[1])", "1 lock:a cache:a", "coordd"},
		{"redis.call('del', redis.call('get', KEYS[1]))", "1 lock:a", "coordd"},
		{publish, "1 lock:a lock:channel", "coordd"},
		{publish, "1 lock:a wake", "doubtful wake"},
		{publish, "2 lock:a runs:a wake", "unsupported runs: wake"},
		{"redis.call('del', 'a:1', 'b:1')", "1 lock:a", "doubtful a: b:"},
		{"redis.call(ARGV[1], 'count:' .. KEYS[1])", "1 lock:a INCR", "doubtful count:lock:"},
		{"redis.call('get', 'lock:a')", "1 cron:a", "both sides"},
	} {
		if got := outcome(Request{}, "EVAL x "+test.inputs, test.source); got != test.want {
			t.Errorf("%s on %s: got %s, want %s", test.source, test.inputs, got, test.want)
		}
	}
}

func TestPrefixesBeyondLimitAreNotSolvedByAddingOthers(t *testing.T) {
	argv := bytes.Fields([]byte("DEL lock:a"))
	for i := range 2 * maxMissing {
		argv = append(argv, fmt.Appendf(nil, "p%d:key", i))
	}
	missing := shop.Route(Request{Argv: argv}).Missing
	if last := missing[len(missing)-1]; len(missing) != maxMissing+1 || last.Missing != "" {
		t.Errorf("got %d problems, of which the last is %+v", len(missing), last)
	}
}

func TestSplitRenewal(t *testing.T) {
	for _, test := range []struct {
		layout       Renewal
		inputs, want string
	}{
		{Renewal{keys: 1}, "4 lock:a job cron:c lock:b 30 A J C B",
			"[1 job 30 J][1] [1 cron:c 30 C][2] [2 lock:a lock:b 30 A B][0 3] "},
		{Renewal{keys: 2}, "4 lock:a {lock:a} job {job} 30 A J",
			"[2 job {job} 30 J][1] [2 lock:a {lock:a} 30 A][0] "},
		{Renewal{keys: 2, counted: true}, "4 lock:a {lock:a} job {job} 30 2 A B 1 J",
			"[2 job {job} 30 1 J][1] [2 lock:a {lock:a} 30 2 A B][0] "},
		{Renewal{keys: 2, counted: true, Waiters: true}, "2 lock:a {lock:a} 30", ""},
		// Only one key of the first lock moves, which must not involve the second lock.
		{Renewal{keys: 2, counted: true, Waiters: true}, "4 alive:a lock:a alive:j job 30 60 1 A 1 J",
			"[2 alive:j job 30 60 1 J][1] [2 alive:a lock:a 30 60 1 A][0] "},
		{Renewal{}, "2 lock:a job 30 A J", ""},
		{Renewal{keys: 1}, "2 lock:a job 30 A", ""},
		{Renewal{keys: 1}, "2 lock:a job 30 A J X", ""},
		{Renewal{keys: 2}, "1 lock:a 30 A", ""},
		{Renewal{keys: 2, counted: true}, "2 lock:a {lock:a} 30 2 A", ""},
	} {
		got := ""
		for _, part := range shop.Split(test.layout, bytes.Fields([]byte("EVAL x "+test.inputs))) {
			got += fmt.Sprintf("%s%d ", part.Argv[2:], part.Locks)
		}
		if got != test.want {
			t.Errorf("%s: got %s, want %s", test.inputs, got, test.want)
		}
	}
}

func TestKeyspaceSubscriptions(t *testing.T) {
	for channel, want := range map[string][2]bool{
		"__keyspace@0__:lock:a": {true, true}, "__keyspace@*__:lock:*": {true, true},
		"__keyspace@0__:*": {true, false}, "__keyevent@0__:del": {true, false},
		"__keyspace@1__:lock:a": {}, "__keyspace@0__:cache:*": {}, "news": {},
	} {
		if some, only := shop.Events([]byte(channel)); [2]bool{some, only} != want {
			t.Errorf("%s: got %t and %t, want %v", channel, some, only, want)
		}
	}
}

func FuzzRouteScript(f *testing.F) {
	f.Add("local k = 'lock:' .. ARGV[1] redis.call('zunionstore', k, 2, KEYS[9], k)", "1 lock:a b")
	f.Fuzz(func(t *testing.T, source, inputs string) {
		if got := outcome(Request{}, "EVAL x 1 lock:a "+inputs, source); got == "other" {
			t.Error("a script that declares a moved key would run without a permit")
		}
	})
}

func TestQueriesOfMovedChannelsAreProblems(t *testing.T) {
	for line, want := range map[string]bool{
		"PUBSUB NUMSUB lock:a": true, "pubsub numsub news cron:a": true,
		"PUBSUB SHARDNUMSUB {lock:a}": true, "PUBSUB CHANNELS lock:*": true,
		"PUBSUB SHARDCHANNELS lock:a": true, "PUBSUB channels cron:[ab]?": true,

		"PUBSUB": false, "PUBSUB NUMSUB": false, "PUBSUB NUMSUB news lock": false,
		"PUBSUB CHANNELS": false, "PUBSUB CHANNELS *": false, "PUBSUB CHANNELS l*": false,
		"PUBSUB NUMPAT": false, "PUBSUB HELP lock:a": false,
	} {
		if problem := shop.Subscribers(bytes.Fields([]byte(line))); (problem != nil) != want {
			t.Errorf("%s: got the problem %v", line, problem)
		}
	}
}
