package recent

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// Kept is the number of marks that an object stores. It must cover the writes by others between a
// writer's lost reply and its next read.
const Kept = 16

const markLength = 12 // 72 random bits in base64

// Writes lists the most recent writes to an object. The zero value is an object without writes.
type Writes struct {
	count uint64
	marks []string // newest first
}

// Mark identifies one write attempt.
type Mark struct {
	number uint64
	text   string
}

// Outcome says whether a write was applied.
type Outcome int

// The outcomes. Unknown means that later writes have pushed the write's position off the list.
const (
	Unwritten Outcome = iota
	Written
	Unknown
)

// Next returns the list with one more write, and the new mark of that write.
func (w Writes) Next() (Writes, Mark) {
	random := make([]byte, markLength*3/4)
	_, _ = rand.Read(random) // never fails
	mark := Mark{number: w.count + 1, text: base64.RawURLEncoding.EncodeToString(random)}
	next := Writes{
		count: mark.number,
		marks: append([]string{mark.text}, w.marks[:min(len(w.marks), Kept-1)]...),
	}
	return next, mark
}

// Outcome reports whether the write with the given mark was applied to this object.
func (w Writes) Outcome(mark Mark) Outcome {
	if mark.number == 0 || mark.number > w.count {
		return Unwritten
	}
	index := w.count - mark.number
	switch {
	case index >= uint64(len(w.marks)):
		return Unknown
	case w.marks[index] == mark.text:
		return Written
	}
	return Unwritten
}

// Reaches reports whether any write was applied at the mark's position. If none was but the object
// has changed, the object was recreated.
func (w Writes) Reaches(mark Mark) bool { return mark.number <= w.count }

// Last returns the mark of the most recent write.
func (w Writes) Last() Mark {
	if len(w.marks) == 0 {
		return Mark{}
	}
	return Mark{number: w.count, text: w.marks[0]}
}

// String returns the count and the marks, separated by commas. [Parse] is its inverse.
func (w Writes) String() string {
	return strings.Join(append([]string{strconv.FormatUint(w.count, 10)}, w.marks...), ",")
}

// ErrText is wrapped by the errors of [Parse].
var ErrText = errors.New("not a list of recent writes")

// Parse parses the output of String. An empty string is an object without writes.
func Parse(text string) (Writes, error) {
	if text == "" {
		return Writes{}, nil
	}
	if len(text) > 20+Kept*(markLength+1) {
		return Writes{}, fmt.Errorf("%w: it has %d bytes", ErrText, len(text))
	}
	fields := strings.Split(text, ",")
	count, err := strconv.ParseUint(fields[0], 10, 63)
	marks := fields[1:]
	if err != nil || uint64(len(marks)) > count || len(marks) == 0 && count > 0 {
		return Writes{}, fmt.Errorf("%w: %.60q", ErrText, text)
	}
	for _, mark := range marks {
		if len(mark) != markLength {
			return Writes{}, fmt.Errorf("%w: the mark %.20q", ErrText, mark)
		}
	}
	return Writes{count: count, marks: marks}, nil
}
