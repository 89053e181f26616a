package stats

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// The limits of the slow log, which are the defaults of Redis.
const (
	SlowThreshold    = 10 * time.Millisecond
	SlowLogLength    = 128
	MaxArguments     = 32
	MaxArgumentBytes = 128
)

// SlowLog holds the most recent slow requests.
type SlowLog struct {
	second, admitted atomic.Int64 // a Unix time, and the calls of Admit in that second

	mu      sync.Mutex
	entries []SlowEntry // oldest first
	nextID  int64
}

// SlowEntry is one slow request.
type SlowEntry struct {
	ID              int64 // set by Add
	At              time.Time
	Duration        time.Duration
	Arguments       []string
	Address, Client string
}

// Admit reports whether a slow request should be added, which is true SlowLogLength times a second.
// Under load every request may be slow, and logging one costs more than answering it.
func (l *SlowLog) Admit(now time.Time) bool {
	if second := now.Unix(); l.second.Swap(second) != second {
		l.admitted.Store(0)
	}
	return l.admitted.Add(1) <= SlowLogLength
}

// Add appends an entry. A full log drops its oldest one.
func (l *SlowLog) Add(entry SlowEntry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	entry.ID = l.nextID
	l.nextID++
	if len(l.entries) == SlowLogLength {
		l.entries = slices.Delete(l.entries, 0, 1)
	}
	l.entries = append(l.entries, entry)
}

// Latest returns up to count entries, newest first. A negative count means all.
func (l *SlowLog) Latest(count int64) []SlowEntry {
	l.mu.Lock()
	defer l.mu.Unlock()
	entries := slices.Clone(l.entries)
	slices.Reverse(entries)
	if count >= 0 && count < int64(len(entries)) {
		entries = entries[:count]
	}
	return entries
}

// Reset removes all entries.
func (l *SlowLog) Reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries = nil
}

// Truncate copies the arguments of a request, within MaxArguments and MaxArgumentBytes.
func Truncate(argv [][]byte) (arguments []string) {
	for i, argument := range argv {
		if i == MaxArguments-1 && len(argv) > MaxArguments {
			return append(arguments, fmt.Sprintf("... (%d more arguments)", len(argv)-i))
		}
		text := string(argument[:min(len(argument), MaxArgumentBytes)])
		if more := len(argument) - len(text); more > 0 {
			text += fmt.Sprintf("... (%d more bytes)", more)
		}
		arguments = append(arguments, text)
	}
	return arguments
}
