package leader

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/syncutil"
	"github.com/coordd/coordd/raftnode/internal/request"
	"github.com/coordd/coordd/transport/peer"
)

const (
	// sampleInterval is how often a leader asks the voters for their wall clocks.
	sampleInterval = time.Minute
	// doubtInterval replaces sampleInterval after a round that has failed or is doubtful.
	doubtInterval = time.Second
	// sampleRetry is the pause after a failed attempt while a term starts.
	sampleRetry = 20 * time.Millisecond
	// offsetTolerance is the largest error of the state's Unix time with which a term starts serving.
	offsetTolerance = time.Second
	// minCorrection is the smallest change of Unix time that is worth an entry.
	minCorrection = 5 * time.Millisecond
	// stragglerTimeout is the least time that all voters get to report their clocks. A voter that is
	// down delays the first entry of a term by this much, unless it is Config.SilentLeader.
	stragglerTimeout = 100 * time.Millisecond
	// suspectRoundTrip is a round trip that may have included opening a connection.
	suspectRoundTrip = 5 * time.Millisecond
)

// unixClock is the leader's estimate of Unix time: the median of the voters' wall clocks, advanced
// by its own monotonic clock between samples. One wrong clock among three has no effect while all
// three answer. It is safe for concurrent use.
//
// mu guards sample and measured, and only update changes them. Start calls update until measured is
// true, and afterwards only the goroutine of watchClocks does. measured is never reset: sample
// always comes from the last round that a majority has answered.
type unixClock struct {
	mu       sync.Mutex
	sample   clockSample
	measured bool
	due      chan struct{} // signalled when a sample is needed at once
}

// clockSample is the wall clock of one voter, or the median of all.
type clockSample struct {
	distance  time.Duration // Unix time minus the monotonic reading
	roundTrip time.Duration // to that voter, or to a majority
	doubtful  bool          // the clocks disagree, and that of a missing voter might change the median
	spread    time.Duration // between the clocks of the voters that have answered
	// unstopped is [Arrivals.Unstopped] minus the monotonic reading, or the lowest among the other
	// voters. It is valid with witnessed.
	unstopped time.Duration
	witnessed bool
}

func newUnixClock() *unixClock { return &unixClock{due: make(chan struct{}, 1)} }

// known reports whether a majority of the voters has answered in this term.
func (u *unixClock) known() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.measured
}

func (u *unixClock) roundTrip() time.Duration {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.sample.roundTrip
}

// interval returns the time from the last sample to the next.
func (u *unixClock) interval() time.Duration {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.sample.doubtful {
		return doubtInterval
	}
	return sampleInterval
}

// offset returns Unix time minus an instant, in milliseconds, given the monotonic reading of that
// instant.
func (u *unixClock) offset(instant command.Instant, monotonic time.Duration) int64 {
	u.mu.Lock()
	defer u.mu.Unlock()
	return (u.sample.distance + monotonic).Milliseconds() - int64(instant)
}

// resample requests a new sample, because the machine may have been suspended or its clock set.
func (u *unixClock) resample() { syncutil.Signal(u.due) }

// update samples the voters once. If a majority answered, it returns how far the estimate moved.
func (u *unixClock) update(
	ctx context.Context, config *Config, silent peer.NodeID,
) (moved time.Duration, ok bool) {
	ctx, cancel := context.WithTimeout(ctx, config.ClockTimeout)
	defer cancel()
	voters, others := config.Voters()
	sample, ok := sampleVoters(ctx, config.Peers, others, voters, config.Clock, silent)
	if !ok {
		return 0, false
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	moved = (sample.distance - u.sample.distance).Abs()
	u.sample, u.measured = sample, true
	return moved, true
}

// learn retries until a majority has answered or the term is lost. Without Unix time, an expiry at
// a Unix time would be converted wrongly, and stay wrong.
func (u *unixClock) learn(ctx context.Context, config *Config) {
	for ; ctx.Err() == nil; syncutil.Sleep(ctx, sampleRetry) {
		if _, leads := config.Leads(config.Term); !leads {
			return
		}
		if _, ok := u.update(ctx, config, config.SilentLeader); ok {
			return
		}
	}
}

// correctUnixTime returns when the state's Unix time is right. That takes an entry in a new cluster
// and in one that was down.
func (t *Term) correctUnixTime() error {
	off := t.unix.offset(t.clock.read()) - t.config.Machine.ClockOffset()
	if (time.Duration(off) * time.Millisecond).Abs() <= offsetTolerance {
		return nil
	}
	select {
	case result := <-t.Propose(command.ClockOffset{}):
		if result.Outcome == request.Done {
			return nil
		}
	case <-t.ctx.Done():
	}
	return fmt.Errorf("term %d ended before the time was set", t.config.Term)
}

// watchClocks keeps the estimate and the state's Unix time current until ctx ends.
func (t *Term) watchClocks(ctx context.Context) {
	timer := time.NewTimer(t.unix.interval())
	defer timer.Stop()
	for {
		select {
		case <-timer.C:
		case <-t.unix.due:
		case <-ctx.Done():
			return
		}
		moved, ok := t.unix.update(ctx, &t.config, "")
		next := t.unix.interval()
		switch {
		case !ok:
			next = doubtInterval
		case moved >= minCorrection:
			t.Propose(command.ClockOffset{})
		}
		timer.Reset(next)
	}
}

// sampleVoters returns the median of the voters' wall clocks, this node's included. It fails if ctx
// ends before a majority has answered. The others then get as long again as the majority took, so
// that all live clocks count on slow links too. The silent voter, if there is one, gets that time
// only if the other clocks disagree.
func sampleVoters(
	ctx context.Context, peers Peers, others []peer.Target, voters int, clock Clock,
	silent peer.NodeID,
) (sample clockSample, ok bool) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	began := time.Now()
	own := time.Duration(clock.Wall().UnixMilli())*time.Millisecond - clock.Monotonic()
	distances, roundTrips := []time.Duration{own}, []time.Duration{0}
	type reply struct {
		from   peer.NodeID
		answer *clockSample
	}
	replies := make(chan reply, len(others))
	awaited := make(map[peer.NodeID]bool)
	for _, other := range others {
		awaited[other.NodeID] = true
		go func() { replies <- reply{other.NodeID, sampleVoter(ctx, peers, other, clock)} }()
	}
	delete(awaited, silent)
	for range others {
		next := <-replies
		delete(awaited, next.from)
		if next.answer != nil {
			distances = append(distances, next.answer.distance)
			roundTrips = append(roundTrips, next.answer.roundTrip)
			sample.keepLowestUnstopped(next.answer)
		}
		if len(distances) > voters/2 && len(awaited) == 0 && agree(distances) {
			cancel()
		}
		if len(distances) == voters/2+1 {
			timer := time.AfterFunc(max(stragglerTimeout-time.Since(began), time.Since(began)), cancel)
			defer timer.Stop()
		}
	}
	if len(distances) <= voters/2 {
		return clockSample{}, false
	}
	slices.Sort(roundTrips)
	sample.doubtful = len(distances) < voters && !agree(distances)
	sample.spread = slices.Max(distances) - slices.Min(distances)
	sample.distance, sample.roundTrip = median(distances), roundTrips[voters/2]
	return sample, true
}

func (s *clockSample) keepLowestUnstopped(other *clockSample) {
	if other.witnessed && (!s.witnessed || other.unstopped < s.unstopped) {
		s.unstopped, s.witnessed = other.unstopped, true
	}
}

// agree reports whether the clocks are so close that any of them would do.
func agree(distances []time.Duration) bool {
	return slices.Max(distances)-slices.Min(distances) <= offsetTolerance
}

// sampleVoter returns nil if the node does not answer. Its clock is assumed to be read halfway
// through the round trip, so a request that may have waited for a connection is repeated.
func sampleVoter(
	ctx context.Context, peers Peers, other peer.Target, clock Clock,
) (best *clockSample) {
	for range 2 {
		sent := clock.Monotonic()
		answer, err := peers.Term(ctx, other)
		if err != nil {
			return best
		}
		took := clock.Monotonic() - sent
		wall := time.Duration(answer.WallUnixMs) * time.Millisecond
		if best == nil || took < best.roundTrip {
			best = &clockSample{
				distance: wall - sent - took/2, roundTrip: took,
				// Unlike a wall clock it must never be too high, so it counts from the answer.
				unstopped: time.Duration(answer.UnstoppedMs)*time.Millisecond - sent - took,
				witnessed: answer.UnstoppedMs != 0,
			}
		}
		if took < suspectRoundTrip {
			break
		}
	}
	return best
}

// median returns the lower median, so that the result is a value that a node really reported.
func median(values []time.Duration) time.Duration {
	slices.Sort(values)
	return values[(len(values)-1)/2]
}
