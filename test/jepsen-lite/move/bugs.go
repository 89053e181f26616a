package move

import "github.com/coordd/coordd/internal/testkit/plant"

// Bug is a planted bug.
type Bug struct {
	Name string
	// Faults bring it out, and one of Workloads must report it.
	Faults    []string
	Workloads []string
	Edit      plant.Edit
}

const (
	proxyPackage = "cmd/coordd/internal/move/proxy"
	moverPackage = "cmd/coordd/internal/move/mover"
)

// stateWorkloads notice lost or repeated writes to moved keys.
var stateWorkloads = []string{"locks", "leases", "counter"}

// Bugs lists the planted bugs. Each removes one mechanism that a switch needs.
var Bugs = []Bug{
	{"late-replies-pass", []string{"late-proxy"}, stateWorkloads, plant.Edit{
		Package: proxyPackage, In: "upstream.deliver",
		Old: "!e.permit.certain()", New: "false",
	}},
	{"last-changes-not-copied", []string{"slow-redis"}, stateWorkloads, plant.Edit{
		Package: moverPackage, In: "Mover.switchSide",
		Old: "a.copyLastChanges(ctx)", New: "0, nil",
	}},
	{"ttls-copied-as-dates", []string{"none"}, []string{"locks", "leases"}, plant.Edit{
		Package: moverPackage, In: "attempt.copy",
		Old: "a.destination.replace(ctx, entries)",
		New: "a.destination.replace(ctx, asDates(ctx, a, entries))",
		Declare: `func asDates(ctx context.Context, a *attempt, entries []entry) []entry {
	from, _ := a.source.connection().Do(ctx, "TIME")
	to, _ := a.destination.connection().Do(ctx, "TIME")
	for i, e := range entries {
		if date := parseTime(from).UnixMilli() + e.ttl; e.ttl > 0 {
			entries[i].ttl = max(1, date-parseTime(to).UnixMilli())
		}
	}
	return entries
}`,
	}},
	{"no-attempt-key", []string{"late-mover"}, stateWorkloads, plant.Edit{
		Package: moverPackage, In: "redisStore.guarded",
		Old: "replaceScript", New: `strings.Replace(replaceScript, "then return 0 end", "then end", 1)`,
		Import: "strings",
	}},
	{"one-sided-subscriptions", []string{"none"}, []string{"messages"}, plant.Edit{
		Package: proxyPackage, In: "connection.mirrorSubscriptions",
		Old: "len(wanted) == 0", New: "true",
	}},
	{"no-ordering-wait", []string{"slow-redis"}, []string{"order"}, plant.Edit{
		Package: proxyPackage, In: "upstream.owes",
		Old: "u == nil", New: "u == nil || u == u.c.redis && flushed(u)",
		Declare: "func flushed(u *upstream) bool { u.flush(); return true }",
	}},
}
