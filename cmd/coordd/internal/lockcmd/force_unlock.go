package lockcmd

import (
	"context"
	"errors"
	"fmt"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/remote"
	"github.com/coordd/coordd/cmd/coordd/internal/table"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/options"
)

// ForceUnlockCommand describes coordd force-unlock.
var ForceUnlockCommand = options.Command{
	Name:    "force-unlock",
	Summary: "revoke a lock from its holder; for operators",
	Usage:   []string{"NAME --reason TEXT [--fingerprint TEXT] [--hold ID] [--now] [flags]"},
	Details: `The holder is notified. The next waiter gets the lock once the holder confirms that it
has stopped, or at the holder's current deadline. With --now it gets the lock at once: the old
holder may briefly believe that it still holds it, so only fencing tokens prevent conflicts.
The user and the reason are recorded in the log and the history. If the lock is free, the exit
code is 1.

A key that a Redis client uses as a lock needs --now, because its holder cannot be notified. If
the name belongs to a multi-lock, all its names end; coordd lock-info lists them.

The lock can pass to a healthy client while you type. To end only the holders that you saw, pass
the fingerprint that coordd lock-info prints. If they have changed, the exit code is 1.`,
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
	// MultiLock means that the other names of the hold have ended too. OtherNames has those that
	// the node reports to this user.
	MultiLock  bool     `json:"multi_lock,omitempty"`
	OtherNames []string `json:"other_names,omitempty"`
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
		"end only this hold of a native lock, in any mode; see the HOLD column of coordd lock-info")
	fingerprint := options.Text{Placeholder: "TEXT"}
	q.Var(&fingerprint, "fingerprint",
		"unlock only if the holders are still those that coordd lock-info showed with this fingerprint")
	q.WithoutVariables("now", "hold", "fingerprint")
	words, done, err := q.Operands(arguments, 1, 1, "the name of a lock")
	if done || err != nil {
		return err
	}
	if err := q.CheckReason(reason); err != nil {
		return err
	}
	if q.Given("fingerprint") && fingerprint.Value == "" {
		return options.Usagef("--fingerprint is empty; copy it from coordd lock-info, which prints " +
			"none for a free lock")
	}
	if _, err := command.ParsePosition(hold.Value); hold.Value != "" && err != nil {
		return cli.Fail(cli.ExitFailure, fmt.Errorf("--hold %q is not the ID of a hold, such as "+
			"812-3; copy it from the HOLD column of coordd lock-info", hold.Value))
	}
	force := client.Force{Reason: reason.Value, ID: hold.Value, Now: *now}
	return q.Ask(ctx, func(cluster *client.Client) error {
		seen, err := inspectBeforeForce(ctx, cluster, words[0], &force)
		if err != nil {
			return err
		}
		var forced client.Forced
		if fingerprint.Value != "" {
			forced, err = cluster.ForceUnlockIf(ctx, words[0], fingerprint.Value, force)
		} else {
			forced, err = cluster.ForceUnlock(ctx, words[0], force)
		}
		if errors.Is(err, client.ErrLost) {
			return cli.Fail(cli.ExitFailure, explainNotHeld(ctx, env, cluster, words[0], force))
		}
		if conflict, is := errors.AsType[*client.ConflictError](err); is && fingerprint.Value != "" {
			return cli.Fail(cli.ExitFailure,
				fmt.Errorf("%s; coordd lock-info shows the current holders", conflict.Text))
		}
		if err != nil {
			return err
		}
		view := forcedView{words[0], forced.Ended, forced.FreesIn.Milliseconds(),
			isMultiLock(seen.LockInfo), seen.OtherNames}
		return q.Show(view, func() string {
			return fmt.Sprintf("%s of %s ended; %s\n", table.Counted(forced.Ended, "hold"),
				table.Printable(words[0]),
				freedIn("the next waiter gets the lock", forced.FreesIn)) +
				otherNamesText(seen, "It was a multi-lock, so its other names ended too")
		})
	})
}

// inspectBeforeForce returns the lock as far as the user may see it. It restricts force to the
// hold of a multi-lock, so that the names that it returns are those that end.
func inspectBeforeForce(
	ctx context.Context, cluster *client.Client, name string, force *client.Force,
) (seen client.LockDetails, err error) {
	seen.LockInfo, err = cluster.Info(ctx, name)
	if err == nil && isMultiLock(seen.LockInfo) {
		seen, err = inspectLock(ctx, cluster, name)
	}
	_, refused := errors.AsType[*client.ServerError](err)
	switch {
	case refused: // the forced unlock has its own permission and checks
		return client.LockDetails{}, nil
	case seen.Mode == "redis" && !force.Now && force.ID == "":
		// The cluster refuses this too, but its message cannot name the flag.
		return seen, cli.Fail(cli.ExitFailure, fmt.Errorf("%q is a Redis key, whose holder cannot be "+
			"told to stop: nothing was done; stop the holder, and then add --now", name))
	case isMultiLock(seen.LockInfo) && force.ID == "":
		force.ID = seen.Holders[0].ID
	}
	return seen, err
}

func isMultiLock(info client.LockInfo) bool {
	return len(info.Holders) == 1 && info.Holders[0].Mode == "multi"
}

// otherNamesText lists the other names of a multi-lock after a lead. It is empty for other locks.
func otherNamesText(details client.LockDetails, lead string) string {
	switch {
	case !isMultiLock(details.LockInfo):
		return ""
	case len(details.OtherNames) == 0:
		return lead + ".\n"
	}
	text := lead + ":\n"
	for _, name := range details.OtherNames {
		text += "  " + table.Printable(name) + "\n"
	}
	return text + more(len(details.OtherNames), details.OtherNamesAll, "that you may not see")
}

// explainNotHeld returns the error of a forced unlock that found nothing to end. It prints the
// other databases that have a key of this name.
func explainNotHeld(
	ctx context.Context, env *cli.Env, cluster *client.Client, name string, force client.Force,
) error {
	info, err := cluster.Info(ctx, name)
	switch {
	case err != nil: // the user may lack the permission
	case info.WaitsFor != "":
		return fmt.Errorf("%q is not held: nothing was done; its queue waits for %q, which a "+
			"multi-lock needs too", name, info.WaitsFor)
	case info.Reserved == "handover":
		return fmt.Errorf("%q is not held: nothing was done; its next waiter gets it, but may need "+
			"another lock first", name)
	case info.State == "reserved" && !force.Now:
		return fmt.Errorf("%q is not held but reserved: nothing was done; --now ends a reservation", name)
	case info.State != "free" && force.ID != "":
		return fmt.Errorf("%q has no hold %s: nothing was done; coordd lock-info shows the current "+
			"holders", name, force.ID)
	}
	scope := ""
	if elsewhere := heldElsewhere(ctx, cluster, name, "DEL"); elsewhere != "" {
		scope = " in database 0"
		fmt.Fprint(env.Stderr, elsewhere)
	}
	return fmt.Errorf("%q is not held%s: nothing was done", name, scope)
}
