package client

import (
	"context"
	"strings"

	"github.com/coordd/coordd/client/internal/conn"
)

// requestWindow is how far the number of an acquire may be above the low-water mark. The cluster
// stores 8,192 replies for a session; the rest is left for releases, which never wait here.
const requestWindow = 2048

func (n *numbers) hasRoomLocked() bool {
	return len(n.open) == 0 || n.last-n.open[0]+1 < requestWindow
}

// beginAcquire numbers an acquire. If the window is full it returns false, and resumes the
// session's queue in the admission when there is room. n is nil for a lease, which needs no number.
func (n *numbers) beginAcquire(a *admission) (request numbered, ok bool) {
	if n == nil {
		return numbered{}, true
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.hasRoomLocked() {
		n.blocked = a
		return numbered{}, false
	}
	return n.beginLocked(), true
}

// isFull reports whether acquires wait for room in the window. n may be nil.
func (n *numbers) isFull() bool {
	if n == nil {
		return false
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return !n.hasRoomLocked()
}

// sendNumbered sends a numbered request. If the cluster has no room for the reply, as can happen
// with long names or a burst of releases, it repeats the request with the current low-water mark.
func (s *Session) sendNumbered(
	ctx context.Context, how patience, request numbered, encode func(numbered) call,
) (last conn.Reply, unsure bool, err error) {
	for attempt := 1; ; attempt++ {
		var unanswered bool
		last, unanswered, err = s.client.send(ctx, how.harmlessIfLate(), encode(request))
		unsure = unsure || unanswered
		if !isWindowFull(err) {
			if unsure && !isUnreachable(err) {
				err = refusalAfter(err, unsure)
			}
			return last, unsure, err
		}
		if cause := how.in(s).pause(ctx, attempt); cause != nil {
			return conn.Reply{}, unsure, &UnreachableError{Attempts: attempt, Sent: unsure, Cause: cause}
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
