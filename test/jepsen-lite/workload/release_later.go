package workload

import (
	"context"
	"errors"
	"slices"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/test/jepsen-lite/history"
)

// Later is the Value of an OpRelease that does not wait. Its OK only says that the call returned.
const Later = "later"

// OpReleased is a note: the client has confirmed a release that did not wait.
const OpReleased = "released"

// releaseLater releases a lock without waiting.
func (a *Actor) releaseLater(held *client.Held, event history.Event) {
	event.Value = Later
	op := a.Record.Invoke(event)
	held.ReleaseLater()
	a.Record.End(op, history.OK, nil)
	a.pending = append(a.pending, held)
}

// confirmReleases notes which of the actor's releases have finished, without waiting for any.
func (a *Actor) confirmReleases() {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	a.pending = slices.DeleteFunc(a.pending, func(held *client.Held) bool {
		err := held.Release(ended)
		finished := err == nil || errors.Is(err, client.ErrLost) && !errors.Is(err, context.Canceled)
		if held.Session().Context().Err() != nil {
			return true // the lock ends with its session
		}
		if finished {
			a.Record.Note(history.Event{
				Op: OpReleased, Key: keyOf(held.Names()), Token: int64(held.Token()), ID: held.ID(),
			})
		}
		return finished
	})
}
