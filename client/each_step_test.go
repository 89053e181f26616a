package client_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/internal/testkit/testsize"
	"github.com/coordd/coordd/raftnode/clustertest"
)

// TestEachStepFails records the requests of each operation, and runs the operation again for each
// request and each fault. A closed connection causes further requests, a handshake first, and those
// are refused in turn. Afterwards nothing may be held unreported, the session must live, the client
// must be quiet, and an error may be definite only if the request never took effect. A rival for
// the same name must never lose it.
//
// By default, the steps of an operation take turns at the faults.
func TestEachStepFails(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	size := testsize.Pick(stepSize{},
		stepSize{everyFault: true, laterSteps: 6, laterFaults: refusals, copies: 30})
	testEachStep(t, size, slices.Sorted(maps.Keys(operations))...)
}

// This is the part of TestEachStepFails that its default size leaves out, for a few operations.
func TestS23_CleanUpSparesRivalsAndOutlastsFaultsQuietly(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	testEachStep(t, stepSize{copies: 10}, "TryLock", "TryLease", "Lease cancelled")
}

type stepSize struct {
	everyFault  bool    // at every step
	laterSteps  int     // after a closed connection, at which a second fault is tried
	laterFaults []fault // for those steps
	copies      int     // of an acquire that meet a lasting fault; 0 also omits an early rival
}

func testEachStep(t *testing.T, size stepSize, names ...string) {
	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			operation, user := operations[name], operationUsers[name]
			alone := func(k *trial) { k.run(operation, user, noRival) }
			steps := runTrials(t, alone, [][]injection{nil})[0].steps
			var single [][]injection
			for i, at := range steps {
				for j, fault := range allFaults {
					if size.everyFault || i%len(allFaults) == j%len(steps) {
						single = append(single, []injection{{at, fault}})
					}
				}
			}
			runTrials(t, alone, size.doublePlans(t, runTrials(t, alone, single)))
			if size.copies > 0 && slices.Contains(acquiringOperations, name) {
				runTrials(t, func(k *trial) { k.run(operation, user, rivalLease) }, single)
				if size.everyFault {
					runTrials(t, func(k *trial) { k.run(operation, user, rivalLock) }, single)
				}
				lasting := runTrials(t, func(k *trial) { k.runLasting(operation, size.copies) },
					lastingPlans(steps, size.copies))
				wantReached(t, lasting)
			}
		})
	}
}

// wantReached allows for steps that do not recur, such as a read that two changes share.
func wantReached(t *testing.T, runs []*stepFaults) (reached []*stepFaults) {
	for _, run := range runs {
		if len(run.injected) > 0 {
			reached = append(reached, run)
		}
	}
	if len(reached) <= len(runs)/2 {
		t.Errorf("only %d of %d faults were reached", len(reached), len(runs))
	}
	return reached
}

// doublePlans adds a second fault to the runs whose connection was closed.
func (s stepSize) doublePlans(t *testing.T, runs []*stepFaults) (double [][]injection) {
	for _, run := range wantReached(t, runs) {
		later := run.steps[run.injected[0]:]
		for _, at := range later[:min(len(later), s.laterSteps)] {
			for _, fault := range s.laterFaults {
				if run.plan[0].fault.closes {
					double = append(double, []injection{run.plan[0], {at, fault}})
				}
			}
		}
	}
	return double
}

// runTrials runs a trial for each plan. The trials share a node and its virtual time.
func runTrials(t *testing.T, run func(*trial), plans [][]injection) (runs []*stepFaults) {
	for chunk := range slices.Chunk(plans, 256) {
		synctest.Test(t, func(t *testing.T) {
			s := &served{t: t, doors: map[string]*door{}}
			s.cluster = clustertest.Start(t, clustertest.Options{Nodes: 1})
			s.openDoor(0)
			defer s.stop()
			other := s.clientWith(func(options *client.Options) {
				oneEndpoint(options)
				as(operator)(options)
			})
			defer closeClient(t, other)
			rival := s.session(other, time.Hour)
			var trials sync.WaitGroup
			for i, plan := range chunk {
				k := &trial{name: fmt.Sprint("job-", i), known: map[uint64]bool{}, setting: &setting{
					t: t, served: s, other: other, rival: rival,
					faults: &stepFaults{plan: plan, paused: true},
				}}
				runs = append(runs, k.faults)
				trials.Go(func() { run(k) })
			}
			trials.Wait()
		})
	}
	return runs
}

// oneEndpoint also allows enough attempts to outlast two refusals with the shortest pauses.
func oneEndpoint(options *client.Options) {
	options.Endpoints, options.MaxAttempts = []string{"0"}, 30
}

const trialTTL = 20 * time.Second

var trialSession = client.SessionOptions{TTL: trialTTL}

// setting is what the copies of an operation share.
type setting struct {
	t      *testing.T
	served *served
	faults *stepFaults

	subject *client.Client  // behind faults
	session *client.Session // of subject
	other   *client.Client  // an operator, without faults
	rival   *client.Session // of other

	logged syncLog // the subject's warnings and errors
}

// syncLog is a log that can be read while it is written.
type syncLog struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *syncLog) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(line)
}

func (l *syncLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// reportsHeld reports whether the log says that a lock may stay held.
func (l *syncLog) reportsHeld(name string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return regexp.MustCompile(`may stay held.*[\[ ]` + name + `[/\]]`).MatchString(l.text.String())
}

// trial is one run of an operation.
type trial struct {
	*setting
	name       string          // of its lock, election or pool
	ctx        context.Context // ends after the operation
	contended  bool            // the rival holds the name whenever it can
	mayFailAll bool            // any call of the operation may fail

	mu      sync.Mutex
	known   map[uint64]bool // the tokens that a caller has received
	unsure  bool            // a caller was told that a request may take effect
	refused bool            // a caller was told that the release of a lease was denied
}

// rivalry says what the rival holds when an operation begins. It always contends afterwards.
type rivalry int

const (
	noRival rivalry = iota
	rivalLease
	rivalLock
)

func (k *trial) connect(ttl time.Duration, login func(*client.Options)) {
	k.subject = k.served.clientWith(func(options *client.Options) {
		oneEndpoint(options)
		login(options)
		k.faults.intercept(options)
		options.Logger = slog.New(
			slog.NewTextHandler(&k.logged, &slog.HandlerOptions{Level: slog.LevelWarn}))
	})
	k.session = k.served.session(k.subject, ttl)
}

func (k *trial) run(operation func(*trial), user string, rival rivalry) {
	defer k.faults.relays.Wait()
	k.connect(trialTTL, as(user))
	ctx, cancel := context.WithTimeout(k.t.Context(), 5*time.Minute)
	k.ctx, k.contended = ctx, rival != noRival
	var stopRival func()
	if k.contended {
		stopRival = k.contend(rival == rivalLease)
	}
	k.faults.pause(false)
	operation(k)
	cancel()
	if !k.contended {
		stopRival = k.contend(true)
	}
	time.Sleep(time.Second) // for cancels and releases in the background
	k.faults.pause(true)
	time.Sleep(stallTime)
	k.wantQuiet(trialTTL)
	stopRival()
	k.check()
	if err := k.subject.Close(); err != nil {
		k.failf("Close: %v", err)
	}
}

func (k *trial) check() {
	if cause := context.Cause(k.session.Context()); cause != nil {
		k.failf("the session has ended: %v", cause)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	info := result(k.other.Info(k.t.Context(), k.name))
	// A lease has no secret that could authorize its release, and older nodes deny any release.
	mayBeDenied := k.faults.has(denied) || k.faults.has(revokedPrefix) &&
		!slices.ContainsFunc(info.Holders, func(h client.Holder) bool { return h.Session != "" })
	reported := mayBeDenied && (k.refused || k.logged.reportsHeld(k.name))
	if (info.State != "free" || info.Queued > 0) && !reported {
		k.failf("%s is %s and has %d waiters", k.name, info.State, info.Queued)
	}
	for _, past := range result(k.other.History(k.t.Context(), k.name, 32)) {
		if !k.known[past.Token] && !k.unsure && past.Metadata != rivalMetadata {
			k.failf("token %d was granted, but no caller got it or an indefinite error", past.Token)
		}
	}
}

func (k *trial) failf(format string, arguments ...any) {
	k.t.Helper()
	k.t.Errorf("%v: %s", k.faults.plan, fmt.Sprintf(format, arguments...))
}

// errorf is failf for the results of the operation's calls.
func (k *trial) errorf(format string, arguments ...any) {
	k.t.Helper()
	if !k.mayFailAll {
		k.failf(format, arguments...)
	}
}

// mayFail reports whether a call succeeded, and remembers an indefinite error.
func (k *trial) mayFail(err error) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.unsure = k.unsure || err != nil && !client.Definite(err)
	return err == nil
}

// ok is mayFail for a call that only a quota or a missing permission may fail.
func (k *trial) ok(err error) bool {
	k.t.Helper()
	taken := k.contended && errors.As(err, new(*client.HeldError))
	if err != nil && !taken && !k.faults.has(overQuota) && !k.faults.has(denied) {
		k.errorf("%v", err)
	}
	return k.mayFail(err)
}

// outlasts is mayFail for a call or a loop that only a missing permission may end.
func (k *trial) outlasts(err error) bool {
	k.t.Helper()
	if err != nil && !k.faults.has(denied) {
		k.errorf("%v", err)
	}
	return k.mayFail(err)
}

// got remembers a token that a caller has received.
func (k *trial) got(token uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.known[token] = true
}

// release releases the result of an acquire, if that succeeded.
func (k *trial) release(held *client.Held, err error) {
	k.t.Helper()
	if k.ok(err) {
		k.got(held.Token())
		k.outlasts(held.Release(k.ctx))
	}
}

// block lets the rival hold the lock for a time.
func (k *trial) block(span time.Duration) {
	if k.contended {
		return
	}
	held := result(k.rival.Lock(k.ctx, k.name))
	k.got(held.Token())
	time.AfterFunc(span, func() { must(held.Release(k.t.Context())) })
}

// cancelledAfter returns a context that has no deadline, so the cluster does not end its wait.
func (k *trial) cancelledAfter(span time.Duration) context.Context {
	ctx, cancel := context.WithCancel(k.ctx)
	time.AfterFunc(span, cancel)
	return ctx
}

// eventually waits for a condition, for longer than any fault and the expiry of a session.
func (k *trial) eventually(what string, condition func() bool) bool {
	k.t.Helper()
	for end := time.Now().Add(3 * trialTTL); !condition(); time.Sleep(250 * time.Millisecond) {
		if time.Now().After(end) {
			k.errorf("timed out waiting until %s", what)
			return false
		}
	}
	return true
}
