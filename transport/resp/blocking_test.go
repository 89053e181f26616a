package resp

import "testing"

// Blocked clients get one item each, in arrival order. A pop in a transaction does not block.
func TestBlockingPopsAreServedInOrder(t *testing.T) {
	t.Parallel()
	d := openDoor(t, nil)
	producer := d.dial()
	answers := make(chan string, 2)
	for waiting := range 2 {
		waiter := d.dial()
		go func() { answers <- show(waiter.do("BLPOP empty jobs 30")) }()
		eventually(t, "the client is blocked", func() bool {
			return d.server.native.Waiting() > int64(waiting)
		})
	}
	for _, item := range []string{"a", "b"} {
		producer.do("RPUSH jobs " + item)
		if got, want := <-answers, `["jobs" "`+item+`"]`; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
	for _, each := range []struct{ send, want string }{
		{"BLPOP jobs 0.01", "nil"}, {"BZPOPMIN jobs -1", "-ERR timeout is negative"},
		{"MULTI", "+OK"}, {"BRPOP jobs 0", "+QUEUED"}, {"EXEC", "[nil]"},
	} {
		if got := show(producer.do(each.send)); got != each.want {
			t.Errorf("%s: got %s, want %s", each.send, got, each.want)
		}
	}
}
