package resp

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/access"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/resp/wire"
	"github.com/coordd/coordd/transport/transporttest"
)

// atBothVersions runs a test before and after the finalization, on simulated time.
func atBothVersions(t *testing.T, test func(t *testing.T, d *door)) {
	t.Helper()
	for _, version := range []uint32{16, fsm.NewestVersion} {
		t.Run(fmt.Sprint("version ", version), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				test(t, openInProcess(t, transporttest.NewFrozenNodeAt(version), nil))
			})
		})
	}
}

// syncingWorker is a member of the pool "p" with a connection of its own.
type syncingWorker struct {
	*guest
	id, member string
	reports    int
	last       wire.Value // the reply to its last POOL.SYNC
}

func joinAndSync(d *door, id, report string) *syncingWorker {
	d.t.Helper()
	w := &syncingWorker{guest: d.dial().hello3(), id: id}
	w.member = "p " + id + " SESSION " + w.session("PX 600000")
	w.do("POOL.JOIN " + w.member + " STARTING")
	w.sync(report)
	synctest.Wait()
	return w
}

// sync sends a new report, or none if the text is empty.
func (w *syncingWorker) sync(report string) wire.Value {
	w.t.Helper()
	if report != "" {
		w.reports++
		report = fmt.Sprintf(" REPORT %d %s", w.reports, report)
	}
	w.send(request("POOL.SYNC " + w.member + report))
	for w.last = w.next(); w.last.Type == wire.Push; {
		w.last = w.next()
	}
	return w.last
}

// pushed reports whether the worker's push arrives within a second.
func (w *syncingWorker) pushed() bool {
	w.t.Helper()
	_ = w.conn.SetReadDeadline(time.Now().Add(time.Second))
	push, err := w.replies.Read()
	if err == nil && (push.Type != wire.Push || len(push.Elements) != 3 ||
		string(push.Elements[0].Text) != "sync" || string(push.Elements[2].Text) != w.id) {
		w.t.Fatalf("%s received %s", w.id, show(push))
	}
	return err == nil
}

// progress returns the options that release what drains, and report what is prepared.
func (w *syncingWorker) progress() string {
	tokens := map[int64]int64{}
	for owned := valueField(w.t, w.last, "owned").Elements; len(owned) > 0; owned = owned[2:] {
		tokens[owned[0].Integer] = owned[1].Integer
	}
	var options strings.Builder
	draining := valueField(w.t, w.last, "draining").Elements
	fmt.Fprint(&options, " RELEASED ", len(draining))
	for _, partition := range draining {
		fmt.Fprint(&options, " ", partition.Integer, " ", tokens[partition.Integer])
	}
	if strings.Contains(show(w.last), "preparing") {
		preparing := valueField(w.t, w.last, "preparing").Elements
		fmt.Fprint(&options, " READY ", len(preparing)/5)
		for ; len(preparing) > 0; preparing = preparing[5:] {
			fmt.Fprint(&options, " ", preparing[0].Integer, " ", preparing[1].Integer)
		}
	}
	return options.String()
}

func TestLeavingWorkerLearnsTheWarmUp(t *testing.T) {
	t.Parallel()
	for options, want := range map[string]int64{"": 0, "BALANCE load": 0, "WARMUP 5000": 5000} {
		synctest.Test(t, func(t *testing.T) {
			d := openInProcess(t, transporttest.NewFrozenNode(), nil)
			d.dial().do("POOL.CREATE p PARTITIONS 8 DEBOUNCE 0 " + options)
			reply := joinAndSync(d, "a", "STARTED").sync("STARTED LEAVING")
			if got := field(t, reply, "warmup_ms"); got != want {
				t.Errorf("%q: got %s, want a warm-up of %d ms", options, show(reply), want)
			}
		})
	}
}

func TestPoolSyncHandsOverAndLeaves(t *testing.T) {
	t.Parallel()
	atBothVersions(t, func(t *testing.T, d *door) {
		d.dial().do("POOL.CREATE p PARTITIONS 8 DEBOUNCE 0")
		a := joinAndSync(d, "a", "STARTED")
		b := joinAndSync(d, "b", "")
		if status := textField(t, b.last, "status"); status != "starting" || a.pushed() {
			t.Fatalf("b is %s, or its join has concerned a", status)
		}
		if status := textField(t, b.sync("STARTED"), "status"); status != "active" || !a.pushed() {
			t.Fatalf("b is %s, or a has not heard of its drains", status)
		}
		a.sync("")
		handOver := "POOL.SYNC " + a.member + " REPORT 2 STARTED" + a.progress()
		if _, owned := pairsOf(t, a.sync("STARTED"+a.progress())); owned != 4 || !b.pushed() {
			t.Fatalf("a owns %d partitions, or b has not heard of the others", owned)
		}
		b.sync("STARTED LEAVING")
		for textField(t, b.last, "state") == "leaving" {
			b.sync("STARTED LEAVING" + b.progress())
		}
		if _, owned := pairsOf(t, b.last); owned != 0 || textField(t, b.last, "state") != "left" {
			t.Errorf("after its last release, b got %s", show(b.last))
		}
		b.wantPrefix("POOL.SYNC "+b.member, "-NOWORKER ")
		if _, owned := pairsOf(t, d.dial().do(handOver)); owned != 8 {
			t.Errorf("after a late copy of its report, a owns %d partitions", owned)
		}
	})
}

func TestPoolSyncTakesEveryPartitionInOneReport(t *testing.T) {
	t.Parallel()
	atBothVersions(t, func(t *testing.T, d *door) {
		d.dial().do("POOL.CREATE p PARTITIONS 65536 DEBOUNCE 0")
		w := joinAndSync(d, "a", "STARTED")
		pairs, owned := pairsOf(t, w.sync(""))
		reply := w.sync(fmt.Sprint("STARTED LEAVING RELEASED ", owned, pairs))
		if owned != 65536 || reply.Type == wire.Error || textField(t, reply, "state") != "left" {
			t.Errorf("after releasing %d partitions: %.200s", owned, show(reply))
		}
	})
}

// In random rebalances with warm-ups, each change of an assignment is pushed, and few others are.
func TestPoolSyncPushesToTheWorkersConcerned(t *testing.T) {
	t.Parallel()
	atBothVersions(t, func(t *testing.T, d *door) {
		operator, random := d.dial(), rand.New(rand.NewPCG(1, 2))
		operator.do("POOL.CREATE p PARTITIONS 48 DEBOUNCE 0 WARMUP 5000")
		summary := func(assignment wire.Value) string {
			if assignment.Type == wire.Error {
				return "gone"
			}
			preparing := valueField(t, assignment, "preparing")
			for i := 4; i < len(preparing.Elements); i += 5 {
				preparing.Elements[i].Integer = 0 // the end of a wait asks nothing of the worker
			}
			return fmt.Sprint(textField(t, assignment, "state"), field(t, assignment, "report_ms"),
				show(valueField(t, assignment, "owned")), show(valueField(t, assignment, "draining")),
				show(preparing))
		}
		var workers []*syncingWorker
		needed, needless := 0, 0
		for step := range 200 {
			switch choice := random.IntN(20); {
			case len(workers) < 12:
				workers = append(workers, joinAndSync(d, fmt.Sprint("w", step), "STARTED"))
			case choice == 0:
				operator.do("POOL.EVICT p " + workers[random.IntN(12)].id + " REASON test")
			case choice == 1:
				operator.do("POOL.EVICT p " + workers[random.IntN(12)].id + " REASON test NOW")
			case choice == 2:
				operator.do(fmt.Sprint("POOL.ALTER p REPORT ", 1000+step))
			case choice == 3:
				d.node.Advance(6 * time.Second)
			default:
				w := workers[random.IntN(12)]
				w.sync("STARTED" + w.progress())
			}
			var remaining []*syncingWorker
			for _, w := range workers {
				if w.last.Type == wire.Error || textField(t, w.last, "state") == "left" {
					continue
				}
				changed := summary(operator.do("POOL.ASSIGNMENT "+w.member)) != summary(w.last)
				switch pushed := w.pushed(); {
				case changed && !pushed:
					t.Fatalf("step %d: %s got no push after %s", step, w.id, show(w.last))
				case changed:
					needed++
					w.sync("")
				case pushed:
					needless++
					w.sync("")
				}
				if w.last.Type != wire.Error {
					remaining = append(remaining, w)
				}
			}
			workers = remaining
		}
		if needed < 100 || needless > needed/4 {
			t.Errorf("%d pushes were needed, and %d were not", needed, needless)
		}
	})
}

func TestPoolSyncStoresConditionOnceFinalized(t *testing.T) {
	t.Parallel()
	atBothVersions(t, func(t *testing.T, d *door) {
		operator := d.dial()
		operator.do("POOL.CREATE p PARTITIONS 8 DEBOUNCE 0")
		w := joinAndSync(d, "a", "STARTED")
		w.sync("STARTED UNHEALTHY database FAILING 2")
		got := operator.do("POOL.SYNC " + w.member + " BASIC")
		summary := fmt.Sprint(textField(t, got, "status"), " ", field(t, got, "report"))
		late := operator.do("POOL.SYNC " + w.member + " REPORT 1 STARTED LEAVING")
		if summary != "unhealthy 2" || field(t, got, "basic") != 1 || show(late) != show(got) ||
			field(t, operator.do("POOL.INFO p"), "failing_functions") != 2 {
			t.Errorf("got %s, and after a late report %s", show(got), show(late))
		}
	})
}

func TestParkingIsPushedToOwnerAndRouters(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := openInProcess(t, transporttest.NewFrozenNode(), nil)
		operator, router := d.dial(), d.dial().hello3()
		operator.do("POOL.CREATE p PARTITIONS 1 DEBOUNCE 0")
		w := joinAndSync(d, "a", "STARTED")
		router.do("POOL.WATCH p")
		operator.want("POOL.PARK p 0 REASON test", "+OK")
		if table := router.next().Elements[2]; show(valueField(t, table, "parked")) != "[:0]" {
			t.Errorf("the router got %s", show(table))
		}
		if !w.pushed() {
			t.Fatal("the owner got no push")
		}
		w.sync("")
		w.sync("STARTED" + w.progress())
		owner := operator.do("POOL.OWNER p key")
		if field(t, owner, "parked") != 1 || textField(t, owner, "owner") != "" {
			t.Errorf("the key has %s", show(owner))
		}
		operator.want("POOL.RESUME p 0", "+OK")
		pairs, _ := pairsOf(t, w.sync(""))
		check := operator.do("FENCE.CHECK p/" + strings.TrimSpace(pairs))
		if textField(t, check.Elements[0], "state") != "current" {
			t.Errorf("the check of %q got %s", pairs, show(check))
		}
	})
}

func TestPoolSyncNeedsOnlyTheOlderPermissions(t *testing.T) {
	t.Parallel()
	d := openDoor(t, func(config *setup) {
		config.Users = []access.User{
			{Name: "worker", Passwords: []string{"x"}, Names: []string{"p"},
				Commands: []string{"pool.join", "pool.assignment", "pool.ack"}},
			{Name: "router", Passwords: []string{"x"}, Commands: []string{"pool.assignment"}},
		}
	})
	worker, router := d.dial(), d.dial()
	worker.want("AUTH worker x", "+OK")
	router.want("AUTH router x", "+OK")
	worker.wantPrefix("POOL.SYNC p w SESSION 1-0 s", "-NOSESSION ")
	worker.wantPrefix("POOL.SYNC q w SESSION 1-0 s", noKey+`: "q" is outside`)
	router.wantPrefix("POOL.SYNC p w SESSION 1-0 s", "-NOPERM ")
}

func TestRequestQuotaRefusesNoReport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, few, _ := openQuota(t, access.Quota{Requests: 1})
		few.send(strings.Repeat(request("POOL.SYNC p w SESSION 1-0 s BASIC"), 5))
		for range 4 {
			few.next()
		}
		if last := show(few.next()); !strings.HasPrefix(last, "-QUOTA ") {
			t.Errorf("the fifth read got %s", last)
		}
		few.wantPrefix("POOL.SYNC p w SESSION 1-0 s REPORT 1", "-NOSESSION ")
	})
}

func TestWrongPoolSyncs(t *testing.T) {
	t.Parallel()
	client := openDoor(t, nil).dial()
	sync := "POOL.SYNC p w SESSION " + client.session("")
	for options, refusal := range map[string]string{
		"":                             "-NOPOOL ",
		" REPORT 1 STARTED":            "-NOPOOL ",
		" STARTED":                     "-ERR POOL.SYNC does not know",
		" REPORT 0":                    `-ERR POOL.SYNC: "report" takes a number`,
		` REPORT 1 UNHEALTHY ""`:       "-ERR POOL.SYNC: UNHEALTHY needs a reason",
		" REPORT 1 RELEASED 2 1 7":     `-ERR POOL.SYNC: "released" is followed by fewer`,
		" REPORT 1 RELEASED 65537 1 7": `-ERR POOL.SYNC: "released" takes a number`,
		" REPORT 1 READY 1 1 0":        `-ERR "0" is not a fencing token`,
		" REPORT 1 LOAD 1 1 -1":        `-ERR "-1" is not a load`,

		" REPORT 1 UNHEALTHY " + strings.Repeat("x", 256): "-NOPOOL ",
		" REPORT 1 UNHEALTHY " + strings.Repeat("x", 257): "-LIMIT ",
	} {
		client.wantPrefix(sync+options, refusal)
	}
}

func TestPoolSyncsOfOneConnectionOverlap(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		capability       string
		workers, overlap int
		outcome          error
	}{
		{"NONE", 3, 1, nil},
		{"CONCURRENT", 3, 3, nil},
		{"CONCURRENT", maxConcurrentBatches + 1, maxConcurrentBatches, nil},
		{"CONCURRENT", 3, 3, transport.Errorf(command.CodeUnknownOutcome, "the leader was lost")},
	} {
		synctest.Test(t, func(t *testing.T) {
			node, proceed := transporttest.NewFrozenNodeAt(fsm.NewestVersion), make(chan struct{})
			var reports atomic.Int32
			node.Intercept = func(_ context.Context, ops []command.Op) error {
				if _, isReport := ops[0].(command.PoolCondition); !isReport {
					return nil
				}
				reports.Add(1)
				<-proceed
				return c.outcome
			}
			d := openInProcess(t, node, nil)
			g := d.dial().hello3()
			g.do("CLIENT CAPA " + c.capability)
			g.do("POOL.CREATE p PARTITIONS 64 DEBOUNCE 0")
			session, pipeline := " SESSION "+g.session("PX 600000"), ""
			for i := range c.workers {
				g.do(fmt.Sprint("POOL.JOIN p w", i, session))
				pipeline += request(fmt.Sprint("POOL.SYNC p w", i, session, " REPORT 1 FAILING 1"))
			}
			g.send(pipeline + request("POOL.INFO p"))
			synctest.Wait()
			if got := int(reports.Load()); got != c.overlap {
				t.Errorf("%+v: %d reports are in flight", c, got)
			}
			close(proceed)
			if c.outcome != nil {
				if reply, err := g.replies.Read(); err == nil {
					t.Errorf("an unknown outcome was answered with %s", show(reply))
				}
				return
			}
			for i := range c.workers {
				if got := textField(t, g.next(), "worker"); got != fmt.Sprint("w", i) {
					t.Fatalf("%+v: reply %d is for %s", c, i, got)
				}
			}
			if got := valueField(t, g.next(), "failing_functions").Integer; got != int64(c.workers) {
				t.Errorf("%+v: the next command saw %d reports", c, got)
			}
			d.dial().do("POOL.EVICT p w0 NOW REASON test")
			if push := g.next(); push.Type != wire.Push {
				t.Errorf("%+v: got %s, want a push", c, show(push))
			}
		})
	}
}

// A worker that is told that its leave was not run takes the NOWORKER of its retry for an eviction.
func TestAppliedLeaveIsNotRefused(t *testing.T) {
	t.Parallel()
	for _, capability := range []string{"NONE", "CONCURRENT"} {
		synctest.Test(t, func(t *testing.T) {
			node := transporttest.NewFrozenNodeAt(fsm.NewestVersion)
			var failed atomic.Bool
			node.Intercept = func(_ context.Context, ops []command.Op) error {
				if _, isRead := ops[0].(command.PoolAssignment); isRead && !failed.Swap(true) {
					return transport.Errorf(command.CodeNoLeader, "the leader was lost")
				}
				return nil
			}
			d := openInProcess(t, node, nil)
			g := d.dial().hello3()
			g.do("CLIENT CAPA " + capability)
			g.do("POOL.CREATE p PARTITIONS 1 DEBOUNCE 0")
			g.do("POOL.JOIN p owner SESSION " + g.session("PX 600000"))
			member := " p idle SESSION " + g.session("PX 600000")
			g.do("POOL.JOIN" + member)
			leave := "POOL.SYNC" + member + " REPORT 1 LEAVING"
			g.send(request(leave))
			if reply, err := g.replies.Read(); err == nil {
				t.Errorf("%s: an applied leave was answered with %s", capability, show(reply))
			}
			d.dial().wantPrefix(leave, "-NOWORKER")
		})
	}
}
