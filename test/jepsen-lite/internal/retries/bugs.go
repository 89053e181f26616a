package retries

import (
	"slices"
	"strings"

	"github.com/coordd/coordd/internal/testkit/plant"
)

// Bug removes one protection against late commands from the nodes.
type Bug struct {
	Name string
	// Kinds are prefixes of the kinds of clients that the bug must harm.
	Kinds []string
	Edit  plant.Edit
}

// Bugs lists the planted bugs.
var Bugs = []Bug{
	{"node-cancel-ends-holds", []string{"http-owner", "http-number"}, plant.Edit{
		Package: "internal/native", In: "Service.cancelWait",
		Old: `a.Op.Owner == "" && a.Number.Number == 0`, New: "true",
	}},
	{"held-up-unlocks-run", []string{"redis-string", "redis-hash", sameOwnerKind}, plant.Edit{
		Package: "raftnode", In: "Node.setArrival",
		Old: "slices.ContainsFunc(", New: "false && slices.ContainsFunc(",
	}},
	{"held-up-unlocks-harm-writes", []string{"redis-extends", "redis-shortens"}, plant.Edit{
		Package: "fsm", In: "effects.harmsNewerWrite",
		Old: "if from == 0 {", New: "if true {",
	}},
	{"previous-process-cancels", []string{"resumed-cancel"}, plant.Edit{
		Package: "internal/native", In: "parseCancel", Old: "return Call{Op: op}",
		New: "if stale, is := op.(command.UnlessStale); is {\nop = stale.Op\n}\nreturn Call{Op: op}",
	}},
	{"previous-process-closes", []string{"resumed-close"}, plant.Edit{
		Package: "internal/native", In: "parseClose", Old: "number == 0 ||", New: "true ||",
	}},
}

// CombineBugs writes the sources of one build with all bugs to folder. The environment variable
// [plant.Variable] selects the active one.
func CombineBugs(repository, folder string) (*plant.Combination, error) {
	edits := map[string][]plant.Edit{}
	for _, bug := range Bugs {
		edits[bug.Name] = []plant.Edit{bug.Edit}
		// Combine would silently omit a bug whose code has changed.
		if _, err := plant.Changed(repository, edits[bug.Name]); err != nil {
			return nil, err
		}
	}
	return plant.Combine(repository, folder, edits)
}

// ListUnharmedKinds returns those of the bug's Kinds of which no client has lost its lock.
func (b Bug) ListUnharmedKinds(results Results) []string {
	return slices.DeleteFunc(slices.Clone(b.Kinds), func(kind string) bool {
		return slices.ContainsFunc(results, func(result Result) bool {
			return result.Violation != "" && strings.HasPrefix(result.Kind, kind)
		})
	})
}
