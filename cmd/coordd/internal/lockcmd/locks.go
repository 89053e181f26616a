package lockcmd

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/remote"
	"github.com/coordd/coordd/cmd/coordd/internal/table"
	"github.com/coordd/coordd/internal/inspection"
	"github.com/coordd/coordd/internal/options"
)

// LocksCommand describes coordd locks.
var LocksCommand = options.Command{
	Name:    "locks",
	Summary: "list the locks that are held, reserved or waited for",
	Usage:   []string{"[PATTERN] [flags]"},
	Details: `PATTERN is a glob: * matches any text, ? one character. Quote it to prevent shell
expansion.
LEFT is how long the lock stays held without a renewal. QUEUED is the number of waiters.
Without --all, it lists the native locks, and counts the Redis keys on standard error. If no
native lock matches, the text output lists the matching Redis keys, or else the locks of the
class PATTERN, as coordd overruns prints it.`,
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
		infos, err := listLocks(ctx, cluster, list, "")
		// The JSON is not widened, because programs test whether it is empty.
		if err == nil && len(infos) == 0 && !q.AsJSON {
			infos, err = listMoreLocks(ctx, cluster, list)
			list.All = true
		}
		if err != nil {
			return err
		}
		views, omitted := []lockView{}, ""
		for _, info := range infos {
			views = append(views, viewOfLock(info))
		}
		if !list.All {
			keys, err := countRedisKeys(ctx, cluster, list)
			if err != nil {
				return err
			}
			omitted = omittedText(keys, views)
		}
		elsewhere, scope := keysElsewhere(ctx, cluster), ""
		if elsewhere != "" {
			scope = " in database 0"
		}
		err = q.Show(views, func() string { return locksText(env, infos, list.Match, scope) })
		if err != nil {
			return err
		}
		// Programs that read the list expect only rows.
		_, err = fmt.Fprint(env.Stderr, omitted, elsewhere)
		return err
	})
}

// listLocks returns the matching locks. If class is not empty, it returns only those of that class.
func listLocks(
	ctx context.Context, cluster *client.Client, list client.ListOptions, class string,
) (infos []client.LockInfo, _ error) {
	for info, err := range cluster.Locks(ctx, list) {
		if err != nil {
			return nil, err
		}
		if class == "" || string(inspection.AppendClass(nil, info.Name)) == class {
			infos = append(infos, info)
		}
	}
	return infos, nil
}

// listMoreLocks returns the Redis keys that match a pattern, or else the locks of that class.
func listMoreLocks(
	ctx context.Context, cluster *client.Client, list client.ListOptions,
) (infos []client.LockInfo, err error) {
	pattern := list.Match
	if !list.All {
		list.All = true
		infos, err = listLocks(ctx, cluster, list, "")
	}
	if err != nil || len(infos) > 0 || !canBeClass(pattern) {
		return infos, err
	}
	list.Match = pattern[:strings.IndexAny(pattern+"*", `*?[\`)] + "*"
	if pattern == inspection.OtherClass {
		list.Match = ""
	}
	return listLocks(ctx, cluster, list, pattern)
}

// canBeClass reports whether names can have this class. The search for a class visits every name,
// which is not needed for a name that contains an ID.
func canBeClass(pattern string) bool {
	class := string(inspection.AppendClass(nil, pattern+":x"))
	return pattern != "" && (class == pattern || strings.Contains(pattern, "*"))
}

func locksText(env *cli.Env, infos []client.LockInfo, pattern, scope string) string {
	switch {
	case len(infos) == 0 && pattern == "":
		return "nothing is held, reserved or waited for" + scope + "\n"
	case len(infos) == 0:
		return fmt.Sprintf("no lock that is held, reserved or waited for matches %q%s; a library may "+
			"add a prefix to its names\n", pattern, scope)
	}
	rows := table.New(env.Color(), "NAME", "STATE", "MODE", "TOKEN", "HOLDER", "LEFT", "QUEUED")
	for _, info := range infos {
		rows.Row(table.Text(info.Name), stateCell(info), modeCell(info), tokenCell(info.Token),
			holderCell(info), leftCell(info), table.Number(info.Queued))
	}
	return rows.String()
}

// countRedisKeys counts the matching keys of database 0. LOCK.TOP does that in one request, but it
// waits for nodes that do not respond, so it is used only for more than one page.
func countRedisKeys(
	ctx context.Context, cluster *client.Client, list client.ListOptions,
) (keys int, _ error) {
	list.All = true
	names := 0
	for info, err := range cluster.Locks(ctx, list) {
		if err != nil {
			return 0, err
		}
		if info.Mode == client.ModeRedis {
			keys++
		}
		names++
		if names == list.Count {
			top, err := read(ctx, cluster,
				"LOCK.TOP", "KIND", "redis", "COUNT", "1", "MATCH", cmp.Or(list.Match, "*"))
			if err == nil {
				return top.Count("total"), nil
			}
		}
	}
	return keys, nil
}

// omittedText does not count the Redis keys that are listed because they have native waiters.
func omittedText(keys int, listed []lockView) string {
	for i := range listed {
		if listed[i].Mode == client.ModeRedis {
			keys--
		}
	}
	if keys <= 0 {
		return ""
	}
	return table.Counted(keys, "Redis key") + " left out (--all includes Redis keys)\n"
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
has confirmed that it lost the lock, or during a handover. A handover lasts for as long as the first
waiter, a multi-lock, waits for another lock; that lock is shown if you may read it.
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
		view, elsewhere := viewOfDetails(info), ""
		if info.State == "free" {
			elsewhere = heldElsewhere(ctx, cluster, words[0], "PTTL")
		}
		err = q.Show(view, func() string { return lockText(env, info) })
		if elsewhere != "" {
			fmt.Fprint(env.Stderr, "this is the state in database 0 only\n", elsewhere)
		}
		return err
	})
}

// lockText tells all about a lock.
func lockText(env *cli.Env, details client.LockDetails) string {
	info := details.LockInfo
	head := table.New(env.Color(), "NAME", "STATE", "MODE", "TOKEN", "LEFT", "QUEUED")
	head.Row(table.Text(info.Name), stateCell(info), modeCell(info), tokenCell(info.Token),
		leftCell(info), table.Number(info.Queued))
	text := head.String()
	if info.WaitsFor != "" {
		text += fmt.Sprintf("\nThe queue waits for %s, which a multi-lock needs too.\n",
			table.Printable(info.WaitsFor))
	}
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
	text += more(len(info.Holders), info.HoldersAll, "holders") +
		more(len(info.Waiters), info.Queued, "waiters") + keyText(env, details)
	text += otherNamesText(details,
		"\nThis is a multi-lock. A forced unlock also ends its other names")
	if details.Fingerprint != "" && info.State != "free" {
		text += "\nFingerprint for force-unlock: " + table.Printable(details.Fingerprint) + "\n"
	}
	return text
}

// more says what a list leaves out.
func more(shown, total int, of string) string {
	if total <= shown {
		return ""
	}
	return fmt.Sprintf("and %d more %s\n", total-shown, of)
}
