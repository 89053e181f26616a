package client

import (
	"cmp"

	"github.com/coordd/coordd/client/internal/conn"
	"github.com/coordd/coordd/transport/resp/wire"
)

// call is an encoded request, with what all its attempts share.
type call struct {
	request   []byte
	queues    bool             // the answer may be a place in a queue
	fullGrant bool             // the answer must not be a short grant
	arrived   func(wire.Value) // see [conn.Call.Arrived]
	job       *job             // of an acquire; nil for a plain lock
	slot      slot             // of an acquire; the first attempt takes it
}

// callAttempt is one attempt at a call. It contains the slot, which would otherwise cost an
// allocation.
type callAttempt struct {
	conn.Call
	slot slot

	job     *job
	ageless []byte // the request without the age of the job's call
}

// stamp brings the request up to date. It is called once a connection is ready, because the cluster
// takes any delay after that for a later start of the job's call.
func (a *callAttempt) stamp(clock leaseClock) {
	if a.job.hasAge() {
		a.Request = a.job.withAge(a.ageless, clock.now())
	}
}

func (c *Client) newAttempt(how patience, of *call) *callAttempt {
	attempt := &callAttempt{slot: of.slot.take(), Call: conn.Call{
		Request: of.request, FullGrant: of.fullGrant, Arrived: of.arrived,
		Repeatable: how.repeat, HarmlessLate: how.harmlessLate,
		Timeout: cmp.Or(how.timeout, c.options.AttemptTimeout),
	}}
	attempt.Slot, attempt.job, attempt.ageless = &attempt.slot, of.job, of.request
	if of.queues {
		attempt.PushKey = waiterOf
	}
	return attempt
}
