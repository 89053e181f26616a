package lockcmd

import (
	"context"
	"errors"
	"fmt"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/remote"
	"github.com/coordd/coordd/cmd/coordd/internal/table"
	"github.com/coordd/coordd/internal/options"
)

// ForceUnlockCommand describes coordd force-unlock.
var ForceUnlockCommand = options.Command{
	Name:    "force-unlock",
	Summary: "revoke a lock from its holder; for operators",
	Usage:   []string{"NAME --reason TEXT [--now] [--hold ID] [flags]"},
	Details: `The holder is notified. The next waiter gets the lock once the holder confirms that it
has stopped, or at the holder's current deadline. With --now it gets the lock at once: the old
holder may briefly believe that it still holds it, so only fencing tokens prevent conflicts.
The user and the reason are recorded in the log and the history. A key that a Redis client uses
as a lock is deleted. If the lock is free, the exit code is 1.`,
	Examples: []options.Example{
		{Line: "coordd force-unlock deploy --reason 'build 4711 hangs, see #812'",
			Says: "wait for the holder to stop"},
		{Line: "coordd force-unlock deploy --reason 'host is down' --now",
			Says: "do not wait for a holder that cannot answer"},
	},
}

// forcedView is what --json writes of a forced unlock.
type forcedView struct {
	Name      string `json:"name"`
	Ended     int    `json:"ended"`
	FreesInMs int64  `json:"frees_in_ms"`
}

// RunForceUnlock runs coordd force-unlock.
func RunForceUnlock(ctx context.Context, env *cli.Env, arguments []string) error {
	q := remote.NewQuery(env, ForceUnlockCommand)
	var reason options.Text
	hold := options.Text{Placeholder: "ID"}
	q.ReasonFlag(&reason)
	now := q.Bool("now", false,
		"grant the lock to the next waiter at once; only fencing tokens prevent conflicts")
	q.Var(&hold, "hold",
		"end only this hold of a shared lock or semaphore; coordd lock-info shows the IDs")
	q.WithoutVariables("now", "hold")
	words, done, err := q.Operands(arguments, 1, 1, "the name of a lock")
	if done || err != nil {
		return err
	}
	if err := q.CheckReason(reason); err != nil {
		return err
	}
	return q.Ask(ctx, func(cluster *client.Client) error {
		forced, err := cluster.ForceUnlock(ctx, words[0],
			client.Force{Reason: reason.Value, ID: hold.Value, Now: *now})
		if errors.Is(err, client.ErrLost) {
			scope := ""
			if elsewhere := heldElsewhere(ctx, cluster, words[0], "DEL"); elsewhere != "" {
				scope = " in database 0"
				fmt.Fprint(env.Stderr, elsewhere)
			}
			return cli.Fail(cli.ExitFailure,
				fmt.Errorf("%q is not held%s: nothing was done", words[0], scope))
		}
		if err != nil {
			return err
		}
		return q.Show(forcedView{words[0], forced.Ended, forced.FreesIn.Milliseconds()}, func() string {
			return fmt.Sprintf("%s of %s ended; %s\n", table.Counted(forced.Ended, "hold"),
				table.Printable(words[0]),
				freedIn("the next waiter gets the lock", forced.FreesIn))
		})
	})
}
