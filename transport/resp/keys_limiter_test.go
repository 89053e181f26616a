package resp

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/transport/transporttest"
)

// Clients that do not read their KEYS replies delay others only briefly, and are disconnected only
// if another client is waiting.
func TestStalledKeysReplyIsAbortedOnDemand(t *testing.T) {
	const keys = 1000 // enough for the reply to be written in chunks
	synctest.Test(t, func(t *testing.T) {
		d := openInProcess(t, transporttest.NewFrozenNode(), nil)
		reader := d.dial()
		names := []string{"MSET"}
		for i := range keys {
			names = append(names, fmt.Sprintf("%050d", i), "v")
		}
		reader.doArguments(names...)
		for range maxKeysReplies {
			silent := d.dial()
			silent.send(request("KEYS *")) // the pipe has no buffer, so the reply blocks
		}
		time.Sleep(2 * stalledWriteTimeout)
		if ended := d.server.Stats().ConnectionsUnread; ended != 0 {
			t.Errorf("%d connections were closed although no client was waiting", ended)
		}
		start := time.Now()
		if answer := reader.do("KEYS *"); len(answer.Elements) != keys {
			t.Fatal(show(answer))
		}
		if waited := time.Since(start); waited > time.Second {
			t.Errorf("a client that reads waited %s", waited)
		}
		synctest.Wait()
		if ended := d.server.Stats().ConnectionsUnread; ended != 1 {
			t.Errorf("%d connections were closed, want 1", ended)
		}
	})
}

func TestKeysPermitsAreGrantedInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limiter, holder := newKeysLimiter(), &connection{ctx: t.Context(), sink: &deadlineWriter{}}
		for range maxKeysReplies {
			limiter.acquire(holder)
		}
		served := make(chan int, 2)
		for client := range 2 {
			go func() {
				if limiter.acquire(&connection{ctx: t.Context(), sink: &deadlineWriter{}}) {
					served <- client
				}
			}()
			time.Sleep(stallCheckInterval * 2 / 3)
		}
		limiter.release(holder)
		if first := <-served; first != 0 {
			t.Errorf("client %d was served first", first)
		}
	})
}
