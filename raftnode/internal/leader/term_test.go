package leader

import (
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/syncutil"
	"github.com/coordd/coordd/raftnode/internal/metrics"
	"github.com/coordd/coordd/raftnode/internal/replica"
	"github.com/coordd/coordd/raftnode/internal/request"
	"github.com/hashicorp/raft"
)

// fakeLog is the log of a single node. It commits an entry as soon as the gate lets it pass.
type fakeLog struct {
	Log
	config *Config
	gate   chan struct{} // nil means always open
	ended  <-chan struct{}
	term   uint64 // in which entries are committed

	mu      sync.Mutex
	entries []command.Entry
	invalid int
	reject  error
	last    *fakeFuture
}

type fakeFuture struct {
	done     chan struct{}
	err      error
	index    uint64
	response any
}

func (f *fakeFuture) Error() error  { <-f.done; return f.err }
func (f *fakeFuture) Response() any { return f.response }
func (f *fakeFuture) Index() uint64 { return f.index }

func (l *fakeLog) Apply(data []byte, _ time.Duration) raft.ApplyFuture {
	l.mu.Lock()
	defer l.mu.Unlock()
	future := &fakeFuture{done: make(chan struct{}), err: l.reject}
	if l.reject != nil {
		close(future.done)
		return future
	}
	entry, err := command.DecodeEntry(data)
	if err != nil || len(data) > command.MaxEntryBytes {
		l.invalid++
	}
	l.entries = append(l.entries, entry)
	previous := l.last
	future.index, l.last = uint64(len(l.entries)), future
	go func() {
		if previous != nil {
			<-previous.done
		}
		if l.gate != nil {
			select {
			case <-l.gate:
			case <-l.ended:
			}
		}
		applied := l.config.Machine.ApplyDraft(future.index, l.term, data)
		l.config.Progress.Publish(applied.Index, applied.Now)
		future.response = replica.Result{Draft: applied}
		close(future.done)
	}()
	return future
}

// unreadable returns how many proposed entries did not decode or were too large.
func (l *fakeLog) unreadable() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.invalid
}

func (l *fakeLog) proposed() []command.Entry {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.entries)
}

func (l *fakeLog) awaitEntries(count int) {
	for len(l.proposed()) < count {
		time.Sleep(time.Millisecond)
	}
}

// manualClock moves only when the test advances it.
type manualClock struct{ elapsed atomic.Int64 }

func (c *manualClock) Monotonic() time.Duration { return time.Duration(c.elapsed.Load()) }
func (c *manualClock) Wall() time.Time          { return time.Unix(0, c.elapsed.Load()) }
func (c *manualClock) advance(d time.Duration)  { c.elapsed.Add(int64(d)) }

// testTerm is term 5 on a fake log.
type testTerm struct {
	*Term
	log  *fakeLog
	time *manualClock
	lost chan struct{}
}

// newTestTerm returns a term whose goroutines do not run yet.
func newTestTerm(t *testing.T, maxInFlight int) *testTerm {
	b := &testTerm{
		log: &fakeLog{ended: t.Context().Done()}, time: &manualClock{}, lost: make(chan struct{}, 1),
	}
	b.time.advance(time.Hour)
	b.Term = newTerm(t.Context(), Config{
		Term: 5, Log: b.log, Clock: b.time, Machine: fsm.New(), Progress: &replica.Progress{},
		Metrics: metrics.New(), MaxInFlight: maxInFlight, Tasks: &sync.WaitGroup{},
		ElectionTimeout: time.Minute, TransferTimeout: time.Second,
		Stalled: func() bool { return false },
		OnLost:  func() { syncutil.Signal(b.lost) },
		OnFatal: func(err error) { t.Error(err) },
	}, newUnixClock())
	b.log.config = &b.config
	t.Cleanup(b.config.Tasks.Wait)
	return b
}

// startTerm runs a proposer with one entry in flight, whose entries are committed in commitTerm.
func startTerm(t *testing.T, commitTerm uint64, gate chan struct{}) *testTerm {
	return startTermWith(t, commitTerm, gate, 1)
}

func startTermWith(t *testing.T, commitTerm uint64, gate chan struct{}, maxInFlight int) *testTerm {
	b := newTestTerm(t, maxInFlight)
	b.log.term, b.log.gate = commitTerm, gate
	b.Go(b.proposer.run)
	return b
}

// submit submits one request without numbers.
func (b *testTerm) submit(ops ...command.Op) <-chan request.Result {
	return b.submitAs(request.Commands, ops...)
}

func (b *testTerm) submitAs(class request.Class, ops ...command.Op) <-chan request.Result {
	result := make(chan request.Result, 1)
	r := request.New(class, 0, ops...)
	r.Done = func(one request.Result) { result <- one }
	b.Submit([]request.Request{r})
	return result
}
