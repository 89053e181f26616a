package inspection

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

// MaxOverruns limits the overruns and the holds in a report, which then always fits into a peer
// frame.
const MaxOverruns = 200

// HoldQuery asks for one overrun if it has Find, for the history of one lock if it has Name, and
// otherwise for the classes and overruns of all matching names.
type HoldQuery struct {
	// Find may be a suspected overrun, which Confirm turns into a reported one.
	Find    *Overrun `json:"find,omitempty"`
	Confirm bool     `json:"confirm,omitempty"`

	Database uint8  `json:"database,omitempty"`
	Name     []byte `json:"name,omitempty"`

	// A name must match one of the globs in Allowed, and Match unless that is empty. Match is a
	// glob or a class.
	Allowed [][]byte `json:"allowed,omitempty"`
	Match   []byte   `json:"match,omitempty"`

	Count int `json:"count,omitempty"` // of holds, and of overruns
	// SinceUnixMs omits the holds that ended earlier, and the overruns with no later request.
	SinceUnixMs int64  `json:"since_unix_ms,omitempty"`
	After       Cursor `json:"after,omitzero"`
}

// Cursor is a place in a list of holds or overruns. The zero value is its beginning.
type Cursor struct {
	At    command.Instant
	Token command.Token
	Hash  uint64 // orders the holds of one log entry
}

const cursorFormat = "%d-%d-%x"

// String returns the text that ParseCursor reads. It is empty for the zero value.
func (c Cursor) String() string {
	if c == (Cursor{}) {
		return ""
	}
	return fmt.Sprintf(cursorFormat, int64(c.At), uint64(c.Token), c.Hash)
}

// ParseCursor reports false if the text is not the result of Cursor.String.
func ParseCursor(text string) (c Cursor, ok bool) {
	_, _ = fmt.Sscanf(text, cursorFormat, &c.At, &c.Token, &c.Hash) // the comparison finds errors
	return c, c.String() == text
}

// compare puts the newest first.
func (c Cursor) compare(other Cursor) int {
	return cmp.Or(cmp.Compare(other.At, c.At), cmp.Compare(other.Token, c.Token),
		cmp.Compare(c.Hash, other.Hash))
}

func (h *Hold) cursor() Cursor {
	if h.ID.IsZero() {
		// Only a part of the hash, because some viewers may not see the value.
		return Cursor{h.Ended, h.Token, hashBytes(h.Holder) >> 40}
	}
	return Cursor{h.Ended, h.Token, h.ID.Index<<24 ^ uint64(h.ID.Offset)}
}

// cursorOf orders the overruns of one lock like its holds, so that both can share a cursor.
func (q *HoldQuery) cursorOf(o *Overrun) Cursor {
	c := o.Hold.cursor()
	if len(q.Name) == 0 {
		c.At, c.Hash = o.At, c.Hash+hashBytes(o.Name)+uint64(o.Database)
	}
	return c
}

// follows reports whether a place is on the requested page or a later one.
func (q *HoldQuery) follows(c Cursor) bool { return q.After == Cursor{} || q.After.compare(c) < 0 }

// nameFilter selects the names that are allowed and were asked for.
type nameFilter struct {
	allowed []string // globs
	match   string   // a glob or a class; empty for all names
}

func (q *HoldQuery) filter() nameFilter {
	filter := nameFilter{match: string(q.Match)}
	for _, glob := range q.Allowed {
		filter.allowed = append(filter.allowed, string(glob))
	}
	return filter
}

// passes applies a test to the globs, for names of the given class.
func (f nameFilter) passes(class []byte, test func(glob string) bool) bool {
	return slices.ContainsFunc(f.allowed, test) &&
		(f.match == "" || f.match == string(class) || test(f.match))
}

func (f nameFilter) matches(name string) bool {
	var buffer [MaxClassBytes]byte
	class := buffer[:0]
	if f.match != "" {
		class = AppendClass(class, name)
	}
	return f.passes(class, func(glob string) bool { return fsm.Matches(glob, name) })
}

// covers reports whether all names of a class's tally certainly match, and whether some of them
// may.
func (f nameFilter) covers(class string, t *tally) (all, some bool) {
	if !t.Several {
		all = f.matches(t.Prefix)
		return all, all
	}
	all = f.passes([]byte(class), func(glob string) bool {
		return strings.HasSuffix(glob, "*") && fsm.Matches(glob, t.Prefix) &&
			fsm.Matches(glob, t.Prefix+"\x00") // this match fails if the star is escaped
	})
	some = f.passes([]byte(class), func(glob string) bool {
		literal := glob[:strings.IndexAny(glob+"*", `*?[\`)]
		return strings.HasPrefix(t.Prefix, literal) || strings.HasPrefix(literal, t.Prefix)
	})
	return all, some
}
