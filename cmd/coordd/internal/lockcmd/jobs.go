package lockcmd

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/remote"
	"github.com/coordd/coordd/cmd/coordd/internal/table"
	"github.com/coordd/coordd/internal/options"
	"github.com/coordd/coordd/transport/resp/wire"
)

// JobsCommand describes coordd jobs.
var JobsCommand = options.Command{
	Name:    "jobs",
	Summary: "show how scheduled jobs are doing, or let one run again",
	Usage: []string{
		"[PATTERN] [--failing] [flags]",
		"forget PATTERN --reason TEXT [--yes] [flags]",
		"remove PATTERN --reason TEXT [--yes] [flags]",
	},
	Details: `Lists the jobs. STATE counts the runs that have failed or were lost since the last
success. TICK and PERIOD are those of that success. MARKS counts the ticks that are marked as
done, and the lost runs that keep the room for a late mark. A single job is shown with its clients
and durations; "coordd history NAME" has its earlier runs. PATTERN is a glob: * matches any text,
? one byte. Quote it to prevent shell expansion.

forget removes marks, so that the next call for such a run does its work again. Its pattern
selects a tick as NAME#once:TICK, and a job with a period by its NAME.

remove removes the status of jobs that no longer exist, which ends their metrics. Its pattern
selects them by NAME. It leaves their marks, and a job is listed as long as it has some.

Both need an operator, and the node logs the reason. A pattern with wildcards must be confirmed.
If nothing matches, the exit code is 1.`,
	Examples: []options.Example{
		{Line: "coordd jobs 'billing:*'", Says: "the jobs of one application"},
		{Line: "coordd jobs --failing", Says: "the jobs whose last run did not succeed"},
		{Line: "coordd jobs forget 'report#once:2027-01-08' --reason 'wrong input'",
			Says: "let one tick run again"},
		{Line: "coordd jobs forget 'import:*' --reason 'marks use too much memory' --yes",
			Says: "remove all marks of some jobs"},
		{Line: "coordd jobs remove old-report --reason 'replaced by report'",
			Says: "stop watching a job"},
	},
}

// jobRemoval is a subcommand that removes something from the cluster.
type jobRemoval struct {
	options []string // of JOB.FORGET
	noun    string
	warning string // before a pattern with wildcards is confirmed
	hint    string // if nothing matches
}

var jobRemovals = map[string]jobRemoval{
	"forget": {
		noun: "mark", warning: "Every run that matches %q can then be done a second time.\n",
		hint: "the mark of a tick has the name NAME#once:TICK",
	},
	"remove": {
		options: []string{"STATUS"}, noun: "job",
		warning: "The successes and failures of every job that matches %q will be lost.\n",
		hint:    `a job that is still listed has only marks, which "coordd jobs forget" removes`,
	},
}

// RunJobs runs coordd jobs.
func RunJobs(ctx context.Context, env *cli.Env, arguments []string) error {
	q := remote.NewQuery(env, JobsCommand)
	reason := options.Text{Placeholder: "TEXT"}
	q.Var(&reason, "reason", "required for forget and remove; recorded in the node's log")
	yes := q.Bool("yes", false, "confirm a pattern with wildcards without a question")
	failing := q.Bool("failing", false, "list only the jobs that have failed since their last success")
	q.WithoutVariables("reason", "yes", "failing")
	words, done, err := q.Operands(arguments, 0, 2, "")
	if done || err != nil {
		return err
	}
	first := strings.Join(words[:min(1, len(words))], "")
	removal, removes := jobRemovals[first]
	switch {
	case !removes && len(words) == 2:
		return options.Usagef("coordd jobs has no action %s: give one pattern, or forget or remove "+
			"with a pattern; see coordd jobs --help", cli.QuoteOperand(first))
	case !removes && (q.Given("reason") || *yes):
		return options.Usagef("--reason and --yes are for coordd jobs forget and coordd jobs remove")
	case !removes:
		return q.Ask(ctx, func(cluster *client.Client) error {
			selection := jobSelection{first, *failing}
			jobs, err := selection.read(ctx, cluster)
			if err != nil {
				return err
			}
			return q.Show(jobs, func() string { return selection.text(env, jobs) })
		})
	case *failing:
		return options.Usagef("--failing only selects jobs for the list, not for %s", first)
	case len(words) == 1 || words[1] == "":
		return options.Usagef("coordd jobs %s needs a pattern; see coordd jobs --help", first)
	case reason.Value == "":
		return options.Usagef("give a reason with --reason: it is recorded in the node's log")
	}
	if strings.ContainsAny(words[1], "*?[") && !*yes {
		fmt.Fprintf(env.Stderr, removal.warning, words[1])
		if err := env.Confirm(ctx, env.Answers(), "--yes"); err != nil {
			return err
		}
	}
	return q.Ask(ctx, func(cluster *client.Client) error {
		return removal.run(ctx, q, cluster, words[1], reason.Value)
	})
}

func (r jobRemoval) run(
	ctx context.Context, q *remote.Query, cluster *client.Client, pattern, reason string,
) error {
	var view struct {
		Removed int `json:"removed"`
	}
	request := append([]string{"JOB.FORGET", pattern, "REASON", reason}, r.options...)
	err := eachPage(ctx, cluster, request, func(page wire.Fields) {
		view.Removed += page.Count("removed")
	})
	switch {
	case err != nil && view.Removed > 0:
		return fmt.Errorf("stopped after %s; run the command again: %w",
			table.Counted(view.Removed, r.noun), err)
	case err != nil:
		return err
	case view.Removed == 0:
		return cli.Fail(cli.ExitFailure,
			fmt.Errorf("no %s matches %q: nothing was done; %s", r.noun, pattern, r.hint))
	}
	return q.Show(view, func() string {
		text := table.Counted(view.Removed, r.noun) + " removed\n"
		if r.options == nil {
			return text
		}
		// The removal has succeeded, so a failure here only costs the note.
		if left, _ := (jobSelection{pattern: pattern}).read(ctx, cluster); len(left) > 0 {
			text += fmt.Sprintf("The list keeps %s with marks until these expire, or until "+
				"\"coordd jobs forget\" removes them.\n", table.Counted(len(left), "job"))
		}
		return text
	})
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
