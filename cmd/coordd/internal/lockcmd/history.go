package lockcmd

import (
	"cmp"
	"context"
	"fmt"
	"strconv"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/remote"
	"github.com/coordd/coordd/cmd/coordd/internal/table"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/options"
)

// HistoryCommand describes coordd history.
var HistoryCommand = options.Command{
	Name:    "history",
	Summary: "show the past holders of a lock",
	Usage:   []string{"NAME [flags]"},
	Details: `It shows the last 32 holds of a native or Redis lock, newest first, and its overruns.
ENDED says how the hold ended: released, expired, closed (its session was closed), session_ended
(its session expired), max_hold, transferred, cancelled, or forced or killed (by an operator).
A Redis lock can also be overwritten, or deleted by another connection without its value.
The nodes keep the history of Redis locks in memory; the output says how far it goes back.`,
	Examples: []options.Example{
		{Line: "coordd history nightly-report",
			Says: "past holders, their durations, and how each hold ended"},
		{Line: "coordd history nightly-report --count 1", Says: "only the last"},
		{Line: "coordd history invoice:7 --database 2", Says: "a Redis lock in database 2"},
	},
}

// RunHistory runs coordd history.
func RunHistory(ctx context.Context, env *cli.Env, arguments []string) error {
	q := remote.NewQuery(env, HistoryCommand)
	count := options.Number{AtLeast: 0, AtMost: 1000}
	database := options.Number{AtLeast: 0, AtMost: command.MaxDatabases - 1}
	q.Var(&count, "count", "maximum number of rows; 0: all")
	q.Var(&database, "database", "the Redis database of the lock")
	q.WithoutVariables("count", "database")
	words, done, err := q.Operands(arguments, 1, 1, "the name of a lock")
	if done || err != nil {
		return err
	}
	limit := min(cmp.Or(count.Value, command.MaxHistoryPerLock), command.MaxHistoryPerLock)
	request := []string{"LOCK.HISTORY", words[0], "COUNT", strconv.Itoa(limit)}
	return q.Ask(ctx, func(cluster *client.Client) error {
		reply, err := read(ctx, cluster, append(request, "ALL", "DB", strconv.Itoa(database.Value))...)
		rows, coverage := reply.field("history"), viewOfCoverage(reply).text("Redis locks and overruns")
		if isUnsupported(err) && database.Value == 0 {
			rows, err = read(ctx, cluster, request...)
			coverage = "This node's build has no history of Redis locks.\n"
		}
		if err != nil {
			return err
		}
		overruns, views := viewsOfOverruns(reply), []pastHolderView{}
		for _, row := range rows.Elements {
			views = append(views, viewOfPast(fields{row}, reply.number("now_ms"), overruns))
		}
		return q.Show(views, func() string { return historyText(env, views, overruns, coverage) })
	})
}

func viewOfPast(row fields, nowMs int64, overruns []overrunView) pastHolderView {
	hold := viewOfRecorded(row)
	view := pastHolderView{
		partyView: partyView{
			hold.Session, row.text("owner"), hold.Client, hold.Hold, client.Mode(row.text("mode")),
			int(row.number("permits")), row.text("meta"),
		},
		Token: hold.Token, WaitedMs: row.number("waited_ms"), HeldMs: row.number("held_ms"),
		Ended: row.text("reason"), Actor: row.text("actor"), Why: row.text("why"),
		AgoMs: max(nowMs-row.number("ended_ms"), 0),
		Value: hold.Value, TTLMs: hold.TTLMs, Origin: hold.Origin,
	}
	for i, o := range overruns {
		if o.Holder.Token == hold.Token && o.Holder.Hold == hold.Hold && o.Holder.Value == hold.Value {
			view.Overrun = &overruns[i]
		}
	}
	return view
}

// historyText has one table for native holds and one for Redis locks, which share few columns.
func historyText(
	env *cli.Env, holds []pastHolderView, overruns []overrunView, coverage string,
) (text string) {
	native := table.New(env.Color(), "TOKEN", "HOLD", "HOLDER", "SESSION", "WAITED", "HELD", "ENDED",
		"BY", "WHY")
	redis := table.New(env.Color(), "TOKEN", "HOLDER", "CLIENT", "ADDRESS", "TTL", "HELD", "ENDED",
		"AGO")
	natives, notes := 0, ""
	for _, p := range holds {
		if p.Hold != "" {
			natives++
			native.Row(table.Plain(p.Token), table.Plain(p.Hold), partyCell(p.Client, p.Session),
				table.Plain(p.Session), table.Plain(span(p.WaitedMs)), table.Plain(span(p.HeldMs)),
				endedCell(p.Ended), table.Text(p.Actor), table.Text(p.Why))
			continue
		}
		origin := cmp.Or(p.Origin, &originView{})
		redis.Row(table.Plain(p.Token), table.Text(p.Value), table.Text(origin.Name),
			table.Text(origin.Address), ttlCell(p.TTLMs), table.Plain(span(p.HeldMs)),
			endedCell(p.Ended), table.Plain(span(p.AgoMs)))
		if p.Actor != "" {
			notes += fmt.Sprintf("Token %s was force-unlocked by %s: %s\n", p.Token,
				table.Printable(p.Actor), table.Printable(p.Why))
		}
	}
	for _, overrun := range overruns {
		notes += overrun.sentences()
	}
	switch {
	case len(holds) == 0:
		text = "no past holders are recorded\n"
	case natives == 0:
		text = redis.String()
	case natives < len(holds):
		text = native.String() + "\n" + redis.String()
	case notes == "":
		return native.String()
	default:
		text = native.String()
	}
	return text + "\n" + notes + coverage
}

// endedCell marks the ends that the holder did not choose.
func endedCell(reason string) table.Cell {
	switch reason {
	case "released", "closed", "transferred", "cancelled", "deleted":
		return table.Plain(reason)
	}
	return table.Bad(reason)
}
