package workload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/test/jepsen-lite/history"
	"github.com/coordd/coordd/transport/resp/wire"
)

// In the main pool, workers fail too often to tell which of them must wait. So the rules for the
// wait are tried in small pools, each of which is used for one trial. Their sessions outlast the
// run, so the only failures in them are the crashes of that trial.

// The notes of a trial. Key is its pool.
const (
	OpTrial     = "trial"      // it is complete; Value is TrialYoung or TrialProven
	OpWrongWait = "wrong-wait" // Value says which rule the cluster has broken
)

// Whether the pool of a trial had a proven worker.
const (
	TrialYoung  = "young"
	TrialProven = "proven"
)

const (
	// ProvenTrialsRun is the duration of a run from which it must have trials with a proven worker.
	ProvenTrialsRun = provenAfter + 30*time.Second

	provenAfter  = 2 * time.Minute
	shortestWait = 10 * time.Second

	// There are trialsPerAge trials at the start, and as many once the pools have proven workers.
	trialsPerAge  = 8
	trialInterval = 3 * time.Second
)

// trial is one pool of the trials. After a failed command, it sends no further ones.
type trial struct {
	actor *Actor
	pool  string
	err   error
}

// runTrials gives each pool a lasting worker, and then competes with the other processes for each
// trial when that is due.
func (a *Actor) runTrials(ctx context.Context) {
	var pools []string
	for i := range 2 * trialsPerAge {
		pools = append(pools, "pool/trial/"+strconv.Itoa(i))
	}
	var session []string
	for session == nil && ctx.Err() == nil {
		session = a.prepareTrials(pools)
		a.rest(ctx, badPoll)
	}
	for i, pool := range pools {
		due := time.Duration(i%trialsPerAge)*trialInterval + time.Duration(i/trialsPerAge)*provenAfter
		if !a.awaitAge(ctx, pool, due) {
			return
		}
		t := &trial{actor: a, pool: pool}
		t.do(append([]string{"POOL.JOIN", pool, "claim"}, session...)...) // only one process can
		t.run()
	}
}

// awaitAge waits until the lasting worker of a pool has an age, and returns false if ctx ends
// first. The age is on the cluster's clock, which falls behind with each outage.
func (a *Actor) awaitAge(ctx context.Context, pool string, due time.Duration) bool {
	for ctx.Err() == nil {
		t := &trial{actor: a, pool: pool}
		_, age := t.worker("lasting")
		if t.err == nil && age >= due {
			return true
		}
		a.rest(ctx, min(max(due-age, badPoll), trialInterval))
	}
	return false
}

// prepareTrials returns the words that name its session, or nil after a failure.
func (a *Actor) prepareTrials(pools []string) []string {
	t := &trial{actor: a}
	session := t.openSession()
	for _, pool := range pools {
		t.do("POOL.CREATE", pool, "PARTITIONS", "8", "DEBOUNCE", "0")
		t.do(append([]string{"POOL.JOIN", pool, "lasting"}, session...)...)
		if refusal, is := errors.AsType[*client.ServerError](t.err); is && refusal.Code == "WORKERBUSY" {
			t.err = nil // Another process was faster.
		}
	}
	if t.err != nil {
		return nil
	}
	return session
}

func (t *trial) do(words ...string) (reply wire.Fields) {
	if t.err != nil {
		return reply
	}
	limit, cancel := t.actor.limited()
	defer cancel()
	var value wire.Value
	value, t.err = t.actor.poolOperator().Do(limit, words...)
	return wire.FieldsOf(value)
}

func (t *trial) openSession() []string {
	opened := t.do("SESSION.OPEN", "PX", strconv.FormatInt((24*time.Hour).Milliseconds(), 10))
	return []string{"SESSION", opened.Text("session"), opened.Text("secret")}
}

// join adds a worker, and returns a function that lets it crash.
func (t *trial) join(id string) (crash func()) {
	session := t.openSession()
	t.do(append([]string{"POOL.JOIN", t.pool, id}, session...)...)
	return func() {
		t.do(append(append([]string{"POOL.SYNC", t.pool, id}, session...), "REPORT", "1", "CRASHED")...)
		t.do("SESSION.CLOSE", session[1], session[2])
		t.do("POOL.ALTER", t.pool, "DEBOUNCE", "0") // any write makes the pool notice the death
	}
}

// worker returns whether a worker has a share, and for how long it has been a member.
func (t *trial) worker(id string) (hasShare bool, age time.Duration) {
	info := t.do("POOL.INFO", t.pool)
	for _, w := range info.Maps("workers") {
		if w.Text("worker") == id {
			return w.Count("target") > 0, w.Since("since_ms", info.Number("now_ms"))
		}
	}
	t.err = cmp.Or(t.err, fmt.Errorf("pool %s has no worker %s", t.pool, id))
	return false, 0
}

// expect records a violation of a rule unless the condition holds.
func (t *trial) expect(holds bool, rule string) {
	if !holds && t.err == nil {
		t.actor.Record.Note(history.Event{Op: OpWrongWait, Key: t.pool, Value: rule})
	}
}

// run lets two workers crash in a row under different IDs. Ages are on the cluster's clock, so a
// fault may keep a trial from judging, but cannot make it judge wrongly.
func (t *trial) run() {
	_, ageAtStart := t.worker("lasting")
	t.join("first")()
	crash := t.join("second")
	hasShare, _ := t.worker("second")
	t.expect(hasShare, "a worker waits after one failure")
	crash()

	t.join("third")
	hasShare, _ = t.worker("third")
	crash = t.join("other")
	otherHasShare, _ := t.worker("other")
	t.expect(otherHasShare, "a worker waits that replaces no other")
	_, ageAtEnd := t.worker("lasting")
	var kind string
	switch {
	case ageAtEnd < provenAfter:
		kind = TrialYoung
		t.expect(hasShare, "a worker waits although none is proven")
	case ageAtStart >= provenAfter && ageAtEnd-ageAtStart < shortestWait:
		kind = TrialProven
		t.expect(!hasShare, "a worker does not wait after two failures of its predecessors")
	}

	crash()
	hasShare, _ = t.worker("third")
	t.expect(hasShare, "a worker still waits after the first failure of another")
	if t.err == nil && kind != "" {
		t.actor.Record.Note(history.Event{Op: OpTrial, Key: t.pool, Value: kind})
	}
}
