package poolwork

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

const (
	pingInterval = 2 * time.Second
	// pingTick is the unit in which pings counts time. A pause of this process is a single tick, so
	// it is not blamed on the command.
	pingTick = 250 * time.Millisecond
	// firstPongTimeout is how long the start waits for the first "pong", which may say that the
	// command is unhealthy. Not every command answers.
	firstPongTimeout = 100 * time.Millisecond
)

// unresponsiveError is why a command is stopped although its session is alive.
type unresponsiveError struct{ reason string }

// Error implements error.
func (e *unresponsiveError) Error() string { return e.reason }

// pings decides when the command gets a "ping", and whether it still reads all its messages. It is
// safe for concurrent use.
type pings struct {
	timeout time.Duration

	mu         sync.Mutex
	written    int64   // the number of messages so far
	unanswered []int64 // the value of written after each ping without an answer
	answers    bool    // the command has answered a ping, so it must answer all
	behind     bool    // after its last answer, further pings were unanswered
	unhealthy  error   // from the last answer

	now, lastPing time.Duration // counted in ticks
	waiting       bool          // a ping was due since the command's last reply
	waitingSince  time.Duration
}

// count is called before each message is written.
func (p *pings) count(isPing bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.written++
	if isPing {
		p.unanswered = append(p.unanswered, p.written)
	}
}

// tick lets one pingTick pass. It reports whether a ping is due, or that the command must stop.
func (p *pings) tick() (due bool, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.now += pingTick
	if p.answers && p.waiting && p.now-p.waitingSince > p.timeout {
		return false, &unresponsiveError{
			fmt.Sprintf(`the command has not answered "ping" within %v; it hangs, or has missed `+
				"that message", p.timeout),
		}
	}
	interval := pingInterval
	if !p.answers {
		// The pauses double, so pings never fill the pipe of a command that rarely reads. They go on,
		// because a child process may have read the earlier ones.
		interval = max(interval, p.lastPing)
	}
	// A command that has missed only a ping would answer each new one with the number of the one
	// before, which looks right.
	if p.behind || p.now-p.lastPing < interval {
		return false, nil
	}
	if p.lastPing = p.now; !p.waiting {
		p.waiting, p.waitingSince = true, p.now
	}
	return true, nil
}

var errNoPing = errors.New(`no "ping" is waiting for an answer`)

// pong takes an answer. The error is errNoPing, or says that the command must stop.
func (p *pings) pong(read int64, unhealthy string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.unanswered) == 0 {
		return errNoPing
	}
	if want := p.unanswered[0]; read != want {
		return &unresponsiveError{fmt.Sprintf("the command has counted %d messages instead of %d; "+
			"it must count every line, and no other process may read its standard input", read, want)}
	}
	p.unanswered = p.unanswered[1:]
	p.answers, p.behind, p.unhealthy = true, len(p.unanswered) > 0, nil
	p.waiting, p.waitingSince = p.behind, p.now
	if unhealthy != "" {
		p.unhealthy = errors.New(unhealthy)
	}
	return nil
}

// progress notes another reply, after which a command may still have many messages before a ping.
func (p *pings) progress() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.waitingSince = p.now
}

// healthy is the worker's health check.
func (p *pings) healthy(context.Context) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.unhealthy
}

// monitor sends the pings after the first, until the command has no more work.
func (m *Member) monitor() {
	ticker := time.NewTicker(pingTick)
	defer ticker.Stop()
	firstPong := time.After(firstPongTimeout)
	for {
		select {
		case <-firstPong:
			m.allowStart()
			continue
		case <-ticker.C:
		case <-m.lost.Done():
			return
		case <-m.worker.Done():
			return
		}
		due, err := m.pings.tick()
		if err != nil {
			m.lose(err)
		} else if due {
			select {
			case m.outbox <- ping:
			default: // the command is not reading
			}
		}
	}
}

// allowStart lets the worker take partitions, unless the command has said that it is unhealthy. The
// worker's own check may be two seconds old.
func (m *Member) allowStart() {
	if m.pings.healthy(m.lost) == nil {
		m.start()
	}
}

func (m *Member) handlePong(r request) error {
	err := m.pings.pong(*r.Read, r.Unhealthy)
	switch {
	case errors.Is(err, errNoPing):
		return err
	case err != nil:
		m.lose(err)
		return nil
	}
	if unhealthy := r.Unhealthy != ""; unhealthy != m.wasUnhealthy {
		if m.wasUnhealthy = unhealthy; unhealthy {
			fmt.Fprintf(m.stderr, "coordd: the command is unhealthy: %.256q\n", r.Unhealthy)
		} else {
			fmt.Fprintln(m.stderr, "coordd: the command is healthy again")
		}
	}
	m.allowStart()
	return nil
}

// isUnresponsive reports whether the command must stop because of its answers to pings.
func (m *Member) isUnresponsive() bool {
	_, is := errors.AsType[*unresponsiveError](context.Cause(m.lost))
	return is
}
