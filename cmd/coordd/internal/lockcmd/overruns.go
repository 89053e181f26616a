package lockcmd

import (
	"cmp"
	"context"
	"fmt"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/remote"
	"github.com/coordd/coordd/cmd/coordd/internal/table"
	"github.com/coordd/coordd/internal/options"
	"github.com/coordd/coordd/transport/resp/wire"
)

// OverrunsCommand describes coordd overruns.
var OverrunsCommand = options.Command{
	Name:    "overruns",
	Summary: "show the holders that outlived their locks, and TTLs that are too short",
	Usage:   []string{"[PATTERN] [flags]"},
	Details: `An overrun is a holder that released or renewed a lock after it had expired. LATE is the
time from the expiry to that request, and MEANWHILE names who held the lock in between.
The second table has a row for each class: a name up to its last : or /, with * for each ID.
DELETED counts the holds that were deleted or overwritten without their value. MEDIAN and MAX
are hold times. USED is the most of its TTL that a holder needed before it renewed or released.
NO-TTL counts holds without a TTL. LEVEL is good, warn or bad.
PATTERN is a glob for lock names, or a class. Times are local.`,
	Examples: []options.Example{
		{Line: "coordd overruns", Says: "for native and Redis locks"},
		{Line: "coordd overruns 'billing:*'", Says: "those of one application"},
		{Line: "coordd overruns invoice", Says: "those of the class that contains invoice:7"},
		{Line: "coordd overruns --since 12h", Says: "all of last night"},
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
	LastCause        moment        `json:"last_cause,omitempty"`
	Overruns         int64         `json:"overruns"`
	Overlaps         int64         `json:"overlaps"`
	Holds            int64         `json:"holds"`
	Expired          int64         `json:"expired"`
	Deleted          int64         `json:"deleted"`
	Forced           int64         `json:"forced"`
	Unchecked        int64         `json:"unchecked"`
	Unfollowed       int64         `json:"unfollowed"`
	KnownSince       moment        `json:"known_since,omitempty"`
	KnownForMs       int64         `json:"known_for_ms"`
	Sampled          int64         `json:"sampled"`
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
	list := newListing(q, 20, "overruns")
	words, done, err := q.Operands(arguments, 0, 1, "")
	if done || err != nil {
		return err
	}
	request := []string{"LOCK.OVERRUNS"}
	pattern := cmp.Or(words...)
	if pattern != "" {
		request = append(request, "MATCH", pattern)
	}
	return q.Ask(ctx, func(cluster *client.Client) error {
		pages, err := list.readPages(ctx, q, cluster, "overruns", request...)
		if err != nil {
			return err
		}
		view := overrunsView{list.coverage(pages), []overrunView{}, []classView{}}
		for _, page := range pages {
			view.Overruns = append(view.Overruns, viewsOfOverruns(page)...)
		}
		for _, class := range pages[0].Maps("classes") {
			view.Classes = append(view.Classes, list.viewOfClass(pages[0], class))
		}
		return q.Show(view, func() string {
			if pattern != "" && len(view.Overruns)+len(view.Classes) == 0 {
				return fmt.Sprintf("No recorded hold matches %q as a name, glob or class. A hold is "+
					"recorded when it ends.\nLibraries may add a prefix to names; coordd overruns "+
					"without a pattern lists the classes.\n\n%s", pattern, view.text())
			}
			return view.overrunsText(env) + view.classesText(env) + "\n" + view.text()
		})
	})
}

// read is readValue for a reply that is a map.
func read(ctx context.Context, cluster *client.Client, request ...string) (wire.Fields, error) {
	reply, err := readValue(ctx, cluster, request...)
	return wire.FieldsOf(reply), err
}

// readValue sends a read-only request. Client.Do does not repeat one whose connection has failed.
func readValue(ctx context.Context, cluster *client.Client, request ...string) (wire.Value, error) {
	reply, err := cluster.Do(ctx, request...)
	if err != nil && !client.Definite(err) {
		reply, err = cluster.Do(ctx, request...)
	}
	return reply, err
}

func (l *listing) viewOfClass(reply, c wire.Fields) classView {
	view := classView{
		Class: c.Text("class"), Level: c.Text("level"), Advice: c.Text("advice"),
		Overruns: c.Number("overruns"), Overlaps: c.Number("overlaps"), Holds: c.Number("holds"),
		Expired: c.Number("expired"), Deleted: c.Number("deleted"), Forced: c.Number("forced"),
		Unchecked: c.Number("unchecked"), Unfollowed: c.Number("unfollowed"),
		Sampled: c.Number("sampled"), HeldP50Ms: c.Number("held_p50_ms"),
		HeldP99Ms: c.Number("held_p99_ms"), HeldMaxMs: c.Number("held_max_ms"),
		TTLMs: c.Number("ttl_ms"), TTLUsedPercent: c.Number("ttl_used_percent"),
		WithoutTTL: c.Number("without_ttl"), LastCause: moment(c.Number("last_cause_unix_ms")),
	}
	view.KnownSince, view.KnownForMs, _ = l.period(reply, c, "known_since")
	if oldest := c.Map("oldest_without_ttl"); oldest.Has("name") {
		_, heldMs := timeOf(reply, oldest, "since")
		view.OldestWithoutTTL = &unendingView{oldest.Text("name"), oldest.Number("database"), heldMs}
	}
	return view
}

func (v *overrunsView) overrunsText(env *cli.Env) string {
	omitted := -len(v.Overruns)
	for _, class := range v.Classes {
		omitted += int(class.Overruns)
	}
	note := ""
	switch {
	case v.More:
		note = "Older overruns are not shown; --count 0 lists all.\n"
	case omitted > 0:
		note = fmt.Sprintf("The counts include %s without details.\n",
			table.Counted(omitted, "older overrun"))
	}
	if len(v.Overruns) == 0 {
		return cmp.Or(note, "No overruns are recorded.\n")
	}
	rows := table.New(env.Color(), "TIME", "NAME", "HOLDER", "TTL", "LATE", "REQUEST", "MEANWHILE")
	for _, o := range v.Overruns {
		rows.Row(table.Plain(o.Time.String()), table.Plain(nameText(o.Name, o.Database)),
			table.Plain(o.Holder.String()), ttlCell(o.Holder.TTLMs), table.Plain(span(o.LateMs)),
			table.Text(o.Action), table.Bad(o.successors()))
	}
	return rows.String() + note
}

func (v *overrunsView) classesText(env *cli.Env) string {
	if len(v.Classes) == 0 {
		return ""
	}
	rows := table.New(env.Color(), "CLASS", "OVERRUNS", "HOLDS", "EXPIRED", "DELETED", "MEDIAN",
		"MAX", "TTL", "USED", "NO-TTL", "LEVEL")
	advice := ""
	for _, c := range v.Classes {
		var median, longest, used string
		if c.Sampled > 0 {
			median = span(c.HeldP50Ms)
		}
		if c.Holds > 0 {
			longest = span(c.HeldMaxMs)
		}
		if c.TTLUsedPercent > 0 || c.TTLMs > 0 && c.Holds > c.Expired {
			used = fmt.Sprintf("%d%%", c.TTLUsedPercent)
		}
		rows.Row(table.Text(c.Class), table.Number(int(c.Overruns)), table.Number(int(c.Holds)),
			table.Number(int(c.Expired)), table.Number(int(c.Deleted)), table.Plain(median),
			table.Plain(longest), ttlCell(c.TTLMs), table.Plain(used), table.Number(int(c.WithoutTTL)),
			table.Text(c.Level))
		if c.Level != "good" {
			advice += table.Printable(c.Class) + ": " + table.Printable(c.Advice) + "\n"
		}
		if c.LastCause != 0 {
			advice += fmt.Sprintf("  This last happened at %s.\n", c.LastCause)
		}
		if oldest := c.OldestWithoutTTL; oldest != nil {
			advice += fmt.Sprintf("  %s has been held without a TTL for %s.\n",
				nameText(oldest.Name, oldest.Database), span(oldest.HeldMs))
		}
		if c.KnownSince > v.KnownSince {
			advice += fmt.Sprintf("%s: HOLDS is complete only since %s.\n", table.Printable(c.Class),
				c.KnownSince)
		}
	}
	if advice != "" {
		advice = "\n" + advice
	}
	return "\n" + rows.String() + advice
}
