package traffic

import (
	"fmt"
	"maps"
	"strings"
	"sync"

	"github.com/coordd/coordd/transport/resp/wire"
)

// Report summarizes the replies that a load received.
type Report struct {
	// Operations is the number of commands that got a reply.
	Operations int `json:"operations"`
	// Refused counts error replies by the start of their text.
	Refused map[string]int `json:"refused,omitempty"`
	// Missing counts replies that never arrived, by node index and reason.
	Missing map[int]map[string]int `json:"missing,omitempty"`
	// Wrong counts incorrect replies. Examples describes the first few.
	Wrong    int      `json:"wrong,omitempty"`
	Examples []string `json:"examples,omitempty"`
	// Unjudged lists the checks that the load could not make, with reasons.
	Unjudged []string `json:"unjudged,omitempty"`
	// Facts are load-specific figures that are only printed.
	Facts []string `json:"facts,omitempty"`
}

// Limits on the examples of wrong replies and on the distinct reasons in a report.
const (
	maxExamples = 8
	maxReasons  = 32
)

// tally collects a report from many goroutines.
type tally struct {
	mu     sync.Mutex
	report Report
}

func newTally() *tally {
	return &tally{report: Report{Refused: map[string]int{}, Missing: map[int]map[string]int{}}}
}

func (t *tally) answered(n int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.report.Operations += n
}

func (t *tally) refused(text string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	count(t.report.Refused, shorten(text), 1)
}

func (t *tally) missing(node, n int, reason string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.report.Missing[node] == nil {
		t.report.Missing[node] = map[string]int{}
	}
	count(t.report.Missing[node], shorten(reason), n)
}

func (t *tally) wrong(text string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.report.Wrong++
	if len(t.report.Examples) < maxExamples {
		t.report.Examples = append(t.report.Examples, text)
	}
}

// snapshot returns a copy of the report.
func (t *tally) snapshot() Report {
	t.mu.Lock()
	defer t.mu.Unlock()
	copied := t.report
	copied.Refused = maps.Clone(copied.Refused)
	copied.Missing = maps.Clone(copied.Missing)
	return copied
}

// count adds n to a reason, or to "others" if there are already too many reasons.
func count(reasons map[string]int, reason string, n int) {
	if _, known := reasons[reason]; !known && len(reasons) >= maxReasons {
		reason = "others"
	}
	reasons[reason] += n
}

// shorten truncates a message and removes addresses and numbers, so that similar messages are
// equal.
func shorten(text string) string {
	message, _ := wire.SplitDetails([]byte(text))
	text = string(message)
	if i := strings.LastIndex(text, "->127.0.0.1:"); i > 0 {
		if _, after, found := strings.Cut(text[i:], ": "); found {
			text = after
		}
	}
	text = strings.Map(func(c rune) rune {
		if c >= '0' && c <= '9' {
			return '#'
		}
		return c
	}, text)
	for strings.Contains(text, "##") {
		text = strings.ReplaceAll(text, "##", "#")
	}
	if len(text) > 70 {
		text = text[:70] + "…"
	}
	return text
}

// quote formats a value for an error message, truncating it if necessary.
func quote(text []byte) string {
	if len(text) > 60 {
		return fmt.Sprintf("%q… (%d bytes)", text[:60], len(text))
	}
	return fmt.Sprintf("%q", text)
}
