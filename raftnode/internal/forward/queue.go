package forward

import (
	"cmp"
	"slices"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/syncutil"
	"github.com/coordd/coordd/raftnode/internal/frame"
	"github.com/coordd/coordd/raftnode/internal/request"
	"github.com/coordd/coordd/transport"
)

// Requests leave in the order of a fair queue. Order alone cannot help a small request if large
// ones already occupy everything, so these get their own frames and connection, and only a part of
// the numbers, of the room for replies, and of the leader's queue.
const (
	// maxSmallWeight is the weight of the largest small request.
	maxSmallWeight = 32
	// maxLargeWeight is how much a node keeps at the leader in large requests: 1 MiB, or two batches.
	// The rest waits here, where a timeout does not make its outcome unknown.
	maxLargeWeight = 4096
)

func (f *Forwarder) enqueue(c *call) error {
	c.weight = c.Weight()
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return ErrStopping()
	}
	if f.class != request.Keepalives && f.waitingOps+len(c.Ops) > maxWaitingOps {
		f.Metrics.Busy.Add(1)
		return transport.Errorf(command.CodeBusy,
			"this node's request queue is full (%d commands); nothing was proposed; retry after a pause",
			f.waitingOps)
	}
	if f.numbers != nil {
		c.weight += f.replySizes.sum(c.Profiles) / request.BytesPerWeight
	}
	c.large = c.weight > maxSmallWeight
	if f.class == request.Reads {
		c.large = c.Has(command.ClassScan) // may take seconds, and other reads must not wait for it
	}
	f.push(c)
	return nil
}

// push makes a call wait. One with numbers goes first, because it holds back the low-water mark.
// f.mu is held.
func (f *Forwarder) push(c *call) {
	c.state = waiting
	f.waitingOps += len(c.Ops)
	if c.ID.IsZero() {
		f.queue.Push(c, c.weight)
	} else {
		at, _ := slices.BinarySearchFunc(f.retries, c, func(a, b *call) int {
			return cmp.Compare(a.ID.Number, b.ID.Number)
		})
		f.retries = slices.Insert(f.retries, at, c)
	}
	syncutil.Signal(f.wake)
}

// dequeue visits the waiting calls in order, and removes those for which remove returns true. f.mu
// is held.
func (f *Forwarder) dequeue(remove func(*call) bool) {
	visit := func(c *call) bool {
		if !remove(c) {
			return false
		}
		f.waitingOps -= len(c.Ops)
		return true
	}
	f.retries = slices.DeleteFunc(f.retries, visit)
	f.queue.DeleteFunc(visit)
}

// take numbers and returns the calls for the next frame, and the requests to send for them.
func (f *Forwarder) take(remote bool) (calls []*call, requests []request.Request) {
	f.mu.Lock()
	defer f.mu.Unlock()
	now := time.Now()
	if remote && f.frames >= maxFrames || f.pausedUntil.After(now) {
		return nil, nil
	}
	waiting, ops, bytes, weight := f.queue.Len(), 0, 0, 0
	var stop, largeWait bool
	f.dequeue(func(c *call) bool {
		switch {
		case stop || c.large && (largeWait || f.largeWeight >= maxLargeWeight):
		case remote && ops > 0 && c.large != calls[0].large:
		case ops > 0 && (ops+len(c.Ops) > frame.MaxOps || bytes+c.Bytes() > frame.MaxBytes):
			stop = true
		case !f.number(c):
			// Small calls pass one that waits for other large ones. Otherwise they would starve it.
			largeWait, stop = true, !c.large || f.largeWeight == 0
		default:
			ops, bytes, weight = ops+len(c.Ops), bytes+c.Bytes(), weight+c.weight
			f.markSent(c, now)
			calls = append(calls, c)
			return true
		}
		return false
	})
	if len(calls) == 0 {
		return nil, nil
	}
	f.queue.Credit(float64(weight) / float64(max(waiting, 1)))
	if remote {
		f.frames++
	}
	requests = make([]request.Request, len(calls))
	for i, c := range calls {
		requests[i] = c.remainder()
		if c.HasArrival {
			requests[i].Delay = f.MeasureDelay(c.Arrival, remote)
		}
		if f.numbers != nil {
			requests[i].ID.LowWater = f.numbers.lowWater
		}
	}
	return calls, requests
}

// markSent counts a call as in flight. f.mu is held.
func (f *Forwarder) markSent(c *call, now time.Time) {
	if c.sentAt.IsZero() {
		f.movedAt = now
	}
	c.state, c.sentAt = sent, now
	f.inFlight++
	if c.large {
		f.largeWeight += c.weight
	}
}

// number gives a call its numbers if it needs any, and reports whether it may be sent. f.mu is
// held.
func (f *Forwarder) number(c *call) bool {
	if f.numbers == nil || !c.ID.IsZero() {
		return true
	}
	answered := len(c.replies) // under the numbers of a session that was lost
	reserve := min(f.replySizes.sum(c.Profiles[answered:]), maxReservedBytes)
	first, ok := f.numbers.assign(len(c.Ops), reserve, c.large)
	if ok {
		c.ID = command.Request{Session: f.numbers.session, Number: first}
		c.reserved, c.retired = reserve, answered
		f.numbers.retire(c.ID.Session, first, answered, 0)
	}
	return ok
}
