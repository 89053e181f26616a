package report

import (
	"fmt"
	"html"
	"slices"
	"time"

	"github.com/coordd/coordd/test/jepsen-lite/check"
)

// minMargin is the minimum time drawn before and after a violation.
const minMargin = 20 * time.Millisecond

// moment draws the time around the cause, with a row for each client that believed it held the
// lock. It returns "" if the time is unknown.
func (p Page) moment() string {
	if p.Cause == nil || p.Cause.From == 0 {
		return ""
	}
	around := max(int64(minMargin), p.Cause.Until-p.Cause.From)
	a := axis{begin: p.Cause.From - around, end: p.Cause.Until + around, left: leftMargin}
	return p.clientRows(a, slices.DeleteFunc(slices.Clone(p.Holders), func(held check.Held) bool {
		return held.Key != p.Cause.Key
	}))
}

// clientRows draws the holds of one lock that are on the axis, with a row for each client.
func (p Page) clientRows(a axis, holds []check.Held) string {
	holds = slices.DeleteFunc(slices.Clone(holds), func(held check.Held) bool {
		return held.From >= a.end || held.Until <= a.begin
	})
	slices.SortFunc(holds, byFrom)
	var names []string
	for _, held := range holds {
		if !slices.Contains(names, held.Process) {
			names = append(names, held.Process)
			a.left = max(a.left, int(letterWidth*float64(len(held.Process)))+8)
		}
	}
	height := 2 * rowHeight
	svg := p.frame(a, len(names)*height)
	for row, name := range names {
		fmt.Fprintf(svg, `<text class="key" x="2" y="%d">%s</text>`,
			row*height+height/2+3, html.EscapeString(name))
	}
	colours := p.colours()
	for _, held := range holds {
		shown := held // clipped to the axis
		shown.From, shown.Until = max(held.From, a.begin), min(held.Until, a.end)
		piece{
			shown.From, shown.Until, slices.Index(names, held.Process)*height + 2, height - 4, 1,
			fmt.Sprintf(`fill="%s"`, colours[client(held)]), saysOf(held),
		}.draw(svg, a)
		label := fmt.Sprint("token ", held.Token)
		if held.Token != 0 && a.x(shown.Until)-a.x(shown.From) > letterWidth*float64(len(label))+8 {
			fmt.Fprintf(svg, `<text class="token" x="%.1f" y="%d">%s</text>`,
				a.x(shown.From)+4, slices.Index(names, held.Process)*height+height/2+3, label)
		}
	}
	for _, one := range Overlaps(holds) {
		from, until := max(one.From, a.begin), min(one.Until, a.end)
		if from < until {
			piece{
				from, until, 0, len(names) * height, 2, `class="both"`,
				processes(one.Holds) + " could count on it",
			}.draw(svg, a)
		}
	}
	return svg.String() + "</svg>"
}

// start returns the start time of the history.
func (p Page) start() int64 {
	begin, _ := p.bounds()
	return begin
}
