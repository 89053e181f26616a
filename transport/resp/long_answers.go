package resp

import (
	"sync"
	"time"
)

const (
	// unreadPatience is how long a client may take nothing of an answer that names every key, while
	// another one waits for its place.
	unreadPatience = 3 * time.Second
	// unreadLook is how often those who wait look for such a client.
	unreadLook = 250 * time.Millisecond
)

// longAnswers has the places for answers that name every key. A client that does not read its
// answer keeps its place only until another one wants it; then its connection ends.
type longAnswers struct {
	places

	mu      sync.Mutex
	holders map[*connection]struct{}
}

func newLongAnswers() *longAnswers {
	return &longAnswers{places: newPlaces(maxLongAnswers), holders: map[*connection]struct{}{}}
}

// take waits for a place. It is false when the client or the server gives up first.
func (l *longAnswers) take(c *connection) bool {
	taken := make(chan struct{})
	go l.watch(taken) // a waiter that looked by itself would lose its place in the queue each time
	defer close(taken)
	if !l.places.take(c.ctx) {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.holders[c] = struct{}{}
	return true
}

// watch ends connections that do not read, until a wait is over.
func (l *longAnswers) watch(over <-chan struct{}) {
	look := time.NewTicker(unreadLook)
	defer look.Stop()
	for {
		select {
		case <-look.C:
			l.endUnread()
		case <-over:
			return
		}
	}
}

func (l *longAnswers) leave(c *connection) {
	l.mu.Lock()
	delete(l.holders, c)
	l.mu.Unlock()
	l.places.leave()
}

// endUnread ends the connection whose client has taken nothing for the longest time, if that is too
// long.
func (l *longAnswers) endUnread() {
	l.mu.Lock()
	defer l.mu.Unlock()
	var slowest *connection
	longest := unreadPatience
	for c := range l.holders {
		if hangs := c.sink.hangs(); hangs >= longest {
			slowest, longest = c, hangs
		}
	}
	if slowest != nil {
		slowest.sink.giveUp()
	}
}
