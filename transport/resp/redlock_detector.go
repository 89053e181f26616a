package resp

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport/resp/wire"
)

// A Redlock client that treats the nodes as independent servers sends the same SET with the same
// random value to each. The first succeeds and the others fail, so no lock reaches a majority, and
// the client reports only that the lock is taken. The symptom is a SET NX that fails although the
// key has just been set to the same value.
const (
	misuseSampleInterval = time.Second // at most one SET is inspected per interval
	misuseMaxAge         = time.Second // the key must have been set this recently

	// A warning needs several values in one window, because a client may legitimately retry a SET on
	// another node after a failure.
	misuseThreshold = 3
	misuseWindow    = time.Minute

	misuseWarnInterval = 10 * time.Minute

	misuseNoticeTime = time.Hour // how long COORDD.STATUS shows the warning
)

// redlockDetector detects clients that use the nodes as independent Redlock servers.
type redlockDetector struct {
	lastSample atomic.Int64 // Unix time in ns

	mu       sync.Mutex
	suspects []suspectValue
	warned   time.Time
	notice   string // the last warning
}

// notices returns the recent warning, if any, for the node's status.
func (d *redlockDetector) notices(now time.Time) []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.notice == "" || now.Sub(d.warned) > misuseNoticeTime {
		return nil
	}
	return []string{d.notice}
}

// warn records a warning and returns its log message.
func (d *redlockDetector) warn(client, lock string) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	const advice = "a client seems to use the nodes of this cluster as independent Redlock servers, " +
		"so its locks never get a majority; give it one address as its only server, " +
		"or the addresses of --redlock-endpoints"
	d.notice = fmt.Sprintf("%s (client %s, lock %.128q)", advice, client, lock)
	return advice
}

type suspectValue struct {
	value [sha256.Size]byte
	at    time.Time
}

// trySample reports whether the caller may inspect a SET.
func (d *redlockDetector) trySample(now time.Time) bool {
	before := d.lastSample.Load()
	return now.UnixNano()-before >= int64(misuseSampleInterval) &&
		d.lastSample.CompareAndSwap(before, now.UnixNano())
}

// add records a suspicious value, and reports whether a warning is due.
func (d *redlockDetector) add(value []byte, now time.Time) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	sum := sha256.Sum256(value)
	d.suspects = slices.DeleteFunc(d.suspects, func(suspect suspectValue) bool {
		return suspect.value == sum || now.Sub(suspect.at) > misuseWindow
	})
	d.suspects = append(d.suspects, suspectValue{sum, now})
	if len(d.suspects) < misuseThreshold || now.Sub(d.warned) < misuseWarnInterval {
		return false
	}
	d.suspects, d.warned = nil, now
	return true
}

// runSampled runs a SET followed by a read, before the client can release the key, to check whether
// it already had the same value. It returns false, and runs nothing, if this SET is not sampled.
func (c *connection) runSampled(op command.Op, argv [][]byte) bool {
	ttl := requestedTTL(argv)
	if ttl == 0 || !c.server.redlockDetector.trySample(time.Now()) {
		return false
	}
	name, value := command.Name{Database: c.database, Key: string(argv[1])}, slices.Clone(argv[2])
	refused := false
	c.run(op, sizeOf(argv), func(_ *connection, reply command.Reply) answer {
		refused = reply.IsNil()
		return answer{reply: reply}
	})
	read := command.Transaction{Ops: []command.Op{
		command.Get{Name: name},
		command.TimeToLive{Name: name, Form: command.RemainingMilliseconds},
	}}
	c.runUnanswered(read, len(argv[1]), func(c *connection, reply command.Reply) answer {
		if refused && len(reply.Elements) == 2 &&
			string(reply.Elements[0].Text) == string(value) &&
			reply.Elements[1].Integer >= (ttl-misuseMaxAge).Milliseconds() &&
			c.server.redlockDetector.add(value, time.Now()) {
			client := c.net.RemoteAddr().String()
			c.server.config.Logger.Warn(c.server.redlockDetector.warn(client, name.Key),
				"client", client, "lock", name.Key)
		}
		return answer{reply: reply}
	})
	return true
}

// requestedTTL returns the time to live of a SET with NX, and 0 for any other SET.
func requestedTTL(argv [][]byte) (ttl time.Duration) {
	nx := false
	for i := 3; i < len(argv); i++ {
		unit := time.Duration(0)
		switch {
		case is(argv[i], "nx"):
			nx = true
		case is(argv[i], "px"):
			unit = time.Millisecond
		case is(argv[i], "ex"):
			unit = time.Second
		}
		if unit != 0 && i+1 < len(argv) {
			count, _ := wire.ParseInteger(argv[i+1])
			ttl = time.Duration(count) * unit
			i++
		}
	}
	if !nx {
		return 0
	}
	return ttl
}
