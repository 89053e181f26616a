package request

import "github.com/coordd/coordd/fsm/command"

// WriteSet is the names that the commands of one log entry may give a new owner.
//
// The log index is the fencing token, so the state machine gives a name at most one new owner per
// entry, and answers "again" to a command that would be the second. A WriteSet predicts that answer
// to save the retry; safety does not depend on it. The zero value is empty.
type WriteSet struct {
	set map[command.Name]struct{}
	// pending is not in the set yet. Most entries have no overwrite, and never need the map.
	pending []command.Name
}

// Add records the names that a command writes.
func (w *WriteSet) Add(names []command.Name) { w.pending = append(w.pending, names...) }

// ContainsAny reports whether one of the names is in the set.
func (w *WriteSet) ContainsAny(names []command.Name) bool {
	if w.set == nil && len(w.pending) > 0 {
		w.set = make(map[command.Name]struct{}, len(w.pending))
	}
	for _, name := range w.pending {
		w.set[name] = struct{}{}
	}
	w.pending = w.pending[:0]
	for _, name := range names {
		if _, found := w.set[name]; found {
			return true
		}
	}
	return false
}
