//go:build integration && linux

package conformance

import (
	"testing"
	"time"
)

// poolSubject is a pool of a real Locker or of a fake, with the controls that a fake has. It has
// two partitions, and its worker owns only those that the case assigns.
type poolSubject struct {
	pool
	// tap is nil for a fake.
	tap   *tap
	rival rivalWorker
}

// poolBehaviours are the cases that the real Locker and the fake must both pass.
var poolBehaviours = []struct {
	name string
	body func(*run, poolSubject)
}{
	{"run", functionRunsForEachToken},
	{"failure", failedFunctionIsRepeated},
	{"early-return", finishedFunctionIsNotRepeated},
	{"serve", moveWaitsForBlocks},
	{"loss", lossOfAPartitionIsRaised},
	{"close", closeWaitsForBlocks},
	{"arguments", poolArguments},
	{"leave", leaveKeepsTheLocker},
	{"leave-timeout", closeDoesNotWaitAfterALateLeave},
	{"started", startedFollowsTheMembership},
	{"state", loadThenWorkThenSave},
	{"slow-load", serveGivesUpOnASlowLoad},
	{"failed-load", failedLoadIsRepeated},
	{"never-loaded", noSaveWithoutALoad},
	{"failed-save", partitionMovesAfterAFailedSave},
	{"lost-state", noSaveAfterALoss},
	{"context", functionsHaveTheContextOfRun},
}

func TestPoolBehaviour(t *testing.T) {
	t.Parallel()
	for _, b := range poolBehaviours {
		t.Run(b.name, func(t *testing.T) { eachPoolSubject(t, b.body) })
	}
}

// eachPoolSubject runs a case on the real Locker and on the fake of each interface.
func eachPoolSubject(t *testing.T, body func(*run, poolSubject)) {
	eachAsPoolUser(t, func(r *run) {
		r.subcase("real", func(r *run) {
			p, tap := r.tappedPool(2)
			s := poolSubject{p, tap, r.rivalWorker(rivalID, rivalAddress)}
			p.move(0, rivalID)
			p.move(1, rivalID)
			defer p.call("close")
			body(r, s)
		})
		r.subcase("fake", func(r *run) {
			p := pool{r.lockerWith(fields{"fake": 1}), 2}
			defer p.call("close")
			body(r, poolSubject{pool: p})
		})
	})
}

// control calls a control of a fake, or else its equivalent for a cluster.
func (s poolSubject) control(control string, partition int, equivalent func()) {
	s.r.Helper()
	if s.tap != nil {
		equivalent()
		return
	}
	faked := s.op("fake", fields{"do": control, "partition": partition}).await("faked")
	s.expect(control, faked, ok)
}

func (s poolSubject) assign(partition int) {
	s.r.Helper()
	s.control("assign", partition, func() { s.move(partition, workerID, s.rival) })
}

func (s poolSubject) revoke(partition int) {
	s.r.Helper()
	s.control("revoke", partition, func() { s.r.pin(partition, rivalID) })
}

// lose ends the session of a real worker, which must have no other partition.
func (s poolSubject) lose(partition int) {
	s.r.Helper()
	s.control("lose_partition", partition, func() { s.tap.killWorker() })
}

// other is the owner of the partitions that the worker does not have.
func (s poolSubject) other() string {
	if s.tap == nil {
		return ""
	}
	return rivalID
}

func functionRunsForEachToken(r *run, s poolSubject) {
	m := s.run()
	s.assign(1)
	first := m.started()
	if first.number("partition") != 1 || first.Get("name") != r.name+"/1" {
		r.Fatalf("the function got %v", first.Values)
	}
	route := s.awaitRoute(1, workerID)
	if route.Get("token") != first.Get("token") || route.Get("address") != workerAddress ||
		route.number("partition") != 1 {
		r.Errorf("the route is %v, and the function has %v", route.Values, first.Values)
	}
	s.awaitRoute(0, s.other())

	s.revoke(1)
	m.stops(first, false)
	s.awaitRoute(1, s.other())
	s.assign(1)
	second := m.started()
	if second.number("token") <= first.number("token") {
		r.Errorf("token %s follows token %s", second.Get("token"), first.Get("token"))
	}
	s.close()
	m.stops(second, false)
	m.ends(ok)
}

func failedFunctionIsRepeated(r *run, s poolSubject) {
	m := s.run(fields{"fail_times": 4})
	s.assign(0)
	former := m.started()
	// Each pause is a random half to whole of 100 ms, which doubles.
	for least := 50 * time.Millisecond; least <= 400*time.Millisecond; least *= 2 {
		next := m.started()
		if next.Get("token") != former.Get("token") {
			r.Fatal("the partition has changed its token after a failure")
		}
		if d := next.at().Sub(former.at()); d < least-5*time.Millisecond {
			r.Errorf("the function was repeated after %v, want at least %v", d, least)
		}
		former = next
	}
	if s.tap != nil {
		if count := s.tap.awaitReport(time.Time{}, "FAILING", true).option("FAILING"); count != "1" {
			r.Errorf("the worker reported %s failing functions, want 1", count)
		}
	}
	s.revoke(0)
	m.stops(former, false)
}

func finishedFunctionIsNotRepeated(r *run, s poolSubject) {
	m := s.run(fields{"returns": 1})
	s.assign(0)
	started := m.started()
	time.Sleep(500 * time.Millisecond)
	h := s.serve(0).entered()
	if m.has("started") || h.token != started.number("token") {
		r.Error("the function was called again, or its partition was released")
	}
	h.leave(ok)
	s.revoke(0)
	s.awaitRoute(0, s.other())
}

func moveWaitsForBlocks(r *run, s poolSubject) {
	m := s.run(fields{"no_work": 1})
	refused := s.serve(0).fails(notOwner)
	if s.tap != nil && (refused.Get("worker") != rivalID || refused.Get("address") != rivalAddress) {
		r.Errorf("the refusal names %v", refused.Values)
	}
	s.assign(0)
	first, second := s.awaitServe(0, ok), s.serve(0).entered()
	s.serve(1).fails(notOwner)
	s.awaitRoute(0, workerID)

	s.revoke(0)
	s.awaitServe(0, notOwner)
	first.leave(workFailed, fields{"fail": 1})
	time.Sleep(500 * time.Millisecond)
	if route := s.owner(0); route.Get("worker") != workerID || route.number("token") != second.token {
		r.Fatalf("the partition was released during a block: its route is %v", route.Values)
	}
	second.leave(ok)
	s.awaitRoute(0, s.other())
	m.undisturbed()
}

func lossOfAPartitionIsRaised(r *run, s poolSubject) {
	m := s.run()
	s.assign(0)
	started := m.started()
	h, failing := s.serve(0).entered(), s.serve(0).entered()
	s.lose(0)
	m.stops(started, true)
	s.serve(0).fails(notOwner)
	h.leave(lost)
	if e := failing.leave(workFailed, fields{"fail": 1}); e.number("carries_loss") != 1 {
		r.Error("the error of the block does not carry the loss")
	}
	m.undisturbed()
}

func closeWaitsForBlocks(r *run, s poolSubject) {
	m := s.run()
	s.assign(0)
	started, h := m.started(), s.serve(0).entered()
	closing := s.call("close")
	m.stops(started, false)
	time.Sleep(3 * time.Second) // this is longer than close waits for the releases of locks
	m.undisturbed()
	closing.lacks("closed", "close has returned during a block")
	if s.tap != nil && text(s.ownerOf(0), "owner") != workerID {
		r.Error("the partition was released during a block")
	}
	h.leave(ok)
	m.ends(ok)
	closing.await("closed")
	if s.tap != nil {
		s.awaitOwner(0, rivalID)
		s.tap.awaitClosed()
	}
	s.run().ends(closed)
}

func startedFollowsTheMembership(r *run, s poolSubject) {
	s.expectNotStarted("before run")
	m := s.run(fields{"health": "fail", "no_work": 1})
	m.awaitChecks(s.locker, 2)
	s.expectNotStarted("before a successful check")
	if s.tap != nil {
		resume := s.tap.silence(poolSync)
		m.setHealth(s.locker, "ok")
		m.awaitChecks(s.locker, 2)
		s.expectNotStarted("before the cluster has answered")
		resume()
	}
	m.setHealth(s.locker, "ok")
	r.eventually("the worker has started", s.hasStarted)
	s.assign(0)
	h := s.awaitServe(0, ok)
	if s.tap != nil {
		s.lose(0)
		r.eventually("started is false after the loss", func() bool { return !s.hasStarted() })
		h.leave(lost)
		r.eventually("the worker has started again", s.hasStarted)
		s.assign(0)
		h = s.awaitServe(0, ok)
	}
	s.leave(fields{"timeout_ms": 0}).gives(false)
	s.expectNotStarted("during a leave")
	h.leave(ok)
	m.ends(ok)
	s.expectNotStarted("after run")
}

func (p pool) hasStarted() bool {
	p.r.Helper()
	return p.op("pool_started").await("readiness").number("started") == 1
}

func (p pool) expectNotStarted(when string) {
	p.r.Helper()
	if p.hasStarted() {
		p.r.Fatalf("started is true %s", when)
	}
}

func functionsHaveTheContextOfRun(r *run, s poolSubject) {
	s.cycle(r.name) // the Locker's connections and timers begin in another context
	m := s.run(stateful, fields{"health": "ok", "fail_times": 1})
	s.assign(0)
	events := []event{m.await("loaded"), m.started(), m.started()}
	h := s.serve(0).entered()
	s.revoke(0)
	events = append(events, m.await("stopped"))
	h.leave(ok) // the end of the block starts save
	events = append(events, m.await("saved"))
	m.awaitChecks(s.locker, 1)
	for _, e := range append(events, m.health(s.locker)) {
		if e.Get("context") != m.id {
			r.Errorf("%q has the context %q, want %q", e.Get("event"), e.Get("context"), m.id)
		}
	}
}

func TestFakeServesAfterAssign(t *testing.T) {
	each(t, func(r *run) {
		s := poolSubject{pool: pool{r.lockerWith(fields{"fake": 1}), 2}}
		defer s.call("close")
		s.assign(0)
		early := s.serve(0)
		time.Sleep(200 * time.Millisecond) // as if the thread of run were slow to begin
		s.run(fields{"no_work": 1})
		early.entered().leave(ok)
		for range 20 {
			s.assign(1)
			s.serve(1).entered().leave(ok)
			s.revoke(1)
		}
	})
}

func poolArguments(_ *run, s poolSubject) {
	partition := func(options fields) event {
		return s.op("pool_partition", fields{"key": "k"}, options).await("partition")
	}
	for _, bad := range []fields{{"partitions": 0}, {"partitions": 65537}, {"pool": ""}} {
		s.expect("a bad pool", partition(bad), badArgument)
	}
	s.expect("partition", partition(nil), ok)
	s.expect("another number of partitions", partition(fields{"partitions": 3}), badArgument)
	s.run(fields{"worker": ""}).ends(badArgument)
	s.run(fields{"ttl_ms": 499}).ends(badArgument)

	m := s.run()
	s.assign(0)
	m.started()
	if e := s.run(fields{"worker": "second"}).await("left"); e.kind() == ok {
		s.r.Error("a second run of the pool was accepted")
	}
	m.undisturbed()
}
