package lockcmd

import (
	"context"
	"fmt"
	"strconv"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/remote"
	"github.com/coordd/coordd/cmd/coordd/internal/table"
	"github.com/coordd/coordd/internal/inspection"
	"github.com/coordd/coordd/internal/options"
)

// OverrunsCommand describes coordd overruns.
var OverrunsCommand = options.Command{
	Name:    "overruns",
	Summary: "show the holders that outlived their locks, and TTLs that are too short",
	Usage:   []string{"[PATTERN] [flags]"},
	Details: `An overrun is a holder that released or renewed a lock after it had expired. LATE is the
time from the expiry to that request, and MEANWHILE names who held the lock in between.
The second table has a row for each class: a name up to its last : or /, with * for each ID.
MEDIAN and MAX are hold times. USED is the most of its TTL that a holder needed before it
renewed or released. NO-TTL counts holds without a TTL. PATTERN is a glob for lock names.`,
	Examples: []options.Example{
		{Line: "coordd overruns", Says: "for native and Redis locks"},
		{Line: "coordd overruns 'billing:*'", Says: "those of one application"},
		{Line: "coordd overruns --json", Says: "for programs, with the address of each client"},
	},
}

// overrunsView is the JSON of coordd overruns.
type overrunsView struct {
	coverageView
	Overruns []overrunView `json:"overruns"`
	Classes  []classView   `json:"classes"`
}

type classView struct {
	Class            string        `json:"class"`
	Level            string        `json:"level"`
	Advice           string        `json:"advice"`
	Overruns         int64         `json:"overruns"`
	Overlaps         int64         `json:"overlaps"`
	Holds            int64         `json:"holds"`
	Expired          int64         `json:"expired"`
	HeldP50Ms        int64         `json:"held_p50_ms"`
	HeldP99Ms        int64         `json:"held_p99_ms"`
	HeldMaxMs        int64         `json:"held_max_ms"`
	TTLMs            int64         `json:"ttl_ms"`
	TTLUsedPercent   int64         `json:"ttl_used_percent"`
	WithoutTTL       int64         `json:"without_ttl"`
	OldestWithoutTTL *unendingView `json:"oldest_without_ttl,omitempty"`
}

type unendingView struct {
	Name     string `json:"name"`
	Database int64  `json:"database"`
	HeldMs   int64  `json:"held_ms"`
}

// RunOverruns runs coordd overruns.
func RunOverruns(ctx context.Context, env *cli.Env, arguments []string) error {
	q := remote.NewQuery(env, OverrunsCommand)
	count := options.Number{Value: 20, AtLeast: 1, AtMost: inspection.MaxOverruns}
	q.Var(&count, "count", "maximum number of overruns")
	q.WithoutVariables("count")
	words, done, err := q.Operands(arguments, 0, 1, "")
	if done || err != nil {
		return err
	}
	request := []string{"LOCK.OVERRUNS", "COUNT", strconv.Itoa(count.Value)}
	if len(words) == 1 && words[0] != "" {
		request = append(request, "MATCH", words[0])
	}
	return q.Ask(ctx, func(cluster *client.Client) error {
		reply, err := read(ctx, cluster, request...)
		if err != nil {
			return err
		}
		view := overrunsView{viewOfCoverage(reply), viewsOfOverruns(reply), []classView{}}
		for _, class := range reply.list("classes") {
			view.Classes = append(view.Classes, viewOfClass(class, reply.number("now_ms")))
		}
		return q.Show(view, func() string {
			return view.overrunsText(env) + view.classesText(env) + "\n" + view.text("the nodes")
		})
	})
}

// read sends a read-only request. Client.Do does not repeat one whose connection has failed.
func read(ctx context.Context, cluster *client.Client, request ...string) (fields, error) {
	reply, err := cluster.Do(ctx, request...)
	if err != nil && !client.Definite(err) {
		reply, err = cluster.Do(ctx, request...)
	}
	return fields{reply}, err
}

func viewOfClass(c fields, nowMs int64) classView {
	view := classView{
		Class: c.text("class"), Level: c.text("level"), Advice: c.text("advice"),
		Overruns: c.number("overruns"), Overlaps: c.number("overlaps"), Holds: c.number("holds"),
		Expired: c.number("expired"), HeldP50Ms: c.number("held_p50_ms"),
		HeldP99Ms: c.number("held_p99_ms"), HeldMaxMs: c.number("held_max_ms"),
		TTLMs: c.number("ttl_ms"), TTLUsedPercent: c.number("ttl_used_percent"),
		WithoutTTL: c.number("without_ttl"),
	}
	if oldest := c.field("oldest_without_ttl"); len(oldest.Elements) > 0 {
		view.OldestWithoutTTL = &unendingView{
			oldest.text("name"), oldest.number("database"), max(nowMs-oldest.number("since_ms"), 0),
		}
	}
	return view
}

func (v *overrunsView) overrunsText(env *cli.Env) string {
	if len(v.Overruns) == 0 {
		return "No overruns are recorded.\n"
	}
	rows := table.New(env.Color(), "AGO", "NAME", "HOLDER", "TTL", "LATE", "REQUEST", "MEANWHILE")
	for _, o := range v.Overruns {
		rows.Row(table.Plain(span(o.AgoMs)), table.Plain(nameText(o.Name, o.Database)),
			table.Plain(o.Holder.String()), ttlCell(o.Holder.TTLMs), table.Plain(span(o.LateMs)),
			table.Text(o.Action), table.Bad(o.successors()))
	}
	total := 0
	for _, class := range v.Classes {
		total += int(class.Overruns)
	}
	return rows.String() + more(len(v.Overruns), total, "overruns")
}

func (v *overrunsView) classesText(env *cli.Env) string {
	if len(v.Classes) == 0 {
		return ""
	}
	rows := table.New(env.Color(), "CLASS", "OVERRUNS", "HOLDS", "EXPIRED", "MEDIAN", "MAX", "TTL",
		"USED", "NO-TTL")
	advice := ""
	for _, c := range v.Classes {
		var median, longest, used string
		if c.Holds > 0 {
			median, longest = span(c.HeldP50Ms), span(c.HeldMaxMs)
		}
		if c.Overruns > 0 || c.TTLMs > 0 && c.Holds > c.Expired {
			used = fmt.Sprintf("%d%%", c.TTLUsedPercent)
		}
		rows.Row(table.Text(c.Class), table.Number(int(c.Overruns)), table.Number(int(c.Holds)),
			table.Number(int(c.Expired)), table.Plain(median), table.Plain(longest), ttlCell(c.TTLMs),
			table.Plain(used), table.Number(int(c.WithoutTTL)))
		if c.Level != "good" {
			advice += table.Printable(c.Class) + ": " + table.Printable(c.Advice) + "\n"
		}
		if oldest := c.OldestWithoutTTL; oldest != nil {
			advice += fmt.Sprintf("  %s has been held without a TTL for %s.\n",
				nameText(oldest.Name, oldest.Database), span(oldest.HeldMs))
		}
	}
	if advice != "" {
		advice = "\n" + advice
	}
	return "\n" + rows.String() + advice
}
