package lockcmd

import (
	"context"
	"fmt"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/remote"
	"github.com/coordd/coordd/cmd/coordd/internal/table"
	"github.com/coordd/coordd/internal/options"
)

// LocksCommand describes coordd locks.
var LocksCommand = options.Command{
	Name:    "locks",
	Summary: "list the locks that are held, reserved or waited for",
	Usage:   []string{"[PATTERN] [flags]"},
	Details: `PATTERN is a glob: * matches any text, ? one character. Quote it to prevent shell
expansion.
LEFT is how long the lock stays held without a renewal. QUEUED is the number of waiters.`,
	Examples: []options.Example{
		{Line: "coordd locks", Says: "all of them"},
		{Line: "coordd locks 'billing:*'", Says: "those of one application"},
		{Line: "coordd locks --all", Says: "also the keys that Redis clients use as locks"},
		{Line: "coordd locks --json", Says: "for programs; tokens are strings"},
	},
}

// RunLocks runs coordd locks.
func RunLocks(ctx context.Context, env *cli.Env, arguments []string) error {
	q := remote.NewQuery(env, LocksCommand)
	list := client.ListOptions{Count: 1000}
	q.BoolVar(&list.All, "all", false, "include the Redis keys of database 0")
	q.WithoutVariables("all")
	words, done, err := q.Operands(arguments, 0, 1, "")
	if done || err != nil {
		return err
	}
	if len(words) == 1 {
		list.Match = words[0]
	}
	return q.Ask(ctx, func(cluster *client.Client) error {
		views := []lockView{}
		rows := table.New(env.Color(), "NAME", "STATE", "MODE", "TOKEN", "HOLDER", "LEFT", "QUEUED")
		for info, err := range cluster.Locks(ctx, list) {
			if err != nil {
				return err
			}
			views = append(views, viewOfLock(info))
			rows.Row(table.Text(info.Name), stateCell(info), modeCell(info), tokenCell(info.Token),
				holderCell(info), leftCell(info), table.Number(info.Queued))
		}
		return q.Show(views, func() string {
			if len(views) == 0 && !list.All {
				return "no native lock is held, reserved or waited for; --all includes Redis keys\n"
			}
			if len(views) == 0 {
				return "nothing is held, reserved or waited for\n"
			}
			return rows.String()
		})
	})
}

// holderCell is the first holder of a lock, and how many more there are.
func holderCell(info client.LockInfo) table.Cell {
	text := table.Printable(info.Holder)
	if info.HoldersAll > 1 {
		text += fmt.Sprintf(" and %d more", info.HoldersAll-1)
	}
	return table.Plain(text)
}

// LockInfoCommand describes coordd lock-info.
var LockInfoCommand = options.Command{
	Name:    "lock-info",
	Summary: "show who holds a lock and who waits for it",
	Usage:   []string{"NAME [flags]"},
	Details: `A free name is not an error. A reserved name has no holder but cannot be acquired yet:
during the lock-delay of its last holder, for the time requested with --at-least, until a holder
has confirmed that it lost the lock, or during a handover.
For a Redis key, it shows the value or the fields, and the client that wrote each. A client is
unknown if the node that served it is down or has restarted, until the client renews its lock.`,
	Examples: []options.Example{
		{Line: "coordd lock-info deploy", Says: "the holder, the time of the grant, and the waiters"},
		{Line: "coordd lock-info deploy --json", Says: "for programs"},
	},
}

// RunLockInfo runs coordd lock-info.
func RunLockInfo(ctx context.Context, env *cli.Env, arguments []string) error {
	q := remote.NewQuery(env, LockInfoCommand)
	words, done, err := q.Operands(arguments, 1, 1, "the name of a lock")
	if done || err != nil {
		return err
	}
	return q.Ask(ctx, func(cluster *client.Client) error {
		info, err := inspectLock(ctx, cluster, words[0])
		if err != nil {
			return err
		}
		return q.Show(viewOfDetails(info), func() string { return lockText(env, info) })
	})
}

// lockText tells all about a lock.
func lockText(env *cli.Env, details client.LockDetails) string {
	info := details.LockInfo
	head := table.New(env.Color(), "NAME", "STATE", "MODE", "TOKEN", "LEFT", "QUEUED")
	head.Row(table.Text(info.Name), stateCell(info), modeCell(info), tokenCell(info.Token),
		leftCell(info), table.Number(info.Queued))
	text := head.String()
	if len(info.Holders) > 0 {
		holders := table.New(env.Color(), "HOLDER", "HOLD", "TOKEN", "SESSION", "OWNER", "HELD", "WAITED",
			"LEFT", "KEPT", "USER", "ADDRESS", "ABOUT")
		for _, h := range info.Holders {
			user, address := originCells(details.Origins[h.ID])
			holders.Row(partyCell(h.Client, h.Session), table.Plain(h.ID), tokenCell(h.Token),
				table.Plain(h.Session), table.Text(h.Owner), table.Plain(table.Span(h.Held)),
				table.Plain(table.Span(h.Waited)), table.SpanCell(h.Remaining), table.Bad(h.Kept),
				user, address, table.Text(h.Metadata))
		}
		text += "\n" + holders.String()
	}
	if len(info.Waiters) > 0 {
		waiters := table.New(env.Color(), "PLACE", "WAITER", "ID", "SESSION", "OWNER", "MODE", "WAITING",
			"USER", "ADDRESS", "ABOUT")
		for _, w := range info.Waiters {
			user, address := originCells(details.Origins[w.ID])
			waiters.Row(table.Number(w.Place), partyCell(w.Client, w.Session), table.Plain(w.ID),
				table.Plain(w.Session), table.Text(w.Owner), table.Plain(string(w.Mode)),
				table.Plain(table.Span(w.Waiting)), user, address, table.Text(w.Metadata))
		}
		text += "\n" + waiters.String()
	}
	return text + more(len(info.Holders), info.HoldersAll, "holders") +
		more(len(info.Waiters), info.Queued, "waiters") + keyText(env, details)
}

// more says what a list leaves out.
func more(shown, total int, of string) string {
	if total <= shown {
		return ""
	}
	return fmt.Sprintf("and %d more %s\n", total-shown, of)
}

// HistoryCommand describes coordd history.
var HistoryCommand = options.Command{
	Name:    "history",
	Summary: "show the past holders of a lock",
	Usage:   []string{"NAME [flags]"},
	Details: `The newest hold comes first. The cluster keeps 32 for each lock, and 100,000 in total.
ENDED says how the hold ended: released, expired, closed (its session was closed), session_ended
(its session expired), max_hold, transferred, cancelled, or forced or killed (by an operator).`,
	Examples: []options.Example{
		{Line: "coordd history nightly-report",
			Says: "past holders, their durations, and how each hold ended"},
		{Line: "coordd history nightly-report --count 1", Says: "only the last"},
	},
}

// RunHistory runs coordd history.
func RunHistory(ctx context.Context, env *cli.Env, arguments []string) error {
	q := remote.NewQuery(env, HistoryCommand)
	count := options.Number{AtLeast: 0, AtMost: 1000}
	q.Var(&count, "count", "maximum number of rows; 0: all")
	q.WithoutVariables("count")
	words, done, err := q.Operands(arguments, 1, 1, "the name of a lock")
	if done || err != nil {
		return err
	}
	return q.Ask(ctx, func(cluster *client.Client) error {
		past, err := cluster.History(ctx, words[0], count.Value)
		if err != nil {
			return err
		}
		views := []pastHolderView{}
		rows := table.New(env.Color(), "TOKEN", "HOLD", "HOLDER", "SESSION", "WAITED", "HELD", "ENDED",
			"BY", "WHY")
		for _, p := range past {
			views = append(views, viewOfPast(p))
			rows.Row(tokenCell(p.Token), table.Plain(p.ID), partyCell(p.Client, p.Session),
				table.Plain(p.Session), table.Plain(table.Span(p.Waited)), table.Plain(table.Span(p.Held)),
				endedCell(p.Reason),
				table.Text(p.Actor), table.Text(p.Why))
		}
		return q.Show(views, func() string {
			if len(views) == 0 {
				return "no past holders are recorded\n"
			}
			return rows.String()
		})
	})
}

// endedCell marks the ends that the holder did not choose.
func endedCell(reason string) table.Cell {
	switch reason {
	case "released", "closed", "transferred", "cancelled":
		return table.Plain(reason)
	}
	return table.Bad(reason)
}
