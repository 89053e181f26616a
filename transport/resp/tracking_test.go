package resp

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport/resp/internal/pubsub"
	"github.com/coordd/coordd/transport/resp/wire"
	"github.com/coordd/coordd/transport/transporttest"
)

// trackingClient is a client with tracking that collects its invalidations.
type trackingClient struct {
	*guest
	invalidated []string
}

// track connects a RESP3 client and enables tracking.
func (d *door) track(options string) *trackingClient {
	d.t.Helper()
	r := &trackingClient{guest: d.dial()}
	r.guest.do("HELLO 3")
	r.want("CLIENT TRACKING ON "+options, "+OK")
	return r
}

// collect records a push, and returns false for any other value.
func (r *trackingClient) collect(value wire.Value) bool {
	if value.Type != wire.Push {
		return false
	}
	r.invalidated = append(r.invalidated, strings.TrimPrefix(show(value), `>["invalidate" `))
	return true
}

func (r *trackingClient) do(words ...string) string {
	r.t.Helper()
	r.send(string(wire.AppendRequest(nil, words...)))
	for {
		if value := r.next(); !r.collect(value) {
			return show(value)
		}
	}
}

// wantInvalidated checks the invalidations since the previous call. To know when all have arrived,
// it has another client change the sentinel key "end".
func (r *trackingClient) wantInvalidated(writer *guest, after string, names ...string) {
	r.t.Helper()
	r.do("CLIENT", "CACHING", "YES") // for OPTIN
	r.do("GET", "end")
	writer.do("SET end 1")
	for !strings.Contains(strings.Join(r.invalidated, " "), `"end"`) {
		if value := r.next(); !r.collect(value) {
			r.t.Fatalf("after %s: got %s, want a push", after, show(value))
		}
	}
	got := strings.NewReplacer("[", "", "]", "", `"`, "").Replace(strings.Join(r.invalidated, " "))
	if want := strings.Join(append(names, "end"), " "); got != want {
		r.t.Errorf("after %s: invalidated %q, want %q", after, got, want)
	}
	r.invalidated = nil
}

// A client gets one invalidation for each key that it has read, however the key changes.
func TestTrackingInvalidatesChangedKeys(t *testing.T) {
	t.Parallel()
	d := openDoor(t, nil)
	reader, writer := d.track(""), d.dial()
	writer.do("MSET a 1 b 2 locked-not 3")
	for _, each := range []struct{ read, change, invalidated string }{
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
		reader.wantInvalidated(writer, each.read+" and "+each.change, strings.Fields(each.invalidated)...)
	}
}

func TestTrackingInvalidatesExpiredKeys(t *testing.T) {
	t.Parallel()
	d := openDoor(t, nil)
	reader, writer := d.track("NOLOOP"), d.dial()
	reader.do("SET", "a", "1", "PX", "1000") // NOLOOP hides the write, but not the expiry
	reader.do("GET", "a")
	d.node.Advance(2 * time.Second)
	reader.wantInvalidated(writer, "expiry", "a")
}

func TestTrackingOptions(t *testing.T) {
	t.Parallel()
	d := openDoor(t, nil)
	writer := d.dial()
	for _, each := range []struct {
		options, requests string // separated by semicolons
		invalidated       string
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
		reader := d.track(each.options)
		for request := range strings.SplitSeq(each.requests, ";") {
			reader.do(strings.Fields(request)...)
		}
		writer.do("MSET a 1 b 1 c 1")
		want := strings.Fields(each.invalidated)
		reader.wantInvalidated(writer, each.options+": "+each.requests, want...)
	}
}

// delayedReadNode calls between after a read has run and before its reply is delivered.
type delayedReadNode struct {
	*transporttest.Node
	between func()
}

func (n *delayedReadNode) Stream(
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

// If a key changes between a read and its reply, the invalidation must follow the reply.
func TestChangeBetweenReadAndReply(t *testing.T) {
	t.Parallel()
	for what, options := range map[string]string{"reads": "", "prefixes": "BCAST"} {
		node := &delayedReadNode{Node: transporttest.NewFrozenNode()}
		d := openDoorOver(t, node.Node, func(config *setup) { config.Node = node })
		reader, writer, witness := d.dial(), d.dial(), d.track("BCAST")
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
				t.Errorf("%s: got %s after the stale reply, want an invalidation", what, got)
			}
		}
	}
}

func TestGapFlushesClientCaches(t *testing.T) {
	t.Parallel()
	d := openDoor(t, nil)
	reader, writer := d.track(""), d.dial()
	for range 2 {
		reader.do("GET", "a")
		d.node.Replace()
		if got := show(reader.next()); got != `>["invalidate" nil]` {
			t.Errorf("got push %s", got)
		}
	}
	reader.do("GET", "a")
	writer.do("SET a 1")
	reader.wantInvalidated(writer, "a gap", "a")
}

// rueidislock extends a lock on every invalidation, so its own extensions must not cause one.
func TestScriptDoesNotInvalidateItself(t *testing.T) {
	t.Parallel()
	d := openDoor(t, nil)
	locker, other := d.track("OPTOUT"), d.dial()
	run := func(script string) { locker.do("EVAL", script, "1", "job", "me") }
	run(`local r = redis.call("SET",KEYS[1],ARGV[1],"NX");redis.call("GET",KEYS[1]);return r`)
	run(`redis.call("GET",KEYS[1]);redis.call("PEXPIRE",KEYS[1],9000);return 1`)
	locker.wantInvalidated(other, "its own scripts")
	other.do("SET job you")
	locker.wantInvalidated(other, "another client's write", "job")
	run(`return redis.call("GET",KEYS[1])`)
	run(`return redis.call("DEL",KEYS[1])`)
	locker.wantInvalidated(other, "its own release", "job") // this wakes its own waiters
}

func TestRedirectedTracking(t *testing.T) {
	t.Parallel()
	d := openDoor(t, nil)
	listener, reader, writer := d.dial(), d.dial(), d.dial()
	id := strings.TrimPrefix(show(listener.do("CLIENT ID")), ":")
	listener.do("SUBSCRIBE __redis__:invalidate")
	reader.want("CLIENT TRACKING ON REDIRECT "+id, "+OK")
	reader.want("CLIENT GETREDIR", ":"+id)
	// The gap comes before the first write. A snapshot that covers a later entry may hide published
	// messages, so it disconnects the listener.
	reader.do("GET a")
	d.node.Replace()
	if got := show(listener.next()); got != `["message" "__redis__:invalidate" nil]` {
		t.Errorf("got push %s", got)
	}
	reader.do("GET a")
	writer.do("SET a 1")
	if got := show(listener.next()); got != `["message" "__redis__:invalidate" ["a"]]` {
		t.Errorf("got push %s", got)
	}
	reader.do("HELLO 3")
	reader.do("GET a")
	listener.conn.Close()
	eventually(t, "the listener is closed", func() bool { return d.server.Stats().Clients == 2 })
	writer.do("SET a 2")
	if got := show(reader.next()); got != `>["tracking-redir-broken" :`+id+`]` {
		t.Errorf("got push %s", got)
	}
}

func TestTrackingStateIsReportedUntilReset(t *testing.T) {
	t.Parallel()
	d := openDoor(t, nil)
	reader := d.track("OPTIN NOLOOP")
	reader.want("CLIENT CACHING YES", "+OK")
	reader.want("CLIENT TRACKINGINFO",
		`{"flags" ~["on" "optin" "caching-yes" "noloop"] "redirect" :0 "prefixes" []}`)
	reader.want("GET a", "nil")
	want := pubsub.TrackingCounts{Clients: 1, Keys: 1, Items: 1}
	if got := d.server.pubsub.TrackingCounts(); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	reader.want("RESET", "+RESET")
	reader.want("CLIENT TRACKINGINFO", `["flags" ["off"] "redirect" :-1 "prefixes" []]`)
	if got := d.server.pubsub.TrackingCounts(); got != (pubsub.TrackingCounts{}) {
		t.Errorf("after RESET: got %+v, want none", got)
	}
}
