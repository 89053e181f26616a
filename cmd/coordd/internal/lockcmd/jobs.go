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
	"github.com/coordd/coordd/cmd/coordd/internal/remote"
	"github.com/coordd/coordd/cmd/coordd/internal/table"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/options"
	"github.com/coordd/coordd/transport/resp/wire"
)

// JobsCommand describes coordd jobs.
var JobsCommand = options.Command{
	Name:    "jobs",
	Summary: "list scheduled jobs, or let one run again",
	Usage:   []string{"[PATTERN] [flags]", "forget PATTERN --reason TEXT [--yes] [flags]"},
	Details: `Lists the jobs whose last success the cluster still remembers. MARKS is the number of
a job's ticks that are marked as done. PATTERN is a glob: * matches any text, ? one byte. Quote
it to prevent shell expansion.

forget makes the cluster forget successes, so that the next call for such a run does its work
again. It needs an operator, and the node logs the reason. Its pattern selects the mark of a tick
as NAME#once:TICK, and a job with a period by its NAME. A pattern with wildcards must be
confirmed. If nothing matches, the exit code is 1.`,
	Examples: []options.Example{
		{Line: "coordd jobs 'billing:*'", Says: "the jobs of one application"},
		{Line: "coordd jobs forget 'report#once:2027-01-08' --reason 'wrong input'",
			Says: "let one tick run again"},
		{Line: "coordd jobs forget 'import:*' --reason 'marks use too much memory' --yes",
			Says: "remove all marks of some jobs"},
	},
}

// jobView is what --json writes of a job.
type jobView struct {
	Name        string `json:"name"`
	LastSuccess moment `json:"last_success"`
	Tick        string `json:"tick,omitempty"`
	PeriodMs    int64  `json:"period_ms,omitempty"`
	Marks       int    `json:"marks"`
}

// RunJobs runs coordd jobs.
func RunJobs(ctx context.Context, env *cli.Env, arguments []string) error {
	q := remote.NewQuery(env, JobsCommand)
	reason := options.Text{Placeholder: "TEXT"}
	q.Var(&reason, "reason", "required for forget; recorded in the node's log")
	yes := q.Bool("yes", false, "confirm a pattern with wildcards without a question")
	q.WithoutVariables("reason", "yes")
	words, done, err := q.Operands(arguments, 0, 2, "")
	if done || err != nil {
		return err
	}
	forgets := len(words) > 0 && words[0] == "forget"
	switch {
	case !forgets && len(words) == 2:
		return cli.UnexpectedOperand(q.Command.Name, words[1])
	case !forgets && (q.Given("reason") || *yes):
		return options.Usagef("--reason and --yes are for coordd jobs forget")
	case !forgets:
		pattern := strings.Join(words, "")
		return q.Ask(ctx, func(c *client.Client) error { return listJobs(ctx, q, c, pattern) })
	case len(words) == 1 || words[1] == "":
		return options.Usagef("coordd jobs forget needs a pattern; see coordd jobs --help")
	case reason.Value == "":
		return options.Usagef("give a reason with --reason: it is recorded in the node's log")
	}
	if strings.ContainsAny(words[1], "*?[") && !*yes {
		fmt.Fprintf(env.Stderr, "Every run that matches %q can then be done a second time.\n", words[1])
		if err := env.Confirm(ctx, env.Answers(), "--yes"); err != nil {
			return err
		}
	}
	return q.Ask(ctx, func(cluster *client.Client) error {
		return forgetJobs(ctx, q, cluster, words[1], reason.Value)
	})
}

func listJobs(ctx context.Context, q *remote.Query, cluster *client.Client, pattern string) error {
	request := []string{"JOB.LIST", "COUNT", strconv.Itoa(command.MaxListCount)}
	if pattern != "" {
		request = append(request, "MATCH", pattern)
	}
	jobs := []jobView{}
	err := eachPage(ctx, cluster, request, func(page wire.Fields) {
		for _, job := range page.Maps("jobs") {
			jobs = append(jobs, jobView{
				Name: job.Text("name"), LastSuccess: moment(job.Number("last_success_unix_ms")),
				Tick: job.Text("tick"), PeriodMs: job.Number("period_ms"), Marks: job.Count("marks"),
			})
		}
	})
	if err != nil {
		return err
	}
	slices.SortFunc(jobs, func(a, b jobView) int { return strings.Compare(a.Name, b.Name) })
	return q.Show(jobs, func() string { return jobsText(q.Env, jobs, pattern) })
}

func jobsText(env *cli.Env, jobs []jobView, pattern string) string {
	switch {
	case len(jobs) == 0 && pattern == "":
		return "no job has a recorded success\n"
	case len(jobs) == 0:
		return fmt.Sprintf("no job with a recorded success matches %q\n", pattern)
	}
	rows := table.New(env.Color(), "NAME", "LAST SUCCESS", "TICK", "PERIOD", "MARKS")
	for _, job := range jobs {
		rows.Row(table.Text(job.Name), table.Plain(job.LastSuccess.String()), table.Text(job.Tick),
			table.SpanCell(time.Duration(job.PeriodMs)*time.Millisecond), table.Number(job.Marks))
	}
	return rows.String()
}

func forgetJobs(
	ctx context.Context, q *remote.Query, cluster *client.Client, pattern, reason string,
) error {
	var view struct {
		Removed int `json:"removed"`
	}
	request := []string{"JOB.FORGET", pattern, "REASON", reason}
	err := eachPage(ctx, cluster, request, func(page wire.Fields) {
		view.Removed += page.Count("removed")
	})
	switch {
	case err != nil && view.Removed > 0:
		return fmt.Errorf("stopped after %s; run the command again: %w",
			table.Counted(view.Removed, "mark"), err)
	case err != nil:
		return err
	case view.Removed == 0:
		return cli.Fail(cli.ExitFailure, fmt.Errorf("no mark matches %q: nothing was done; the mark "+
			"of a tick has the name NAME#once:TICK", pattern))
	}
	return q.Show(view, func() string { return table.Counted(view.Removed, "mark") + " removed\n" })
}

// eachPage sends a request that may be repeated, and then again with each cursor that it returns.
func eachPage(
	ctx context.Context, cluster *client.Client, request []string, yield func(wire.Fields),
) error {
	for next := request; ; {
		page, err := read(ctx, cluster, next...)
		if err != nil {
			return err
		}
		yield(page)
		if page.Text("cursor") == "" {
			return nil
		}
		next = slices.Concat(request, []string{"CURSOR", page.Text("cursor")})
	}
}
