package identity

import (
	"errors"
	"testing"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/raftnode/datadir"
	"github.com/coordd/coordd/raftnode/internal/bootstrap"
	"github.com/coordd/coordd/raftnode/store"
)

func TestResolve(t *testing.T) {
	restored := func(id string, unixMs int64, replaced ...string) clusterOrigin {
		return clusterOrigin{id, fsm.Lineage{
			Predecessors: []string{"original"}, Replaced: replaced, RestoredUnixMs: unixMs,
		}}
	}
	original, unrelated := clusterOrigin{id: "original"}, clusterOrigin{id: "unrelated"}
	drill, later, replacement := restored("x", 1), restored("y", 2), restored("z", 3, "original")
	for name, c := range map[string]struct {
		own, other             clusterOrigin
		alone, quorum, several bool
		want                   outcome
	}{
		"copy meets original":        {own: drill, other: original, quorum: true, want: suspend},
		"original has no quorum":     {own: drill, other: original, several: true, want: carryOn},
		"original meets copy":        {own: original, other: drill, quorum: true, want: carryOn},
		"replacement meets original": {own: replacement, other: original, quorum: true, want: carryOn},
		"later copy meets earlier":   {own: later, other: drill, quorum: true, want: suspend},
		"earlier copy meets later":   {own: drill, other: later, quorum: true, want: carryOn},
		"copy meets replacement":     {own: drill, other: replacement, quorum: true, want: suspend},
		"replacement meets copy":     {own: replacement, other: drill, quorum: true, want: carryOn},
		"unrelated clusters":         {own: original, other: unrelated, several: true, want: carryOn},
		"two single nodes":           {own: original, other: unrelated, alone: true, want: carryOn},
		"single node meets cluster": {
			own: original, other: unrelated, alone: true, several: true, want: retire,
		},
		"single node meets its copy": {
			own: original, other: drill, alone: true, several: true, want: carryOn,
		},
	} {
		other := bootstrap.OtherCluster{
			Lineage: c.other.Lineage, HasQuorum: c.quorum, HasOtherVoters: c.several,
		}
		if got := resolve(c.own, c.alone, c.other.id, other); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestCheckPast(t *testing.T) {
	for name, c := range map[string]struct {
		own, known past
		lost       bool
	}{
		"no record":       {past{1, 1, 0, 0}, past{}, false},
		"equal":           {past{5, 10, 4, 0}, past{5, 10, 4, 0}, false},
		"further":         {past{6, 20, 4, 0}, past{5, 10, 4, 0}, false},
		"compacted entry": {past{6, 20, 0, 0}, past{5, 10, 4, 0}, false},
		"older witness":   {past{6, 20, 4, 0}, past{5, 10, 0, 0}, false},
		"lower term":      {past{4, 10, 4, 0}, past{5, 10, 4, 0}, true},
		"shorter log":     {past{5, 9, 0, 0}, past{5, 10, 4, 0}, true},
		"another entry":   {past{6, 20, 6, 0}, past{5, 10, 4, 0}, true},
	} {
		if sign := checkPast("witness", c.own, c.known); (sign != "") != c.lost {
			t.Errorf("%s: got %q", name, sign)
		}
	}
}

func TestCheckRetired(t *testing.T) {
	for name, c := range map[string]struct {
		known            datadir.Identity
		refused, forgets bool
	}{
		"in use":      {},
		"suspended":   {known: datadir.Identity{Suspended: "a copy"}},
		"retired":     {datadir.Identity{Retired: "replaced"}, true, false},
		"rolled back": {datadir.Identity{Retired: "an older copy", RolledBack: true}, true, true},
	} {
		err := checkRetired("dir", c.known)
		_, forgets := errors.AsType[*store.ForgottenError](err)
		if (err != nil) != c.refused || forgets != c.forgets {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
