package inspection

import (
	"strconv"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

var (
	thisNode, otherNode = command.SessionID{Index: 1}, command.SessionID{Index: 2}
	alice, bob          = &Client{Name: "alice"}, &Client{Name: "bob"}
)

// written returns the event of a write by lane 1 of a node.
func written(node command.SessionID, key string, op command.Op) fsm.Event {
	cause := fsm.Cause{Op: op, Node: node, Lane: 1}
	return fsm.Event{Type: fsm.EventChanged, Name: command.Name{Key: key}, Cause: cause}
}

func created(node command.SessionID, key string, token command.Token) []fsm.Event {
	return []fsm.Event{
		written(node, key, command.Set{}),
		{Type: fsm.EventBegan, Name: command.Name{Key: key}, Token: token},
	}
}

func ended(key string) []fsm.Event {
	return []fsm.Event{{Type: fsm.EventEnded, Name: command.Name{Key: key}}}
}

func connected() *Origins {
	o := new(Origins)
	o.Connect(1, alice)
	return o
}

func (o *Origins) ofKey(key string, token command.Token) Origin {
	return o.find(&Subject{Key: []byte(key), Token: token}, 1000)
}

func TestOriginBelongsToOneTokenAndNode(t *testing.T) {
	o := connected()
	o.Apply(10, thisNode, created(thisNode, "mine", 5))
	o.Apply(10, thisNode, created(otherNode, "theirs", 6)) // lane numbers repeat between nodes
	if got := o.ofKey("mine", 5); got != (Origin{Client: alice, At: 10}) {
		t.Errorf("own key: %+v", got)
	}
	if got := o.ofKey("mine", 4); got.Client != nil {
		t.Errorf("an earlier owner is reported as %+v", got.Client)
	}
	if got := o.ofKey("theirs", 6); got.Client != nil {
		t.Errorf("another node's client is reported as %+v", got.Client)
	}
}

func TestWriteAppliedAfterDisconnectHasOrigin(t *testing.T) {
	o := connected()
	o.Disconnect(1)
	o.Apply(10, thisNode, created(thisNode, "job", 5))
	if got := o.ofKey("job", 5); got.Client != alice || o.Connections() != 0 {
		t.Errorf("origin %+v with %d connections", got, o.Connections())
	}
	for lane := uint64(2); lane < 3*maxClosedLanes; lane++ {
		o.Connect(lane, bob)
		o.Disconnect(lane)
	}
	if len(o.lanes) != maxClosedLanes {
		t.Errorf("%d closed lanes are kept", len(o.lanes))
	}
}

func TestRenewalIdentifiesOnlyUnknownHolder(t *testing.T) {
	o := connected()
	o.Apply(10, thisNode, created(otherNode, "theirs", 5))
	o.Apply(10, thisNode, created(thisNode, "mine", 6))
	o.Connect(1, bob)
	o.Apply(20, thisNode, []fsm.Event{
		written(thisNode, "theirs", command.ExpireKey{}),
		written(thisNode, "mine", command.ExpireKey{}),
	})
	if got := o.ofKey("theirs", 5); got != (Origin{Client: bob, At: 20, Renewed: true}) {
		t.Errorf("renewed key: %+v", got)
	}
	if got := o.ofKey("mine", 6); got.Client != alice || got.Renewed {
		t.Errorf("a renewal replaced the creator: %+v", got)
	}
	if got := o.find(&Subject{Key: []byte("theirs"), Token: 5}, 15); got.Client != nil {
		t.Errorf("a renewal after the read is reported: %+v", got)
	}
}

func TestRecordsAreBoundedAndRemoved(t *testing.T) {
	o := connected()
	for i := range 3 * command.MaxListed {
		event := written(thisNode, "0", command.HashIncrement{})
		event.Cause.Member = uint64(i + 1)
		o.Apply(10, thisNode, []fsm.Event{event})
	}
	for i := range MaxRecords + 10 {
		o.Apply(10, thisNode, created(thisNode, strconv.Itoa(i), 5))
	}
	if len(o.keys) != MaxRecords || o.members != command.MaxListed || o.ofKey("0", 5).Client == nil {
		t.Fatalf("%d keys, %d members, oldest %+v", len(o.keys), o.members, o.ofKey("0", 5))
	}
	for i := range MaxRecords + 10 {
		o.Apply(20, thisNode, ended(strconv.Itoa(i)))
	}
	if len(o.keys) != 0 || len(o.membersOf) != 0 || o.members != 0 {
		t.Errorf("%d keys and %d members are left", len(o.keys), o.members)
	}
	for i := range command.Instant(10 * minSweep) { // their events never arrive
		o.Claim(command.Position{Index: uint64(i + 1)}, alice, i, i+10)
	}
	if len(o.ids) > minSweep {
		t.Errorf("%d expired claims are kept", len(o.ids))
	}
}

func TestRecordingALockAllocatesNothing(t *testing.T) {
	o, acquire, release := connected(), created(thisNode, "job", 5), ended("job")
	if allocations := testing.AllocsPerRun(100, func() {
		o.Apply(10, thisNode, acquire)
		o.Apply(10, thisNode, release)
	}); allocations > 0 {
		t.Errorf("%v allocations", allocations)
	}
}

func BenchmarkLockCycle(b *testing.B) {
	o, acquire, release := connected(), created(thisNode, "job", 5), ended("job")
	for i := range 10_000 {
		o.Apply(10, thisNode, created(thisNode, strconv.Itoa(i), 4))
	}
	for b.Loop() {
		o.Apply(10, thisNode, acquire)
		o.Apply(10, thisNode, release)
	}
}

func TestMerge(t *testing.T) {
	key, session := Subject{Token: 5}, Subject{ID: thisNode}
	for name, test := range map[string]struct {
		subject Subject
		a, b    Finding
		want    Finding
	}{
		"creator before renewer": {
			key, Finding{Origin: Origin{bob, 30, true}, Since: 9},
			Finding{Origin: Origin{alice, 10, false}},
			Finding{Origin{alice, 10, false}, 10, "b"},
		},
		"latest renewal of a session": {
			session, Finding{Origin: Origin{bob, 30, false}}, Finding{Origin: Origin{alice, 10, false}},
			Finding{Origin{bob, 30, false}, 0, "a"},
		},
		"renewal of an earlier owner": {
			key, Finding{Origin: Origin{bob, 5, true}}, Finding{Since: 10}, Finding{Since: 10},
		},
	} {
		got := Merge([]Subject{test.subject}, []Report{
			{NodeID: "a", Findings: []Finding{test.a}}, {Missing: true},
			{NodeID: "b", Findings: []Finding{test.b}},
		})
		if got[0] != test.want {
			t.Errorf("%s: got %+v, want %+v", name, got[0], test.want)
		}
	}
}

func TestHotNameIsCountedAmongManyRareOnes(t *testing.T) {
	var c Conflicts
	now := time.Unix(6000, 0)
	for i := range 20 * maxConflictNames {
		c.Add(strconv.Itoa(i), now)
		if i >= 10*maxConflictNames && i%16 == 0 {
			c.Add("hot", now)
		}
	}
	recent := c.recent(now.Add(4 * time.Minute))
	if len(recent) > maxConflictNames || string(recent[0].Name) != "hot" || recent[0].Count < 600 {
		t.Errorf("%d names; the first is %s with %d", len(recent), recent[0].Name, recent[0].Count)
	}
	if old := c.recent(now.Add(ConflictMinutes * time.Minute)); len(old) != 0 {
		t.Errorf("%d names are still counted after the window", len(old))
	}
}

func TestSeriesSumsSamplesAndLeavesGaps(t *testing.T) {
	var h History
	start := time.Unix(6000, 0)
	for i := range int64(25) { // two minutes; the timer fires a little late
		at := start.Add(time.Duration(i)*SampleInterval + time.Millisecond)
		h.Add(at, Counts{Grants: 1000 + 10*i}, i)
	}
	points := h.series(start.Add(3*time.Minute), time.Minute)
	for i, want := range []Point{
		{}, {time.Minute, 12, Counts{Grants: 120}}, {time.Minute, 24, Counts{Grants: 120}}, {},
	} {
		if got := points[Points-4+i]; got != want {
			t.Errorf("minute %d: got %+v, want %+v", i, got, want)
		}
	}
}

func TestQuantile(t *testing.T) {
	h := Histogram{3: 98, 6: 2} // 0.4 to 0.8 ms, and 3.2 to 6.4 ms
	if got := h.Quantile(0.49); got != 600*time.Microsecond {
		t.Errorf("p49 is %v", got)
	}
	if got := h.Quantile(0.99); got != 4800*time.Microsecond {
		t.Errorf("p99 is %v", got)
	}
	if empty, slow := new(Histogram), (&Histogram{15: 1}); empty.Quantile(0.99) != 0 ||
		slow.Quantile(0.99) != firstBucket<<14 {
		t.Errorf("empty: %v; beyond the last bound: %v", empty.Quantile(0.99), slow.Quantile(0.99))
	}
}
