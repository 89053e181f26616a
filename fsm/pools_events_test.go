package fsm

import (
	"fmt"
	"slices"
	"testing"

	"github.com/coordd/coordd/fsm/command"
)

func TestOperatorsActionsOnPoolsAreEvents(t *testing.T) {
	t.Parallel()
	l := raised(t)
	park := command.PoolPark{Pool: "p", Partition: 7, Reason: "bad record", Actor: "ann"}
	other := command.PoolPark{Pool: "p", Partition: 7, Reason: "slow tenant", Actor: "bob"}
	resume := command.PoolResumeBy{Pool: "p", Partition: 7, Actor: "eve"}
	pin := command.PoolPin{Pool: "p", Partition: 3, Worker: "w"}
	unpin := command.PoolPin{Pool: "p", Partition: 3}
	for _, step := range []struct {
		op   command.Op
		want string // the events that have a reason
	}{
		{command.PoolCreate{Pool: "p", Partitions: 8, Settings: command.PoolSettings{Drain: 100}},
			"pool_changed created 0 |||"},
		{command.PoolAlter{
			Pool: "p", Fields: command.PoolMoves, Settings: command.PoolSettings{Moves: 1},
		}, "pool_changed altered 0 |||"},
		{command.PoolAlterWithPolicy{
			Alter: command.PoolAlter{Pool: "p"}, Fields: command.PolicyWarmup,
			Policy: command.PoolPolicy{Warmup: minute},
		}, "pool_changed altered 0 |||"},
		{park, "pool_partition parked 7 |ann|bad record|"}, {park, ""},
		{other, "pool_partition parked 7 |bob|slow tenant|"},
		{resume, "pool_partition resumed 7 |eve|slow tenant|"}, {resume, ""},
		{pin, "pool_partition pinned 3 |||w"}, {pin, ""},
		{unpin, "pool_partition unpinned 3 |||"}, {unpin, ""},
	} {
		var got string
		for _, e := range l.seal(command.Command{Op: step.op}).Events {
			if e.Reason != "" && e.Name.Key == "p" {
				got += fmt.Sprintf("%s %s %d |%s|%s|%s",
					e.Type, e.Reason, e.Partition, e.Actor, e.Why, e.Holder)
			}
		}
		if got != step.want {
			t.Errorf("%+v has the events %q, want %q", step.op, got, step.want)
		}
	}
}

func TestParkingAgainReplacesReason(t *testing.T) {
	t.Parallel()
	f := newFleet(t, NewestVersion, 1, unit{})
	f.w.log.must(command.PoolPark{Pool: "p", Partition: 7, Reason: "first", Actor: "ann"})
	since := f.info("now_ms")
	f.run(second)
	f.w.log.must(command.PoolPark{Pool: "p", Partition: 7, Reason: "second", Actor: "bob"})
	want := fmt.Sprintf("[partition=7 reason=second actor=bob since_ms=%d]", since)
	if got := shown(command.Array(f.list("parked_partitions")...)); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestPoolShowsWorkersWithOneAddress(t *testing.T) {
	t.Parallel()
	f := newFleet(t, NewestVersion, 7, unit{})
	for i, address := range []string{"a", "a", "a", "b", "b", "", ""} {
		f.w.log.must(command.PoolJoin{Member: f.units[i].member, Weight: 1, Address: address})
	}
	check := func(field string, want ...int) {
		t.Helper()
		var got []int
		for i, worker := range f.list("workers") {
			if fieldOf(t, worker, field).Integer != 0 {
				got = append(got, i)
			}
		}
		if !slices.Equal(got, want) || field != "session_ended" &&
			f.info(field+"_workers") != int64(len(want)) {
			t.Errorf("%s is set for %v, want %v", field, got, want)
		}
	}
	check("same_address", 0, 1, 2, 3, 4)
	f.crash(f.units[3])
	f.run(6 * second)
	f.w.log.must(command.PoolLeave{Member: f.units[0].member},
		command.PoolCondition{Member: f.units[5].member, Basic: true},
		command.SessionKill{Session: f.units[6].member.Session, Reason: "test"})
	check("same_address", 1, 2)
	check("basic", 5)
	check("session_ended", 6)
}
