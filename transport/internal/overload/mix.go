package overload

import "time"

const (
	// largeFactor is the ratio of a large acquire's names to those of a small one.
	largeFactor = 2
	// rareShare is the ratio of large to small acquires above which the client's turns are enough.
	rareShare = 10
	// recentNames is how many of a connection's latest names show what its work consists of.
	recentNames = 4 * maxWork
	// collapseTime is for how long most callers must give up. One late batch takes less.
	collapseTime = 2 * time.Second
)

// mix detects a connection that small acquires share with mostly large multi-locks. A client's
// window counts requests, so the signal would hold the small ones back although they add little to
// the queue. That is an improvement only once most calls fail anyway.
//
// The zero value has seen no acquire.
type mix struct {
	smallest     int // the fewest names of a recent acquire
	smallestAt   time.Time
	small, large volume

	excessCancels int       // acquires that were cancelled, minus those that were not
	excessSince   time.Time // when that last became positive
	collapsedAt   time.Time // the last collapse, or the last signal of the peak that caused it
}

// volume counts recent acquires. Older ones count less.
type volume struct{ acquires, names float64 }

func (v volume) half() volume { return volume{v.acquires / 2, v.names / 2} }

func (m *mix) observeAcquire(names int, now time.Time) {
	if largeFactor*names <= m.smallest { // all earlier acquires were large
		m.large = volume{m.large.acquires + m.small.acquires, m.large.names + m.small.names}
		m.small = volume{}
	}
	if names <= m.smallest || now.Sub(m.smallestAt) >= peakMemory {
		m.smallest, m.smallestAt = names, now
	}
	class := &m.small
	if names >= largeFactor*m.smallest {
		class = &m.large
	}
	class.acquires++
	class.names += float64(names)
	if m.small.names+m.large.names > recentNames {
		m.small, m.large = m.small.half(), m.large.half()
	}
	m.excessCancels = max(0, m.excessCancels-1)
}

func (m *mix) observeCancel(now time.Time) {
	if m.excessCancels == 0 {
		m.excessSince = now
	}
	m.excessCancels += 2 // its acquire was counted as one that is not cancelled
	if m.excessCancels >= minQueue && now.Sub(m.excessSince) >= collapseTime {
		m.excessCancels, m.collapsedAt = 0, now
	}
}

// allowSignal is called during a backlog, and reports whether the connection gets the signal.
func (m *mix) allowSignal(now time.Time) bool {
	if now.Sub(m.collapsedAt) < peakMemory {
		m.collapsedAt = now // the signal ends the cancels, but not the peak
		return true
	}
	return m.large.names <= m.small.names || m.large.acquires > rareShare*m.small.acquires
}
