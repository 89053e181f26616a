package raftnode

import (
	"slices"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm/command"
)

// Others wait while the machine is busy with an entry, so an entry is as short as the disks allow.
func TestAnEntryHoldsWhatIsDoneWhileAnotherIsCommitted(t *testing.T) {
	const each = 2 * time.Microsecond // for a weight of 1
	for _, c := range []struct {
		name   string
		commit time.Duration
		want   int
	}{
		{"fast disks", 300 * time.Microsecond, int(leastApplyTime / each)},
		{"usual disks", 5 * time.Millisecond, int(5 * time.Millisecond / each)},
		{"slow disks", time.Second, maxEntryWeight},
	} {
		t.Run(c.name, func(t *testing.T) {
			var p pace
			p.applied(1000, 1000*each)
			p.committed(c.commit)
			if got := p.weight(); got != c.want {
				t.Errorf("an entry may weigh %d, not %d", got, c.want)
			}
		})
	}
}

// A busy node commits slowly for other reasons than its disks.
func TestACommitThatWaitedDoesNotMakeEntriesLong(t *testing.T) {
	var p pace
	p.applied(1000, 2*time.Millisecond)
	for range 20 {
		p.committed(50 * time.Millisecond)
		p.committed(time.Millisecond)
	}
	if got := p.weight(); got != 1000 {
		t.Errorf("an entry may weigh %d, not 1000", got)
	}
}

func TestEntriesAreLongerWhileOnlyPipelinesCome(t *testing.T) {
	batch := slices.Repeat([]command.Op{command.Numbered{Op: setAbsent("k")}}, 100)
	for name, single := range map[string][]command.Op{
		"a lone command": {setAbsent("lone")}, "a batch of the Go client": batch,
	} {
		r := newBackoffRig()
		short, long := r.pace.weight(), r.pace.weightFor(unhurriedApplyTime)
		if got := r.entryWeight(); got != long || long <= short {
			t.Fatalf("beside a pipeline alone an entry may weigh %d; %d is short", got, short)
		}
		r.arrive(2, single...)
		if r.time.advance(unhurriedAfter); r.entryWeight() != short {
			t.Errorf("after %s an entry may weigh %d, not %d", name, r.entryWeight(), short)
		}
		if r.time.advance(time.Millisecond); r.entryWeight() != long {
			t.Errorf("long after %s an entry may weigh %d, not %d", name, r.entryWeight(), long)
		}
	}
}
