package table

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Text returns the cell for text that comes from a user; see Printable.
func Text(text string) Cell { return Plain(Printable(text)) }

// Number returns the cell for a number.
func Number[N int | uint64](n N) Cell { return Plain(fmt.Sprint(n)) }

// Age writes a time since in its two largest units.
func Age(d time.Duration) string {
	switch {
	case d < time.Minute:
		return fmt.Sprintf("%ds", int(d.Seconds()))
	case d < time.Hour:
		return fmt.Sprintf("%dm%ds", int(d.Minutes()), int(d.Seconds())%60)
	case d < 24*time.Hour:
		return fmt.Sprintf("%dh%dm", int(d.Hours()), int(d.Minutes())%60)
	}
	return fmt.Sprintf("%dd%dh", int(d.Hours())/24, int(d.Hours())%24)
}

// Span writes a time: to the millisecond below a second, to the tenth below ten, and in its two
// largest units above.
func Span(d time.Duration) string {
	switch {
	case d < time.Second:
		return fmt.Sprintf("%dms", d.Milliseconds())
	case d < 10*time.Second:
		return fmt.Sprintf("%.1fs", d.Truncate(100*time.Millisecond).Seconds())
	}
	return Age(d)
}

// SpanCell shows no time as a dash.
func SpanCell(d time.Duration) Cell {
	if d == 0 {
		return Plain("")
	}
	return Plain(Span(d))
}

// Printable is text of others as it may stand on a terminal: a control character could move the
// cursor or worse.
func Printable(text string) string {
	// Invalid UTF-8 reads as the replacement character, and may be an 8-bit control code.
	unsafe := func(r rune) bool { return !strconv.IsPrint(r) || r == '\uFFFD' }
	if !strings.ContainsFunc(text, unsafe) {
		return text
	}
	quoted := strconv.Quote(text)
	return quoted[1 : len(quoted)-1]
}

// Counted is a number with its noun.
func Counted(count int, noun string) string {
	if count == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", count, noun)
}
