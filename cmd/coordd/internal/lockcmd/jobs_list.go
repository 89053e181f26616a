package lockcmd

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/table"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport/resp/wire"
)

// jobView is what --json writes of a job. LastSuccess, Tick and PeriodMs repeat a part of Success.
type jobView struct {
	Name        string `json:"name"`
	LastSuccess moment `json:"last_success,omitempty"`
	Tick        string `json:"tick,omitempty"`
	PeriodMs    int64  `json:"period_ms,omitempty"`
	Marks       int    `json:"marks"`

	Reservations int       `json:"reservations,omitempty"`
	Failures     *int      `json:"failures,omitempty"` // nil below machine version 17
	Success      *runView  `json:"success,omitempty"`
	Failure      *runView  `json:"failure,omitempty"`
	Running      *runView  `json:"running,omitempty"`
	Skip         *skipView `json:"skip,omitempty"`
}

type runView struct {
	Outcome    string `json:"outcome"`
	At         moment `json:"at"`
	DurationMs int64  `json:"duration_ms"`
	Tick       string `json:"tick,omitempty"`
	PeriodMs   int64  `json:"period_ms,omitempty"`
	Client     string `json:"client,omitempty"`
	Token      string `json:"token"`
}

type skipView struct {
	At     moment `json:"at"`
	Reason string `json:"reason"`
}

func viewOfJob(job wire.Fields) jobView {
	view := jobView{
		Name: job.Text("name"), LastSuccess: moment(job.Number("last_success_unix_ms")),
		Tick: job.Text("tick"), PeriodMs: job.Number("period_ms"), Marks: job.Count("marks"),
		Reservations: job.Count("reservations"), Success: viewOfRun(job, "last_success"),
		Failure: viewOfRun(job, "last_failure"), Running: viewOfRun(job, "running"),
	}
	if job.Has("failures") {
		view.Failures = new(job.Count("failures"))
	}
	if skip := job.Map("last_skip"); job.Has("last_skip") {
		view.Skip = &skipView{moment(skip.Number("at_unix_ms")), skip.Text("reason")}
	}
	return view
}

func viewOfRun(job wire.Fields, field string) *runView {
	if !job.Has(field) {
		return nil
	}
	run := job.Map(field)
	return &runView{
		Outcome: run.Text("outcome"), At: moment(run.Number("at_unix_ms")),
		DurationMs: run.Number("duration_ms"), Tick: run.Text("tick"), PeriodMs: run.Number("period_ms"),
		Client: run.Text("client"), Token: tokenText(run.Token("token")),
	}
}

// jobSelection says which jobs to list.
type jobSelection struct {
	pattern string // empty for all
	failing bool
}

// read returns the jobs, sorted by name.
func (s jobSelection) read(ctx context.Context, cluster *client.Client) ([]jobView, error) {
	request := []string{"JOB.LIST", "COUNT", strconv.Itoa(command.MaxListCount)}
	if s.pattern != "" {
		request = append(request, "MATCH", s.pattern)
	}
	if s.failing {
		request = append(request, "FAILING")
	}
	jobs := []jobView{}
	err := eachPage(ctx, cluster, request, func(page wire.Fields) {
		for _, job := range page.Maps("jobs") {
			jobs = append(jobs, viewOfJob(job))
		}
	})
	slices.SortFunc(jobs, func(a, b jobView) int { return strings.Compare(a.Name, b.Name) })
	return jobs, err
}

func (s jobSelection) text(env *cli.Env, jobs []jobView) string {
	switch {
	case len(jobs) > 0:
	case s.failing && s.pattern == "":
		return "no job has failed since its last success\n"
	case s.failing:
		return fmt.Sprintf("no failing job matches %q\n", s.pattern)
	case s.pattern == "":
		return "no job is recorded\n"
	default:
		return fmt.Sprintf("no recorded job matches %q\n", s.pattern)
	}
	rows := table.New(env.Color(),
		"NAME", "STATE", "LAST SUCCESS", "TICK", "PERIOD", "LAST FAILURE", "MARKS")
	for _, job := range jobs {
		var failed moment
		if job.Failure != nil {
			failed = job.Failure.At
		}
		marks := strconv.Itoa(job.Marks)
		if job.Reservations > 0 {
			marks += fmt.Sprintf(" + %d reserved", job.Reservations)
		}
		rows.Row(table.Text(job.Name), job.state(), table.Plain(job.LastSuccess.String()),
			table.Text(job.Tick), table.SpanCell(time.Duration(job.PeriodMs)*time.Millisecond),
			table.Plain(failed.String()), table.Plain(marks))
	}
	switch {
	case jobs[0].Failures == nil:
		return rows.String() + "\nFailures are recorded only after the finalization of the upgrade " +
			"to machine version 17.\n"
	case len(jobs) == 1:
		return rows.String() + "\n" + jobs[0].details()
	}
	return rows.String()
}

func (j *jobView) state() table.Cell {
	switch {
	case j.Failures == nil:
		return table.Plain("")
	case *j.Failures > 0 && j.Running != nil:
		return table.Bad(table.Counted(*j.Failures, "failure") + ", running")
	case *j.Failures > 0:
		return table.Bad(table.Counted(*j.Failures, "failure"))
	case j.Running != nil:
		return table.Plain("running")
	case j.Success != nil:
		return table.Good("succeeded")
	}
	return table.Plain("no run")
}

// details has a line for each run that the status keeps, and for the last skipped call.
func (j *jobView) details() (text string) {
	if run := j.Running; run != nil {
		text += fmt.Sprintf("Running:      since %s%s\n", run.At, run.details(", for "))
	}
	if run := j.Success; run != nil {
		text += fmt.Sprintf("Last success: %s%s\n", run.At, run.details(", after "))
	}
	if run := j.Failure; run != nil {
		text += fmt.Sprintf("Last failure: %s, %s%s\n",
			run.At, table.Printable(run.Outcome), run.details(" after "))
	}
	if skip := j.Skip; skip != nil {
		text += fmt.Sprintf("Last skip:    %s, %s\n",
			skip.At, table.Printable(strings.ReplaceAll(skip.Reason, "_", " ")))
	}
	return text
}

func (r *runView) details(beforeDuration string) (text string) {
	if r.DurationMs > 0 { // otherwise it may be unknown
		text = beforeDuration + span(r.DurationMs)
	}
	if r.Tick != "" {
		text += ", tick " + table.Printable(r.Tick)
	}
	if r.Client != "" {
		text += ", client " + table.Printable(r.Client)
	}
	return text
}
