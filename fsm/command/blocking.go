package command

import "github.com/coordd/coordd/fsm/internal/versions"

// The kinds of blocking pops. They cannot be part of a transaction or script.
const (
	KindPopWait   Kind = 384
	KindPopFinish Kind = 385
)

// PopClaimMilliseconds is how long elements stay reserved for a waiter that was served. If its node
// has not sent PopFinish by then, they return to their key.
const PopClaimMilliseconds = 5000

// PopWait runs a pop. If there is no element, it queues the pop on its keys and returns a map with
// the fields "queued" and "waiter". The command that next adds an element also runs the pop that
// has waited longest. The waiter is removed when the session of the request ends.
type PopWait struct {
	Op Op `inspect:"command"` // a ListPop, ListMove or SortedPop
}

// Kind implements Op.
func (PopWait) Kind() Kind { return KindPopWait }

// ReadOnly implements Op.
func (PopWait) ReadOnly() bool { return false }

func (o *PopWait) code(c *coder) {
	c.inner(&o.Op, func(kind Kind) bool {
		return kind == KindListPop || kind == KindListMove || kind == KindSortedPop
	})
}

// PopFinish removes a waiter of PopWait. It returns the reply of the pop, or a nil array if the
// waiter was not served or does not exist.
type PopFinish struct {
	Waiter WaiterID `inspect:"waiter"`
	// Discard means that the client has gone. Popped elements then return to their key.
	Discard bool `inspect:"discard"`
}

// Kind implements Op.
func (PopFinish) Kind() Kind { return KindPopFinish }

// ReadOnly implements Op.
func (PopFinish) ReadOnly() bool { return false }

func (o *PopFinish) code(c *coder) {
	c.position(&o.Waiter)
	c.Bool(&o.Discard)
}

func init() {
	introduce(versions.Capacity, "pop_wait", anywhere[PopWait], dependsOnParts,
		func(o PopWait, p Profile) Profile { return p.wrapping(o.Op) }, noEvents)
	introduce[PopFinish](versions.Capacity, "pop_finish", nowhere, keeps, point, noEvents)
}
