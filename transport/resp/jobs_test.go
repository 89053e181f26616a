package resp

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/access"
	"github.com/coordd/coordd/transport/resp/wire"
)

// atServedVersions runs a test before and after the finalization.
func atServedVersions(t *testing.T, change func(*setup), test func(*testing.T, *door)) {
	t.Parallel()
	for _, version := range []uint32{command.VersionJobs, fsm.NewestVersion} {
		t.Run(fmt.Sprint(version), func(t *testing.T) { test(t, openAtVersion(t, version, change)) })
	}
}

// jobCall is one call of a job, with a session of its own.
type jobCall struct {
	*guest
	name, run, session string
}

func (g *guest) callJob(name, run string) jobCall {
	g.t.Helper()
	return jobCall{g, name, run, "SESSION " + g.session("PX 60000")}
}

func (c jobCall) acquire(options string) string {
	return fmt.Sprintf("LOCK.ACQUIRE %s %s %s REQUEST 1 %s", c.name, c.run, c.session, options)
}

func (c jobCall) done(grant wire.Value) string {
	c.t.Helper()
	line := fmt.Sprintf("JOB.DONE %s %d %s %s CLOSE",
		c.name, field(c.t, grant, "token"), c.run, c.session)
	if began := field(c.t, grant, "began_ms"); began != 0 {
		line += fmt.Sprint(" BEGAN ", began)
	}
	return line
}

func (c jobCall) succeed() {
	c.t.Helper()
	c.want(c.done(c.grant(c.acquire(""))), "+OK")
}

func (g *guest) lockState(name string) string {
	g.t.Helper()
	return textField(g.t, g.do("LOCK.INFO "+name+" BRIEF"), "state")
}

// markWithLock takes the steps by which a client of release 0.14 marks a tick.
func (g *guest) markWithLock(mark string) {
	g.t.Helper()
	grant := g.grant("LOCK.ACQUIRE " + mark + " PX 1000 ATLEAST 60000")
	g.want(fmt.Sprint("LOCK.RELEASE ", mark, " ", field(g.t, grant, "token")), "+OK")
}

func TestTickRunsOnce(t *testing.T) {
	atServedVersions(t, nil, func(t *testing.T, d *door) {
		g := d.dial()
		first := g.callJob("job", "TICK 1")
		grant := g.grant(first.acquire(""))
		g.wantPrefix(g.callJob("job", "TICK 1").acquire(""), "-HELD ")
		for range 2 {
			g.want(first.done(grant), "+OK")
		}
		eventually(t, "the session is closed", func() bool {
			return g.do("SESSION.INFO "+strings.Fields(first.session)[1]).Err() != nil
		})
		g.grant(g.callJob("job", "TICK 2").acquire(""))
		for _, options := range []string{"", "WAIT 9000", "WAIT 9000 ASYNC"} {
			g.wantPrefix(g.callJob("job", "TICK 1").acquire(options), "-DONE ")
		}
	})
}

func TestFailedRunIsNotMarked(t *testing.T) {
	atServedVersions(t, nil, func(_ *testing.T, d *door) {
		g := d.dial()
		failed := g.callJob("job", "TICK 1")
		g.grant(failed.acquire(""))
		g.want("SESSION.CLOSE "+strings.TrimPrefix(failed.session, "SESSION "), "+OK")
		g.callJob("job", "TICK 1").succeed()
	})
}

func TestMarkIsAcceptedAfterLoss(t *testing.T) {
	atServedVersions(t, nil, func(t *testing.T, d *door) {
		g := d.dial()
		lost := g.callJob("job", "TICK 1")
		grant := g.grant(lost.acquire(""))
		d.node.Advance(time.Minute)
		g.grant(g.callJob("job", "TICK 2").acquire(""))
		g.want(lost.done(grant), "+OK")
		g.wantPrefix(g.callJob("job", "TICK 1").acquire(""), "-DONE ")
		if state := g.lockState("job"); state != "held" {
			t.Errorf("the lock of the next run is %s", state)
		}
	})
}

func TestEarlyMarkNeedsVersion17AndNeverReleases(t *testing.T) {
	atServedVersions(t, nil, func(t *testing.T, d *door) {
		g := d.dial()
		call := g.callJob("job", "TICK 1")
		done := call.done(g.grant(call.acquire("")))
		early, before := strings.Replace(done, "CLOSE", "HOLD", 1), d.node.Entries()
		g.wantPrefix(done+" HOLD", "-ERR ")
		if d.node.Status().MachineVersion < command.VersionFailures {
			g.wantPrefix(early, "-ERR JOB.DONE with HOLD needs machine version 17")
			if added := d.node.Entries() - before; added != 0 {
				t.Errorf("%d entries were added", added)
			}
			g.wantPrefix(g.callJob("job", "TICK 1").acquire(""), "-HELD ")
		} else {
			g.want(early, "+OK")
			g.wantPrefix(g.callJob("job", "TICK 1").acquire(""), "-DONE ")
		}
		g.wantPrefix(g.callJob("job", "TICK 2").acquire(""), "-HELD ")
		g.want(done, "+OK")
		g.wantPrefix(g.callJob("job", "TICK 1").acquire(""), "-DONE ")
		g.callJob("job", "TICK 2").succeed()
	})
}

func TestMarkLasts26HoursByDefault(t *testing.T) {
	atServedVersions(t, nil, func(_ *testing.T, d *door) {
		g, keep := d.dial(), 26*time.Hour
		g.callJob("job", "TICK 1").succeed()
		d.node.Advance(keep - time.Millisecond)
		g.wantPrefix(g.callJob("job", "TICK 1").acquire(""), "-DONE ")
		d.node.Advance(time.Millisecond)
		g.callJob("job", "TICK 1").succeed()
	})
}

func TestOldAndNewClientsShareMarks(t *testing.T) {
	atServedVersions(t, nil, func(_ *testing.T, d *door) {
		g := d.dial()
		g.markWithLock("job#once:old")
		g.wantPrefix(g.callJob("job", "TICK old").acquire(""), "-DONE ")
		g.callJob("job", "TICK new").succeed()
		for _, tick := range []string{"old", "new"} {
			force := "LOCK.FORCE job#once:" + tick + " REASON again"
			g.wantPrefix(force, "-NOTHELD ")
			fingerprint := textField(g.t, g.do("LOCK.INSPECT job#once:"+tick), "fingerprint")
			g.wantShown(force+" NOW FINGERPRINT "+fingerprint, `"ended" :1`, "-")
			g.callJob("job", "TICK "+tick).succeed()
			g.wantPrefix(force+" NOW FINGERPRINT "+fingerprint, "-CONFLICT ")
		}
	})
}

func TestBlockingWaitSeesMarkOfOldClient(t *testing.T) {
	atServedVersions(t, nil, func(t *testing.T, d *door) {
		g := d.dial()
		old := g.grant("LOCK.ACQUIRE job PX 60000")
		waiter, _ := d.block(g.callJob("job", "TICK 1").acquire("WAIT 9000"))
		g.markWithLock("job#once:1")
		g.want(fmt.Sprint("LOCK.RELEASE job ", field(t, old, "token")), "+OK")
		if got := show(waiter.next()); !strings.HasPrefix(got, "-DONE ") {
			t.Errorf("the waiter got %s", got)
		}
	})
}

func TestWaiterTakesOverFailedRun(t *testing.T) {
	atServedVersions(t, nil, func(_ *testing.T, d *door) {
		g := d.dial()
		failed, next := g.callJob("job", "TICK 1"), g.callJob("job", "TICK 1")
		g.grant(failed.acquire(""))
		waiter, _ := d.block(next.acquire("WAIT 9000"))
		g.want("SESSION.CLOSE "+strings.TrimPrefix(failed.session, "SESSION "), "+OK")
		g.want(next.done(waiter.next()), "+OK")
	})
}

func TestMarkEndsWaits(t *testing.T) {
	t.Parallel()
	d := openDoor(t, nil)
	g, pushed := d.dial(), d.dial().hello3()
	first, second := g.callJob("job", "PERIOD 60000"), pushed.callJob("job", "PERIOD 60000")
	grant := g.grant(first.acquire(""))
	waiter := textField(t, pushed.do(second.acquire("WAIT 9000 ASYNC")), "waiter")
	g.want(first.done(grant), "+OK")
	if got := show(pushed.next()); !strings.Contains(got, `"refused"`) ||
		!strings.Contains(got, `"DONE `) {
		t.Errorf("the push is %s", got)
	}
	for _, options := range []string{"", "ASYNC", "TIMEOUT 9000"} {
		g.wantPrefix("LOCK.AWAIT job "+waiter+" "+options, "-DONE ")
	}
	g.wantPrefix(second.acquire("WAIT 9000 ASYNC AGE 7"), "-DONE ")
}

func TestShortGrantOfJobHasBegan(t *testing.T) {
	atServedVersions(t, nil, func(_ *testing.T, d *door) {
		g := d.dial().hello3()
		g.want("CLIENT CAPA CONCURRENT SHORT-GRANTS", "+OK")
		g.callJob("job", "TICK 1").succeed()
	})
}

func TestBadJobRequestsChangeNothing(t *testing.T) {
	atServedVersions(t, nil, func(t *testing.T, d *door) {
		g := d.dial()
		session := "SESSION " + g.session("PX 60000")
		before := d.node.Entries()
		for _, run := range []string{
			`TICK ""`, "TICK a#once:b", "TICK 1 PERIOD 1000", "KEEP 1000", "AGE 1", "TICK 1 AGE 1",
			"TICK 1 BEGAN 1", "TICK 1 KEEP 499", "TICK 1 KEEP 34560000001", "PERIOD 999",
			"PERIOD 34560000001", "PERIOD 1000 AGE -1", "TICK 1 SHARED", "TICK 1 ATLEAST 1",
			"TICK 1 OWNER o REQUEST 1 REENTRANT", "TICK 1 TICK 2",
		} {
			g.wantPrefix("LOCK.ACQUIRE job "+session+" "+run, "-ERR ")
			g.wantPrefix("JOB.DONE job 1 "+session+" "+run, "-ERR ")
		}
		for _, line := range []string{
			"JOB.DONE job 1-0 TICK 1", "JOB.DONE job 1 PERIOD 1000", "JOB.DONE job 1 TICK 1 CLOSE",
			"LOCK.MACQUIRE 1 job PX 1000 TICK 1", `JOB.FORGET "" REASON r`, "JOB.FORGET * CURSOR c",
		} {
			g.wantPrefix(line, "-ERR ")
		}
		longest := strings.Repeat("t", command.MaxNameBytes-len("job#once:"))
		g.wantPrefix("LOCK.ACQUIRE job "+session+" TICK t"+longest, "-LIMIT ")
		if added := d.node.Entries() - before; added != 0 {
			t.Errorf("%d entries were added", added)
		}
		g.callJob("job", "TICK "+longest+" KEEP 500").succeed()
	})
}

func TestJobsNeedOnlyPermissionsOfOnce(t *testing.T) {
	once := []string{"session.open", "lock.acquire", "lock.info"}
	users := func(config *setup) {
		config.Users = []access.User{
			{Name: "app", Passwords: []string{"x"}, Commands: once, Names: []string{"a:"}},
			{Name: "reader", Passwords: []string{"x"}, Commands: []string{"lock.info"}},
		}
	}
	atServedVersions(t, users, func(_ *testing.T, d *door) {
		app, reader := d.dial(), d.dial()
		app.want("AUTH app x", "+OK")
		reader.want("AUTH reader x", "+OK")
		app.callJob("a:job", "TICK 1").succeed()
		app.wantPrefix(app.callJob("b:job", "TICK 1").acquire(""), "-NOPERM ")
		app.wantPrefix("JOB.DONE b:job 1 TICK 1", "-NOPERM ")
		app.wantPrefix("JOB.FORGET a:* REASON r", "-NOPERM ")
		reader.wantPrefix("JOB.DONE a:job 1 TICK 2", "-NOPERM ")
		reader.wantPrefix("JOB.LIST", "-NOPERM ")
	})
}

func TestQuotaRefusesNeitherMarkNorDone(t *testing.T) {
	atServedVersions(t, withQuota(access.Quota{Locks: 1, Sessions: 3}), func(_ *testing.T, d *door) {
		g := d.dial()
		g.want("AUTH few x", "+OK")
		first, second, late := g.callJob("a", "TICK 1"), g.callJob("b", "TICK 1"),
			g.callJob("a", "TICK 1")
		grant := g.grant(first.acquire(""))
		g.wantPrefix(second.acquire(""), "-QUOTA ")
		g.want(first.done(grant), "+OK")
		g.grant(second.acquire(""))
		g.wantPrefix(late.acquire(""), "-DONE ")
	})
}

func TestMarksLeaveHalfOfMaxStateBytes(t *testing.T) {
	t.Parallel()
	const limit = 20_000
	d := openDoor(t, func(config *setup) { config.MaxStateBytes = limit })
	g := d.dial()
	running := g.callJob("running", "TICK 1")
	grant := g.grant(running.acquire(""))
	for tick := 0; ; tick++ {
		call := g.callJob("job", fmt.Sprint("TICK ", tick))
		reply := g.do(call.acquire(""))
		if reply.Err() != nil {
			g.wantPrefix(call.acquire(""), "-OOM there is no room to mark")
			break
		}
		g.want(call.done(reply), "+OK")
	}
	if used := d.node.Machine().JobUsage().SnapshotBytes; used > limit/2 || used < limit/2-200 {
		t.Errorf("the marks have %d of %d bytes", used, limit)
	}
	g.grant("LOCK.ACQUIRE other PX 1000")
	g.want("SET large "+strings.Repeat("v", limit), "+OK")
	g.wantPrefix("LOCK.ACQUIRE another PX 1000", "-OOM ")
	g.wantPrefix("LOCK.ACQUIRE job TICK 0 PX 1000", "-DONE ")
	g.want(running.done(grant), "+OK")
	g.wantPrefix("LOCK.ACQUIRE running TICK 1 PX 1000", "-DONE ")
}

func TestOperatorsListAndForgetJobs(t *testing.T) {
	t.Parallel()
	_, login := openWithTenants(t)
	ops := login("ops")
	for _, name := range []string{"a:1", "a:2", "b:1", "b:2"} {
		ops.callJob(name, "TICK t").succeed()
	}
	ops.wantShown("LOCK.LIST", "locks", "#once:")
	ops.wantShown("JOB.LIST MATCH b:1", `"name" "b:1" "tick" "t" "period_ms" :0`, "a:")
	a, listed := login("a"), ""
	for cursor := `""`; cursor != ""; {
		page := a.do("JOB.LIST COUNT 1 CURSOR " + cursor)
		cursor, listed = textField(t, page, "cursor"), listed+show(page)
	}
	if strings.Count(listed, `"name" "a:`) != 2 || strings.Contains(listed, "b:") {
		t.Errorf("a tenant's pages are %s", listed)
	}
	cursor := textField(t, ops.do("JOB.FORGET a:* REASON again"), "cursor")
	ops.wantShown("JOB.FORGET a:* REASON again CURSOR "+cursor, `"cursor" "" "removed" :2`, "-")
	ops.wantShown("JOB.LIST MATCH a:*", `"marks" :0`, `"marks" :1`)
	a.callJob("a:1", "TICK t").succeed()
}

func TestUsersSeeAndRemoveOnlyTheirFailingJobs(t *testing.T) {
	t.Parallel()
	_, login := openWithTenants(t)
	ops, a := login("ops"), login("a")
	ops.callJob("a:good", "TICK t").succeed()
	for _, name := range []string{"a:bad", "b:bad"} {
		failed := ops.callJob(name, "TICK t")
		ops.grant(failed.acquire(""))
		ops.want("SESSION.CLOSE "+strings.TrimPrefix(failed.session, "SESSION "), "+OK")
	}
	ops.wantShown("JOB.LIST FAILING", "b:bad", "a:good")
	a.wantShown("JOB.LIST FAILING", "a:bad", "b:")
	a.wantShown("JOB.LIST MATCH b:bad", "jobs", "b:")
	a.wantShown("LOCK.HISTORY a:bad", `"outcome" "failed" "tick" "t"`, "succeeded")
	a.wantPrefix("JOB.FORGET b:bad REASON r STATUS", "-NOPERM ")
	const remove = "JOB.FORGET a:* REASON retired STATUS"
	ops.wantShown(remove+" CURSOR "+textField(t, ops.do(remove), "cursor"), `"removed" :2`, "-")
	ops.wantShown("JOB.LIST FAILING", "b:bad", "a:")
	a.wantPrefix(a.callJob("a:good", "TICK t").acquire(""), "-DONE ")
}

// The runs of one connection share their commits, as plain acquires and closes do.
func TestRunsShareLogEntries(t *testing.T) {
	for _, version := range []uint32{command.VersionJobs, fsm.NewestVersion} {
		withDelayCluster(t, 1, version, func(c delayCluster) {
			const runs = 100
			g := c.connect(0)
			var calls []jobCall
			var acquires, marks string
			for i := range runs {
				calls = append(calls, g.callJob(fmt.Sprint("job", i), "TICK 1"))
				acquires += request(calls[i].acquire(""))
			}
			before := c.Node(0).Status().AppliedIndex
			send := func(requests string) {
				if _, err := g.conn.Write([]byte(requests)); err != nil {
					t.Error(err)
				}
			}
			go send(acquires)
			for _, call := range calls {
				marks += request(call.done(g.next()))
			}
			go send(marks)
			for range runs {
				g.wantNext("+OK")
			}
			if entries := c.Node(0).Status().AppliedIndex - before; entries > runs/4 {
				t.Errorf("version %d: %d runs took %d entries", version, runs, entries)
			}
		})
	}
}
