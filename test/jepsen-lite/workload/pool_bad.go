package workload

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/test/jepsen-lite/history"
	"github.com/coordd/coordd/transport/resp/wire"
)

// The notes of a run with PoolPlan.BadWorkers.
const (
	OpStatus   = "status"    // Value is the status that the cluster gave the worker Holder
	OpParked   = "parked"    // a router refused a key because its partition was parked
	OpLateSync = "late-sync" // the cluster answered a late copy of POOL.SYNC
)

const (
	// unhealthyWorker is an ID that all processes want, so that only one worker is unhealthy.
	unhealthyWorker = "pool/unhealthy"
	// unhealthySpan includes the check's interval and the ten seconds that the cluster tolerates.
	unhealthySpan = 14 * time.Second

	// crashingWorker is an ID that all processes want, so that its crashes follow each other.
	crashingWorker = "pool/crashing"
	// crashPoll is shorter than the debounce, so that the worker can crash before it has a share.
	crashPoll = poolDebounce / 10
	// crashPause lets the pool settle. The cluster does not hold a crash loop back in a young pool.
	crashPause = time.Minute
	// A pool has a further crashPause for each partitionsPerPause, because a crash moves more.
	partitionsPerPause = 1024

	// No worker leaves from calmBegin to calmEnd of every calmCycle, so that the pool can settle.
	calmCycle, calmBegin, calmEnd = 30 * time.Second, 10 * time.Second, 20 * time.Second

	// badDrain is short, so that a paused command is stopped.
	badDrain = 2 * time.Second

	// Partition 0 is parked for the last parkedSpan of every parkCycle.
	parkCycle, parkedSpan = 10 * time.Second, 2 * time.Second
	badPoll               = 250 * time.Millisecond
)

// poolOperator returns the client for commands that do not come from a worker.
func (a *Actor) poolOperator() *client.Client { return cmp.Or(a.Operator, a.Cluster) }

// crashRepeatedly is the crashing worker. In a large pool, the processes begin at different times,
// because their first crashes would otherwise keep the partitions moving for the whole run.
func (a *Actor) crashRepeatedly(ctx context.Context) {
	if spread := a.Pool.pauseAfterCrash() - crashPause; spread > 0 {
		a.rest(ctx, spread)
	}
	a.workAs(ctx, crashingWorker, 0)
}

func (p PoolPlan) pauseAfterCrash() time.Duration {
	return crashPause * time.Duration(1+p.Count()/partitionsPerPause)
}

// calmLeft returns for how long workers must still stay. All processes agree on these times.
func (a *Actor) calmLeft() time.Duration {
	at := time.Duration(history.Now()-a.Start) % calmCycle
	if !a.Pool.BadWorkers || at < calmBegin || at >= calmEnd {
		return 0
	}
	return calmEnd - at
}

// healthy is the health check of a worker.
func (m *membership) healthy(context.Context) error {
	if m.failing.Load() {
		return errors.New("the workload has made this worker unhealthy")
	}
	return nil
}

// failAndRecover lets the worker's check fail until the cluster has reacted, and then succeed. It
// records each status of the worker, which keeps writing to what it owns.
func (m *membership) failAndRecover(ctx context.Context) {
	for i, span := range []time.Duration{time.Second, unhealthySpan, 4 * time.Second} {
		m.failing.Store(i == 1)
		for end := time.Now().Add(span); time.Now().Before(end); {
			if ctx.Err() != nil || m.worker.Err() != nil {
				return
			}
			m.workFor(ctx, badPoll)
			m.noteStatus()
		}
	}
}

// outlastWait reports whether the cluster has made the worker wait for its share. If so, it returns
// when the worker has worked for a while after that wait. Otherwise it returns once the worker has
// started, and the caller lets it crash.
func (m *membership) outlastWait(ctx context.Context) bool {
	pollWhile := func(status string, interval time.Duration) {
		for m.status == status && ctx.Err() == nil && m.worker.Err() == nil {
			m.workFor(ctx, interval)
			m.noteStatus()
		}
	}
	m.noteStatus()
	pollWhile("starting", crashPoll)
	if m.status != "waiting" {
		return false
	}
	pollWhile("waiting", badPoll)
	m.workFor(ctx, membershipSpan+m.actor.span(membershipSpan))
	return true
}

// noteStatus asks for the worker's status, and records it if it has changed.
func (m *membership) noteStatus() {
	answer, err := m.sync(m.worker.Credentials())
	if status := wire.FieldsOf(answer).Text("status"); err == nil && status != m.status {
		m.status = status
		m.tell(history.Event{Op: OpStatus, Key: PoolName, Value: status})
	}
}

// sync sends a POOL.SYNC in the worker's name, on another connection than the worker's.
func (m *membership) sync(of client.Credentials, report ...string) (wire.Value, error) {
	limit, cancel := m.actor.limited()
	defer cancel()
	words := []string{"POOL.SYNC", PoolName, m.id, "SESSION", of.Session, of.Secret}
	return m.actor.poolOperator().Do(limit, append(words, report...)...)
}

// syncLate sends what a paused node may still have of a worker that has released a partition. By
// now the partition may belong to this worker again, under a newer token.
func (m *membership) syncLate(partition int, token int64) {
	select {
	case <-m.joined:
	case <-m.ctx.Done():
		return
	}
	p, t := strconv.Itoa(partition), strconv.FormatInt(token, 10)
	_, err := m.sync(m.worker.Credentials(), "REPORT", "1", "STARTED",
		"RELEASED", "1", p, t, "READY", "1", p, t, "LOAD", "1", p, "1")
	if err == nil {
		m.tell(history.Event{Op: OpLateSync, Key: PoolName})
	}
}

// parkInCycles parks and resumes partition 0. All processes do so at the same times, so the
// partition is resumed even if one of them is killed.
func (a *Actor) parkInCycles(ctx context.Context) {
	for wasParked := true; ctx.Err() == nil; a.rest(ctx, badPoll) {
		parked := time.Duration(history.Now()-a.Start)%parkCycle >= parkCycle-parkedSpan
		if parked == wasParked {
			continue
		}
		words := []string{"POOL.RESUME", PoolName, "0"}
		if parked {
			words = []string{"POOL.PARK", PoolName, "0", "REASON", "a test"}
		}
		limit, cancel := a.limited()
		if _, err := a.poolOperator().Do(limit, words...); err == nil {
			wasParked = parked
		}
		cancel()
	}
}

// noteParked records that a router refuses the keys of partition 0.
func (a *Actor) noteParked(ctx context.Context, router *client.Router) {
	if !router.At(0).Parked {
		return
	}
	key := "key"
	for i := 0; router.Partition(key) != 0; i++ {
		key = strconv.Itoa(i)
	}
	limit, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	err := router.Do(limit, key, func(context.Context, client.Route) error { return nil })
	if errors.Is(err, client.ErrParked) {
		a.Record.Note(history.Event{Op: OpParked, Key: PoolName})
	}
}
