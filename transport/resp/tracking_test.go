package resp

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/resp/internal/pubsub"
	"github.com/coordd/coordd/transport/resp/wire"
	"github.com/coordd/coordd/transport/transporttest"
)

// reader is a client that keeps what it reads, and gathers what it is told meanwhile.
type reader struct {
	*guest
	told []string
}

// track makes a client that tracks names, in RESP3.
func (d *door) track(options string) *reader {
	d.t.Helper()
	r := &reader{guest: d.dial()}
	r.guest.do("HELLO 3")
	r.want("CLIENT TRACKING ON "+options, "+OK")
	return r
}

// note keeps a push, or reports that the value is none.
func (r *reader) note(value wire.Value) bool {
	if value.Type != wire.Push {
		return false
	}
	r.told = append(r.told, strings.TrimPrefix(show(value), `>["invalidate" `))
	return true
}

func (r *reader) do(words ...string) string {
	r.t.Helper()
	r.send(string(wire.AppendRequest(nil, words...)))
	for {
		if value := r.next(); !r.note(value) {
			return show(value)
		}
	}
}

// wantTold compares what the client was told since the last time, up to a name that another one
// changes now.
func (r *reader) wantTold(by *guest, after string, names ...string) {
	r.t.Helper()
	r.do("CLIENT", "CACHING", "YES") // for OPTIN
	r.do("GET", "end")
	by.do("SET end 1")
	for !strings.Contains(strings.Join(r.told, " "), `"end"`) {
		if value := r.next(); !r.note(value) {
			r.t.Fatalf("after %s: %s came instead of a push", after, show(value))
		}
	}
	got := strings.NewReplacer("[", "", "]", "", `"`, "").Replace(strings.Join(r.told, " "))
	if want := strings.Join(append(names, "end"), " "); got != want {
		r.t.Errorf("after %s: told %q, want %q", after, got, want)
	}
	r.told = nil
}

// A client hears once of each name that it has read, whoever or whatever changes it.
func TestReadersHearOfChanges(t *testing.T) {
	door := openDoor(t, nil)
	reader, writer := door.track(""), door.dial()
	writer.do("MSET a 1 b 2 locked-not 3")
	for _, each := range []struct{ read, change, told string }{
		{"GET a", "SET a 2", "a"},
		{"PING", "SET a 3", ""},
		{"MGET a b", "DEL b", "b"},
		{"PING", "PEXPIRE a 60000", "a"},
		{"GET missing", "SET missing 1", "missing"},
		{"TTL a", "PERSIST a", "a"},
		{"GET a", "INCR a", "a"},
		{"GET a", "SET a x NX", ""},
		{"PING", "DEL a", "a"},
		{"HGETALL h", "HSET h f 1", "h"},
		{"HGET h f", "HDEL h f", "h"},
		{"GET job", "LOCK.ACQUIRE job PX 5000", "job"},
		{"GET coordd:fence:c", "SET c 1", "coordd:fence:c"},
		{"EVAL return(redis.call('get',KEYS[1])) 1 s", "SET s 1", "s"},
		{"SET s 2 GET", "SET s 3", ""},
	} {
		reader.do(strings.Fields(each.read)...)
		writer.do(each.change)
		reader.wantTold(writer, each.read+" and "+each.change, strings.Fields(each.told)...)
	}
}

func TestReadersHearOfExpiry(t *testing.T) {
	door := openDoor(t, nil)
	reader, writer := door.track("NOLOOP"), door.dial()
	reader.do("SET", "a", "1", "PX", "1000") // its own, but not its own doing that it ends
	reader.do("GET", "a")
	door.node.Advance(2 * time.Second)
	reader.wantTold(writer, "the end of a", "a")
}

func TestOptionsOfTracking(t *testing.T) {
	door := openDoor(t, nil)
	writer := door.dial()
	for _, each := range []struct {
		options, requests string // separated by semicolons
		told              string
	}{
		{"", "GET a;SET a 2", "a"},
		{"NOLOOP", "SET a 2", ""},
		{"OPTIN", "GET a;CLIENT CACHING YES;GET b;GET c", "b"},
		{"OPTIN", "CLIENT CACHING YES;MULTI;GET a;GET b;EXEC;GET c", "a b"},
		{"OPTOUT", "GET a;CLIENT CACHING NO;GET b;GET c", "a c"},
		{"BCAST", "PING", "a b c"},
		{"BCAST PREFIX b PREFIX e", "PING", "b"},
		{"BCAST NOLOOP", "SET a 2", "a b c"},
	} {
		reader := door.track(each.options)
		for request := range strings.SplitSeq(each.requests, ";") {
			reader.do(strings.Fields(request)...)
		}
		writer.do("MSET a 1 b 1 c 1")
		reader.wantTold(writer, each.options+": "+each.requests, strings.Fields(each.told)...)
	}
}

// lateNode answers reads late: whatever the test does in between happens after the read.
type lateNode struct {
	*transporttest.Node
	between func()
}

func (n *lateNode) Stream(
	ctx context.Context,
	lane uint64,
	ops []command.Op,
	deliver func([]command.Reply),
) error {
	replies, err := n.Execute(ctx, lane, ops)
	if between := n.between; between != nil && ops[0].ReadOnly() {
		n.between = nil
		between()
	}
	deliver(replies)
	return err
}

var _ transport.Streamer = (*lateNode)(nil)

// A client must not keep an answer that was old when it came: the change is told behind it, also
// when it was known before.
func TestChangeBetweenReadAndAnswer(t *testing.T) {
	for what, options := range map[string]string{"reads": "", "prefixes": "BCAST"} {
		node := &lateNode{Node: transporttest.NewFrozenNode()}
		door := openDoorOver(t, node.Node, func(config *Config) { config.Node = node })
		reader, writer, witness := door.dial(), door.dial(), door.track("BCAST")
		reader.do("HELLO 3")
		reader.do("CLIENT TRACKING ON " + options)
		for round := range 3 {
			before := show(writer.do("GET a"))
			node.between = func() {
				writer.do(fmt.Sprintf("SET a %d", round))
				witness.next() // the change has reached the tracking table
			}
			reader.send(request("GET a"))
			if got := show(reader.answer()); got != before {
				t.Fatalf("%s: the read saw %s, want %s", what, got, before)
			}
			if got := show(reader.next()); got != `>["invalidate" ["a"]]` {
				t.Errorf("%s: behind an old answer came %s", what, got)
			}
		}
	}
}

// Who may have missed a change forgets everything.
func TestGapsAreTold(t *testing.T) {
	door := openDoor(t, nil)
	reader, writer := door.track(""), door.dial()
	for range 2 {
		reader.do("GET", "a")
		door.node.Replace()
		if got := show(reader.next()); got != `>["invalidate" nil]` {
			t.Errorf("told %s", got)
		}
	}
	reader.do("GET", "a")
	writer.do("SET a 1")
	reader.wantTold(writer, "a gap", "a")
}

// rueidislock extends a lock whenever the lock changes. Its own extensions must not be such a
// change, or it would write without end.
func TestScriptsDoNotWakeThemselves(t *testing.T) {
	door := openDoor(t, nil)
	locker, other := door.track("OPTOUT"), door.dial()
	run := func(script string) { locker.do("EVAL", script, "1", "job", "me") }
	run(`local r = redis.call("SET",KEYS[1],ARGV[1],"NX");redis.call("GET",KEYS[1]);return r`)
	run(`redis.call("GET",KEYS[1]);redis.call("PEXPIRE",KEYS[1],9000);return 1`)
	locker.wantTold(other, "its own scripts")
	other.do("SET job you")
	locker.wantTold(other, "another's write", "job")
	run(`return redis.call("GET",KEYS[1])`)
	run(`return redis.call("DEL",KEYS[1])`)
	locker.wantTold(other, "its own release", "job") // by which it wakes its own waiters
}

func TestRedirectedTracking(t *testing.T) {
	door := openDoor(t, nil)
	listener, reader, writer := door.dial(), door.dial(), door.dial()
	id := strings.TrimPrefix(show(listener.do("CLIENT ID")), ":")
	listener.do("SUBSCRIBE __redis__:invalidate")
	reader.want("CLIENT TRACKING ON REDIRECT "+id, "+OK")
	reader.want("CLIENT GETREDIR", ":"+id)
	reader.do("GET a")
	writer.do("SET a 1")
	if got := show(listener.next()); got != `["message" "__redis__:invalidate" ["a"]]` {
		t.Errorf("told %s", got)
	}
	reader.do("GET a")
	door.node.Replace()
	if got := show(listener.next()); got != `["message" "__redis__:invalidate" nil]` {
		t.Errorf("told %s", got)
	}
	reader.do("HELLO 3")
	reader.do("GET a")
	listener.conn.Close()
	for len(door.server.clientsByID()) > 2 {
		time.Sleep(time.Millisecond)
	}
	writer.do("SET a 2")
	if got := show(reader.next()); got != `>["tracking-redir-broken" :`+id+`]` {
		t.Errorf("told %s", got)
	}
}

func TestTrackingStateIsReportedUntilReset(t *testing.T) {
	door := openDoor(t, nil)
	reader := door.track("OPTIN NOLOOP")
	reader.want("CLIENT CACHING YES", "+OK")
	reader.want("CLIENT TRACKINGINFO",
		`{"flags" ~["on" "optin" "caching-yes" "noloop"] "redirect" :0 "prefixes" []}`)
	reader.want("GET a", "nil")
	want := pubsub.TrackingCounts{Clients: 1, Keys: 1, Items: 1}
	if got := door.server.pubsub.TrackingCounts(); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	reader.want("RESET", "+RESET")
	reader.want("CLIENT TRACKINGINFO", `["flags" ["off"] "redirect" :-1 "prefixes" []]`)
	if got := door.server.pubsub.TrackingCounts(); got != (pubsub.TrackingCounts{}) {
		t.Errorf("after RESET: got %+v, want none", got)
	}
}
