package transport

import (
	"sync"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

// ActivitySeconds is how many seconds of replicated time a node keeps activity counts for.
const ActivitySeconds = 300

// Second holds the activity counts for one second of replicated time.
type Second struct {
	At       command.Instant // start of the second
	Commands int             // including renewals
	Grants   int             // locks granted and Redis keys created
	Releases int             // holds released by their owner
	Losses   int             // holds lost by expiry, by force or with their session
	Queued   int             // acquires that started to wait
	Timeouts int             // waits that timed out
}

// Activity counts commands and events per second of replicated time, so every node reports the same
// counts, even after it replays its log. It is safe for concurrent use.
type Activity struct {
	mu      sync.Mutex
	seconds [ActivitySeconds]Second
	newest  command.Instant
	total   Second
}

const msPerSecond = 1000 // replicated time is in milliseconds

// Add counts one log entry.
func (a *Activity) Add(now command.Instant, commands int, events []fsm.Event) {
	at := now - now%msPerSecond
	a.mu.Lock()
	defer a.mu.Unlock()
	second := &a.seconds[(at/msPerSecond)%ActivitySeconds]
	if second.At != at {
		*second = Second{At: at}
	}
	a.newest = max(a.newest, at)
	second.Commands += commands
	a.total.Commands += commands
	for i := range events {
		second.count(&events[i])
		a.total.count(&events[i])
	}
}

// Total returns the counts of all entries that were added. Its At is 0.
func (a *Activity) Total() Second {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.total
}

func (s *Second) count(event *fsm.Event) {
	switch event.Type {
	case fsm.EventBegan:
		s.Grants++
	case fsm.EventQueued:
		s.Queued++
	case fsm.EventWaiterGone:
		if event.Reason == fsm.ReasonTimeout {
			s.Timeouts++
		}
	case fsm.EventEnded:
		if IsLoss(event) {
			s.Losses++
		} else {
			s.Releases++
		}
	}
}

// IsLoss reports whether the event is the involuntary end of a hold, or the kill of a session.
func IsLoss(event *fsm.Event) bool {
	if event.Type != fsm.EventEnded {
		return event.Type == fsm.EventSessionKilled
	}
	switch event.Reason {
	case fsm.ReasonReleased, fsm.ReasonClosed, fsm.ReasonCancelled, fsm.ReasonTransferred,
		fsm.ReasonDeleted, fsm.ReasonOverwritten:
		return false
	}
	return true
}

// Last returns the non-idle seconds among the last ActivitySeconds, oldest first.
func (a *Activity) Last() []Second {
	a.mu.Lock()
	defer a.mu.Unlock()
	var last []Second
	for back := command.Instant(ActivitySeconds - 1); back >= 0; back-- {
		at := a.newest - back*msPerSecond
		if at < 0 {
			continue
		}
		if second := a.seconds[(at/msPerSecond)%ActivitySeconds]; second.At == at && second.Commands > 0 {
			last = append(last, second)
		}
	}
	return last
}
