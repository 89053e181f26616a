package client

import (
	"context"
	"strings"
)

// requestWindow is how far the number of an acquire may be above the low-water mark. The cluster
// stores 8,192 replies for a session; the rest is left for releases, which never wait here.
const requestWindow = 2048

// numberWaiter is an acquire that waits for room in the window.
type numberWaiter struct {
	admitted chan struct{} // closed after request is set
	request  numbered
}

func (n *numbers) hasRoomLocked() bool {
	return len(n.open) == 0 || n.last-n.open[0]+1 < requestWindow
}

// admitLocked gives numbers to as many waiters as fit.
func (n *numbers) admitLocked() {
	for n.waiting.Len() > 0 && n.hasRoomLocked() {
		if next, ok := n.waiting.Remove(n.waiting.Front()).(*numberWaiter); ok {
			next.request = n.beginLocked()
			close(next.admitted)
		}
	}
}

// nextNumber numbers an acquire of the name. While the window is full, callers wait in FIFO order.
func (s *Session) nextNumber(ctx context.Context, name string) (numbered, error) {
	n := &s.numbers
	n.mu.Lock()
	if n.hasRoomLocked() {
		defer n.mu.Unlock()
		return n.beginLocked(), nil
	}
	waiter := &numberWaiter{admitted: make(chan struct{})}
	element := n.waiting.PushBack(waiter)
	n.mu.Unlock()
	err := s.awaitBeforeAcquire(ctx, name, waiter.admitted)
	if err == nil {
		return waiter.request, nil
	}
	n.mu.Lock()
	n.waiting.Remove(element) // has no effect if it was admitted meanwhile
	n.mu.Unlock()
	if waiter.request.number != 0 {
		waiter.request.done()
	}
	return numbered{}, err
}

// sendNumbered sends a numbered request. If the cluster has no room for the reply, as can happen
// with long names or a burst of releases, it repeats the request with the current low-water mark.
func (s *Session) sendNumbered(
	ctx context.Context, how patience, request numbered, encode func(numbered) call,
) (last reply, unsure bool, err error) {
	for attempt := 1; ; attempt++ {
		var unanswered bool
		last, unanswered, err = s.client.send(ctx, how, encode(request))
		unsure = unsure || unanswered
		if !isWindowFull(err) {
			if unsure && !isUnreachable(err) {
				err = refusalAfter(err, unsure)
			}
			return last, unsure, err
		}
		if cause := how.in(s).pause(ctx, attempt); cause != nil {
			return reply{}, unsure, &UnreachableError{Attempts: attempt, Sent: unsure, Cause: cause}
		}
		request = request.refreshed()
	}
}

// requestOnce sends a command under a new request number.
func (s *Session) requestOnce(ctx context.Context, how patience, words ...string) error {
	request := s.numbers.begin()
	defer request.done()
	_, _, err := s.sendNumbered(ctx, how, request, func(n numbered) call {
		e := newEncoder(words[0])
		e.words(words[1:]...)
		n.encode(&e)
		return call{request: e.request()}
	})
	return s.client.withoutCommand(words[0], err)
}

// isWindowFull recognizes the refusal by its text, because all limits share one code.
func isWindowFull(err error) bool {
	return hasCode(err, "LIMIT") && strings.Contains(err.Error(), "low-water mark")
}
