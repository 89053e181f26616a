package failover

import (
	"context"
	"sync"
	"time"

	"github.com/coordd/coordd/internal/syncutil"
	"github.com/coordd/coordd/transport/peer"
)

// silenceSteps is the number of sleeps in which an election timeout of silence is measured. A pause
// of this process counts as at most one of them.
const silenceSteps = 4

// silence measures for how long no request of a leader has arrived or been handled. It is safe for
// concurrent use.
type silence struct {
	timeout time.Duration

	mu       sync.Mutex
	leader   peer.NodeID   // the sender of the last request; takeLeader clears it
	handling int           // requests that have arrived and are not answered yet
	since    time.Time     // when the last request was answered
	measured time.Duration // the part of the time since then in which this process has run
}

// LeaderRequestBegan records that a request of the leader has arrived. It never blocks.
func (f *Failover) LeaderRequestBegan(leader peer.NodeID) { f.silence.begin(leader) }

// LeaderRequestEnded is called once for each LeaderRequestBegan, when the request is answered.
func (f *Failover) LeaderRequestEnded() { f.silence.end() }

// TakeSilentLeader returns the last leader if it is silent, and otherwise "". It then forgets that
// leader, because no request arrives while this node leads, which would look like silence.
func (f *Failover) TakeSilentLeader() peer.NodeID { return f.silence.takeLeader() }

// LeaderSilence returns how long ago the last request of a leader was answered, which is 0 while
// one is being handled. heard is false until the first request.
func (f *Failover) LeaderSilence() (length time.Duration, heard bool) {
	s := f.silence
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.handling > 0 {
		return 0, true
	}
	return time.Since(s.since), !s.since.IsZero()
}

func (s *silence) begin(leader peer.NodeID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.leader, s.measured = leader, 0
	s.handling++
}

func (s *silence) end() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.since = time.Now()
	s.handling--
}

// add counts a sleep that has just ended, and returns the length of the next one. The caller passes
// the time that it asked for. Any more was a pause of this process, during which the leader's
// requests may have waited in a socket.
func (s *silence) add(slept time.Duration) (next time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.handling == 0 {
		s.measured = min(s.measured+slept, time.Since(s.since), s.timeout)
	}
	next = s.timeout / silenceSteps
	if s.measured < s.timeout {
		next = min(next, s.timeout-s.measured)
	}
	return next
}

// timedOut reports whether the leader is silent now, and has been for the timeout.
func (s *silence) timedOut() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.measured >= s.timeout
}

func (s *silence) lastHeard() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.since
}

func (s *silence) takeLeader() (leader peer.NodeID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.measured >= s.timeout {
		leader = s.leader
	}
	s.leader = ""
	return leader
}

// watchSilence campaigns when the leader has been silent for an election timeout, until ctx ends.
// It has its own goroutine and backoff, so that it never delays an election for a dead process.
func (f *Failover) watchSilence(ctx context.Context) {
	var elections backoff
	for step := time.Duration(0); ctx.Err() == nil; syncutil.Sleep(ctx, step) {
		step = f.silence.add(step)
		_, id := f.raft.LeaderWithID()
		lost := peer.LostLeaderQuestion{Term: f.raft.CurrentTerm(), Leader: peer.NodeID(id)}
		// Raft ignores StandNow in a candidate, so a candidate only answers the polls of others.
		needed := func() bool { return f.follows(lost.Term) && f.silence.timedOut() }
		if id == "" || !needed() {
			continue
		}
		f.sawSilence.Store(true)
		if f.replaceLeader(ctx, lost, &elections, needed) {
			f.config.Logger.Info("the leader has been silent for an election timeout; starting an election",
				"leader", string(lost.Leader), "term", lost.Term)
		}
	}
}
