package fsm

import (
	"testing"

	"github.com/coordd/coordd/fsm/command"
)

var smallPool = command.PoolCreate{
	Pool: "p", Partitions: 2, Settings: command.PoolSettings{Drain: command.DefaultDrain},
}

// joinOf returns the join of worker "w" with a new session.
func (l *testLog) joinOf() command.PoolJoin {
	by := l.credentials(60_000)
	member := command.PoolMember{Pool: "p", Worker: "w", Session: by.Session, SecretHash: by.Secret}
	return command.PoolJoin{Member: member, Weight: 1}
}

func (l *testLog) poolAndWorker() (poolRecord, workerRecord) {
	pool, _ := l.m.state.pools.Get("p")
	worker, _ := l.m.state.workers.Get(workerKey{"p", "w"})
	return pool, worker
}

func TestLateEvictionSparesReplacement(t *testing.T) {
	l := newTestLog(t)
	l.must(smallPool, l.joinOf())
	_, first := l.poolAndWorker()
	evict := command.PoolIf{Op: command.PoolEvict{Pool: "p", Worker: "w", Reason: "r", Now: true}}
	l.expectCode(evict, command.CodeConflict)
	evict.Epoch = first.epoch
	l.must(evict)
	l.expectCode(evict, command.CodeNoWorker)
	l.must(l.joinOf())
	l.expectCode(evict, command.CodeConflict)
}

func TestLateDeletionSparesPoolThatWasUsed(t *testing.T) {
	l := newTestLog(t)
	l.must(smallPool)
	pool, _ := l.poolAndWorker()
	remove := command.PoolIf{
		Op: command.PoolDelete{Pool: "p", Incarnation: pool.incarnation}, Version: pool.version,
	}
	l.must(l.joinOf())
	l.expectCode(remove, command.CodePoolBusy)
	if got, want := shown(l.do(remove)[0]), shown(l.do(remove.Op)[0]); got != want {
		t.Errorf("the refusal is %s, but without a condition it is %s", got, want)
	}
	l.must(command.PoolEvict{Pool: "p", Worker: "w", Reason: "r", Now: true})
	l.expectCode(remove, command.CodeConflict)
	pool, _ = l.poolAndWorker()
	remove.Version = pool.version
	l.must(remove, remove)
	l.expectCode(command.PoolInfo{Pool: "p"}, command.CodeNoPool)
}

func TestLateCreationDoesNotBringBackPool(t *testing.T) {
	withPolicy := command.PoolCreateWithPolicy{
		Create: smallPool, Policy: command.PoolPolicy{Warmup: 9},
	}
	for _, create := range []command.Op{smallPool, withPolicy} {
		l := newTestLog(t)
		l.must(command.PoolIf{Op: create})
		pool, _ := l.poolAndWorker()
		l.must(command.PoolDelete{Pool: "p", Incarnation: pool.incarnation})
		l.expectCode(command.PoolIf{Op: create}, command.CodeConflict)
		l.must(command.PoolIf{Op: create, Deletions: 1})
		l.must(command.PoolIf{Op: create}) // the pool exists
	}
}

func TestLateJoinDoesNotUndoLeave(t *testing.T) {
	for _, restart := range []int64{0, 5000} {
		l := newTestLog(t)
		join := command.PoolJoinNumbered{Join: l.joinOf(), Number: 1}
		l.must(smallPool)
		l.must(join)
		l.must(command.Tick{})
		l.must(command.PoolLeave{Member: join.Join.Member, Restart: restart})
		_, before := l.poolAndWorker()
		l.must(join)
		if _, after := l.poolAndWorker(); after != before {
			t.Errorf("the late join changed %+v to %+v", before, after)
		}
	}
}

// goldenLatePoolOps returns the conditional and numbered ops of pools for the golden log.
func goldenLatePoolOps(session command.SessionID) []command.Op {
	member := command.PoolMember{Pool: "p", Worker: "w", Session: session, SecretHash: scenarioSecret}
	return []command.Op{
		command.PoolIf{Op: smallPool, Deletions: 7}, smallPool,
		command.PoolJoinNumbered{
			Join: command.PoolJoin{Member: member, Weight: 1}, Starting: true, Number: 950, LowWater: 1,
		},
		command.PoolIf{
			Op:    command.PoolEvict{Pool: "p", Worker: "w", Reason: "golden"},
			Epoch: command.Position{Index: 3},
		},
	}
}
