package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"text/tabwriter"
	"time"

	"github.com/coordd/coordd/test/jepsen-lite/history"
	"github.com/coordd/coordd/test/jepsen-lite/internal/holders"
	"github.com/coordd/coordd/test/jepsen-lite/run"
)

// figures are what the holders of one build saw during one kind of fault.
type figures struct {
	faults, lost, leaked, grants int
	pause                        time.Duration
}

// worseThan ignores what the timing of keepalives and elections explains.
func (f figures) worseThan(old figures) bool {
	return f.lost > old.lost*3/2 || f.leaked > old.leaked || f.grants < old.grants/2 ||
		f.pause > old.pause*3/2+time.Second
}

// column has the figures of one build, by fault and target.
type column map[string]figures

// add counts each incident for the last fault that began before it.
func (c column) add(faults []run.Fault, m holders.Measurement) {
	for i, fault := range faults {
		until := history.Never
		if i+1 < len(faults) {
			until = faults[i+1].From
		}
		// A pause begins with the last grant before its fault, so its end counts.
		during := func(all []holders.Incident, byEnd bool) []holders.Incident {
			return slices.DeleteFunc(slices.Clone(all), func(one holders.Incident) bool {
				if byEnd {
					one.At += int64(one.Duration)
				}
				return one.At < fault.From || one.At >= until
			})
		}
		row, pauses := fault.Name+" "+fault.Target, during(m.Pauses, true)
		f := c[row]
		c[row] = figures{
			faults: f.faults + 1, lost: f.lost + len(during(m.Lost, false)),
			leaked: f.leaked + len(during(m.Leaked, false)),
			grants: f.grants + len(pauses), pause: max(f.pause, holders.Longest(pauses)),
		}
	}
}

// comparison runs each plan on releases and on this build, which has the last column.
type comparison struct {
	shop     *workshop
	releases []string
	columns  []column
}

func newComparison(shop *workshop, names []string) *comparison {
	c := &comparison{shop: shop, releases: names}
	for range len(names) + 1 {
		c.columns = append(c.columns, column{})
	}
	return c
}

// run runs the builds at the same time, so that they see the same noise. It returns the verdict of
// this build, which is at best unknown if a release could not be measured.
func (c *comparison) run(ctx context.Context, plan run.Plan, folder string) (*run.Verdict, error) {
	plans := slices.Repeat([]run.Plan{plan}, len(c.columns))
	for i, name := range c.releases {
		plans[i].Release = name
	}
	for _, plan := range plans {
		if err := c.shop.build(ctx, plan); err != nil {
			return nil, err
		}
	}
	verdicts, errs := make([]*run.Verdict, len(plans)), make([]error, len(plans))
	var runs sync.WaitGroup
	for i, plan := range plans {
		runs.Go(func() {
			shop, folder := *c.shop, folder
			if plan.Release != "" {
				shop.say, folder = io.Discard, folder+"-"+plan.Release
			}
			if verdicts[i], errs[i] = shop.run(ctx, plan, folder); errs[i] != nil {
				return
			}
			var events []history.Event
			events, errs[i] = history.ReadFile(filepath.Join(folder, run.HistoryFile))
			c.columns[i].add(verdicts[i].Faults, holders.Measure(events))
		})
	}
	runs.Wait()
	this := verdicts[len(c.releases)]
	if this == nil {
		return nil, errors.Join(errs...)
	}
	for i, name := range c.releases {
		if verdicts[i] != nil {
			fmt.Printf("release %s: %s, report %s\n", name, verdicts[i].Verdict,
				filepath.Join(folder+"-"+name, run.ReportFile))
		}
	}
	if err := errors.Join(errs...); err != nil {
		this.Problems = append(this.Problems, err.Error())
		this.Settle()
	}
	return this, nil
}

func (c *comparison) print(out io.Writer) {
	table, this := tabwriter.NewWriter(out, 0, 0, 3, ' ', 0), c.columns[len(c.releases)]
	fmt.Fprintf(table, "\nEach cell has: %s / this build\n", strings.Join(c.releases, " / "))
	fmt.Fprintln(table, "fault\ttimes\tlost locks\tleaked locks\tlongest pause, s\tgrants\tworse than")
	for _, row := range slices.Sorted(maps.Keys(this)) {
		var cells [6][]string
		for i, build := range c.columns {
			f := build[row]
			pause := fmt.Sprintf("%.1f", f.pause.Seconds())
			for j, value := range []any{f.faults, f.lost, f.leaked, pause, f.grants} {
				cells[j] = append(cells[j], fmt.Sprint(value))
			}
			if i < len(c.releases) && this[row].worseThan(f) {
				cells[5] = append(cells[5], c.releases[i])
			}
		}
		for _, cell := range cells {
			row += "\t" + strings.Join(cell, " / ")
		}
		fmt.Fprintln(table, row)
	}
	_ = table.Flush()
}
