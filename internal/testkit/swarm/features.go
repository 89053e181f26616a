package swarm

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/coordd/coordd/fsm/command"
)

// Thresholds are the numbers of elements at which the state machine changes its algorithm. A test
// in package fsm compares them with its constants.
var Thresholds = []int{16, 31, 32, 60, 64, 100, 128, 256, 512, 1024, 2048, 4096}

// byteThresholds are the same for the length of a name or value.
var byteThresholds = []int{
	128, 512, command.MaxHoldMetadataBytes, command.MaxNameBytes, command.MaxValueBytes,
}

// features is what a seed enables. All rates are percentages.
type features struct {
	families []string
	forms    []form
	fills    []form
	options  map[*term]int // rate of each optional term
	sizes    []int
	depth    int // most requests of an ordinary pipeline

	keys, members, databases          int // how many are in frequent use
	keyBytes, memberBytes, valueBytes int // of the long ones

	large, long, mixed, invalid             int
	transactions, scripts, programs, bursts int
}

func pick[T any](random *rand.Rand, from ...T) T { return from[random.IntN(len(from))] }

// around returns a number near one of the thresholds. Halves are included because a member of a
// sorted set has two rows.
func around(random *rand.Rand, thresholds []int) int {
	n := pick(random, thresholds...)
	return pick(random, n/2, n/2+1, n-1, n, n+1, n+n/4)
}

func chooseFeatures(seed uint64, server bool) features {
	r := rand.New(rand.NewPCG(seed, 0))
	f := features{
		options: map[*term]int{},
		sizes:   []int{around(r, Thresholds), around(r, Thresholds), around(r, Thresholds)},
		keys:    1 + r.IntN(3), members: pick(r, 2, 3, 8), databases: pick(r, 1, 1, 1, 2),

		keyBytes:    pick(r, 0, 0, 0, around(r, byteThresholds[:4])),
		memberBytes: pick(r, 0, 0, around(r, byteThresholds)),
		valueBytes:  around(r, byteThresholds),

		large: pick(r, 0, 5, 20, 50), long: pick(r, 0, 10, 80),
		mixed: pick(r, 0, 3, 30), invalid: pick(r, 0, 0, 5),
		transactions: pick(r, 0, 10, 40), scripts: pick(r, 0, 10, 50),
		programs: pick(r, 0, 0, 5), bursts: pick(r, 0, 0, 5),
	}
	f.depth = pick(r, 1, 8, 24)
	// Independent choices are rarely large in every dimension at once.
	if r.IntN(4) == 0 {
		f.large, f.long, f.depth, f.bursts, f.scripts = 50, 80, 1, 0, pick(r, 10, 80)
		f.sizes[0] = around(r, Thresholds[len(Thresholds)-2:])
		f.valueBytes = around(r, byteThresholds[len(byteThresholds)-1:])
	}
	families := []string{"string", "hash", "list", "set", "zset"}
	if server {
		families = append(families, "lock", "pool")
	}
	for _, i := range r.Perm(len(families))[:pick(r, 1, 1, 2, 3, len(families))] {
		f.families = append(f.families, families[i])
	}
	rate := pick(r, 15, 40, 80)
	for _, each := range forms {
		enabled := each.family == "generic" || slices.Contains(f.families, each.family)
		if !enabled || each.serverOnly && !server || !each.fills && r.IntN(100) >= rate {
			continue
		}
		f.chooseOptions(r, each.arguments)
		f.forms = append(f.forms, slices.Repeat([]form{each}, pick(r, 1, 1, 5))...)
		if each.fills {
			f.fills = append(f.fills, each)
		}
	}
	return f
}

func (f *features) chooseOptions(random *rand.Rand, terms []term) {
	for i := range terms {
		if terms[i].word == "[" {
			f.options[&terms[i]] = pick(random, 0, 20, 70)
		}
		for _, alternative := range terms[i].alternatives {
			f.chooseOptions(random, alternative)
		}
	}
}

// String summarizes the features for a failure report.
func (f *features) String() string {
	var names []string
	for _, each := range f.forms {
		names = append(names, each.name)
	}
	return fmt.Sprintf("sizes %v; long keys, members and values of %d, %d and %d bytes; commands %v",
		f.sizes, f.keyBytes, f.memberBytes, f.valueBytes, slices.Compact(names))
}
