package lockcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/remote"
	"github.com/coordd/coordd/cmd/coordd/internal/table"
	"github.com/coordd/coordd/internal/inspection"
	"github.com/coordd/coordd/internal/options"
	"github.com/coordd/coordd/transport/resp/wire"
)

// sinceFlag is a time, or a duration before now. The zero value selects everything.
type sinceFlag struct {
	text string
	at   time.Time
}

// String implements flag.Value.
func (s *sinceFlag) String() string { return s.text }

// Kind names the value in the help.
func (s *sinceFlag) Kind() string { return "TIME" }

// Set implements flag.Value.
func (s *sinceFlag) Set(text string) error {
	at, valid := parseSince(text, time.Now())
	if !valid {
		return errors.New(`must be a past time or a duration, such as "2026-03-01 22:00", 12h or 7d`)
	}
	s.text, s.at = text, at
	return nil
}

func parseSince(text string, now time.Time) (at time.Time, valid bool) {
	if number, isDays := strings.CutSuffix(text, "d"); isDays {
		days, err := strconv.ParseUint(number, 10, 16)
		return now.Add(-time.Duration(days) * 24 * time.Hour), err == nil
	}
	if ago, err := time.ParseDuration(text); err == nil {
		return now.Add(-ago), ago >= 0
	}
	for _, layout := range []string{
		"2006-01-02 15:04:05Z07:00", zonedLayout, time.DateTime, "2006-01-02 15:04", time.DateOnly,
	} {
		at, err := time.ParseInLocation(layout, strings.Replace(text, "T", " ", 1), now.Location())
		if err == nil {
			return at, !at.After(now) // a time in the future would find nothing wrong
		}
	}
	return at, false
}

func (s *sinceFlag) unixMs() int64 { return max(s.at.UnixMilli(), 0) }

// listing has the flags that select past holds or overruns.
type listing struct {
	count options.Number
	since sinceFlag
}

func newListing(q *remote.Query, count int, of string) *listing {
	l := &listing{count: options.Number{Value: count, AtLeast: 0, AtMost: 1_000_000}}
	q.Var(&l.count, "count", "maximum number of "+of+"; 0: all, which is the default with --since")
	q.Var(&l.since, "since", "only what happened since a local or RFC 3339 time, or within a "+
		"duration such as 12h or 7d")
	q.WithoutVariables("count", "since")
	return l
}

// readPages requests pages until they have enough rows in the given field, or there are no more.
func (l *listing) readPages(
	ctx context.Context, q *remote.Query, cluster *client.Client, field string, request ...string,
) (pages []wire.Fields, _ error) {
	left := cmp.Or(l.count.Value, math.MaxInt)
	if l.since.text != "" {
		request = append(request, "SINCE", strconv.FormatInt(l.since.unixMs(), 10))
		if !q.Given("count") {
			left = math.MaxInt
		}
	}
	for cursor := ""; ; {
		count := strconv.Itoa(min(left, inspection.MaxOverruns))
		words := append(slices.Clip(request), "COUNT", count)
		if cursor != "" {
			words = append(words, "CURSOR", cursor)
		}
		page, err := read(ctx, cluster, words...)
		if err != nil {
			return nil, err
		}
		pages, cursor = append(pages, page), page.Text("cursor")
		left -= len(page.List(field))
		if left <= 0 || cursor == "" {
			return pages, nil
		}
	}
}

// moment is a Unix time in milliseconds; 0 if it is unknown.
type moment int64

const zonedLayout = time.DateTime + " -0700"

// MarshalText writes RFC 3339 in UTC.
func (m moment) MarshalText() ([]byte, error) {
	return time.UnixMilli(int64(m)).UTC().AppendFormat(nil, "2006-01-02T15:04:05.000Z"), nil
}

// String returns the local time.
func (m moment) String() string {
	if m == 0 {
		return ""
	}
	return time.UnixMilli(int64(m)).Format(time.DateTime)
}

func (m moment) zoned() string { return time.UnixMilli(int64(m)).Format(zonedLayout) }

// timeOf returns a time of a reply, given the name of its field without "_ms", and its age.
func timeOf(reply, row wire.Fields, name string) (at moment, agoMs int64) {
	unix := row.Number(name + "_unix_ms")
	return moment(unix), max(reply.Number("now_unix_ms")-unix, 0)
}

// coverageView says what an answer covers, and what it leaves out.
type coverageView struct {
	KnownSince   moment   `json:"known_since,omitempty"`
	KnownForMs   int64    `json:"known_for_ms"`
	More         bool     `json:"more"` // there are older rows, which --count left out
	MissingNodes []string `json:"missing_nodes,omitempty"`

	// asked means that the period is the one of --since, so nothing that was asked for is missing.
	asked bool
}

// coverage uses the last page, because records may have been evicted since the first.
func (l *listing) coverage(pages []wire.Fields) coverageView {
	last := pages[len(pages)-1]
	view := coverageView{More: last.Text("cursor") != ""}
	view.KnownSince, view.KnownForMs, view.asked = l.period(last, last, "known_since")
	view.MissingNodes = last.Texts("missing_nodes")
	return view
}

// period is timeOf for the start of a period, which --since may shorten.
func (l *listing) period(reply, row wire.Fields, name string) (since moment, forMs int64,
	asked bool) {
	since, forMs = timeOf(reply, row, name)
	if from := moment(l.since.unixMs()); from > since {
		return from, max(forMs-int64(from-since), 0), true
	}
	return since, forMs, false
}

func (c coverageView) text() string {
	text := fmt.Sprintf("This covers the time since %s (%s).\n", c.KnownSince.zoned(),
		span(c.KnownForMs))
	if !c.asked {
		text += "Earlier records may be missing. A lock that was acquired earlier appears only " +
			"after its next renewal or release.\n"
	}
	if len(c.MissingNodes) > 0 {
		text += fmt.Sprintf("Clients may be missing, because these nodes did not report: %s\n",
			table.Printable(strings.Join(c.MissingNodes, ", ")))
	}
	return text
}
