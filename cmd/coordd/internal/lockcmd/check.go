package lockcmd

import (
	"context"
	"fmt"
	"strconv"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/remote"
	"github.com/coordd/coordd/cmd/coordd/internal/table"
	"github.com/coordd/coordd/internal/options"
)

// CheckCommand describes coordd check.
var CheckCommand = options.Command{
	Name:    "check",
	Summary: "check whether fencing tokens are current",
	Usage:   []string{"NAME TOKEN [NAME TOKEN…] [flags]"},
	Details: `For resources that cannot store the highest token that they have seen. TOKEN may be a
hold ID (COORDD_LOCK_HOLD). A semaphore requires one, because its tokens do not order its
holders. All pairs are checked at the same instant; the result may be outdated immediately
afterwards. The NAME of a pool's partition is POOL/NUMBER, such as jobs/17.
The exit code is 0 if all are current, and 1 otherwise.`,
	Examples: []options.Example{
		{Line: "coordd check nightly-report 90210", Says: "is this still the holder's token?"},
		{Line: "coordd check db $COORDD_FENCING_TOKEN && ./step-two.sh", Says: "in a script that coordd lock runs"},
	},
}

// checkedView is what --json writes of one pair.
type checkedView struct {
	Name        string      `json:"name"`
	Hold        string      `json:"hold"`
	Valid       bool        `json:"valid"`
	State       string      `json:"state"`
	Mode        client.Mode `json:"mode,omitempty"`
	Token       string      `json:"token"`
	RemainingMs int64       `json:"remaining_ms"`
}

// RunCheck runs coordd check.
func RunCheck(ctx context.Context, env *cli.Env, arguments []string) error {
	q := remote.NewQuery(env, CheckCommand)
	words, done, err := q.Operands(arguments, 2, 2*client.MaxChecks, "pairs of a name and a token")
	if done || err != nil {
		return err
	}
	if len(words)%2 != 0 {
		return options.Usagef("%q has no token: check takes pairs of a name and a token", words[len(words)-1])
	}
	var holds []client.Hold
	for i := 0; i < len(words); i += 2 {
		hold := client.Hold{Name: words[i], ID: words[i+1]}
		if token, err := strconv.ParseUint(words[i+1], 10, 64); err == nil {
			hold.ID, hold.Token = "", token
		}
		holds = append(holds, hold)
	}
	return q.Ask(ctx, func(cluster *client.Client) error {
		checked, err := cluster.Check(ctx, holds...)
		if err != nil {
			return err
		}
		for _, one := range checked {
			if !one.Valid && one.Token == 0 {
				fmt.Fprint(env.Stderr, heldElsewhere(ctx, cluster, one.Name, "PTTL"))
				break // one hint is enough, and each costs a request
			}
		}
		return showChecked(q, checked, words)
	})
}

func showChecked(q *remote.Query, checked []client.Checked, words []string) error {
	rows := table.New(q.Env.Color(), "NAME", "HOLD", "STATE", "CURRENT TOKEN", "LEFT")
	var views []checkedView
	valid := true
	for i, one := range checked {
		state := table.Good(one.State)
		if !one.Valid {
			state, valid = table.Bad(one.State), false
		}
		views = append(views, checkedView{one.Name, words[2*i+1], one.Valid, one.State, one.Mode, tokenText(one.Token), one.Remaining.Milliseconds()})
		rows.Row(table.Text(one.Name), table.Plain(words[2*i+1]), state, tokenCell(one.Token),
			table.SpanCell(one.Remaining))
	}
	if err := q.Show(views, rows.String); err != nil {
		return err
	}
	if !valid {
		return cli.Fail(cli.ExitFailure, cli.ErrShown)
	}
	return nil
}
