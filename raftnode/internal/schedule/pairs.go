package schedule

import (
	"time"

	"github.com/coordd/coordd/fsm/command"
)

// steadyPairs is how many pairs in a row make the next one expected.
const steadyPairs = 3

// sessionPairs lets the close of a session share its entry with the open of the next one. A busy
// lock package sends both at once, but on two connections. The second would otherwise arrive just
// too late, and wait for the disks to write the first.
//
// A close and an open are a pair if they arrive, in either order, within half of a commit. A client
// that waits for one reply before it sends the other command therefore makes no pairs. The zero
// value expects nothing, and one command that stays single ends the expectation.
type sessionPairs struct {
	count     int           // consecutive pairs
	hasSingle bool          // the last close or open is not yet in a pair
	isOpen    bool          // it is an open
	until     time.Duration // the latest arrival of the command that completes its pair
}

// arrived records a command. latency is that of the last commit.
func (p *sessionPairs) arrived(profile *command.Profile, now, latency time.Duration) {
	if !profile.OpensSession && !profile.EndsHolds {
		return
	}
	if p.hasSingle && p.isOpen != profile.OpensSession && now < p.until {
		p.count, p.hasSingle = p.count+1, false
		return
	}
	if p.hasSingle {
		p.count = 0
	}
	p.hasSingle, p.isOpen, p.until = true, profile.OpensSession, now+min(latency/2, maxLinger)
}

// delay returns how much longer an idle log should wait for the second command of a pair. It delays
// no other command.
func (p *sessionPairs) delay(now time.Duration, waiting int) time.Duration {
	if !p.hasSingle || p.count < steadyPairs || waiting > 1 {
		return 0
	}
	return max(p.until-now, 0)
}
