package fsm

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// handler says how the machine runs one kind of command and how it accounts for the work. Apart
// from unbounded, the accounting decides outcomes in the log, so changing it for a released kind
// requires a new machine version.
type handler struct {
	write func(*effects, command.Op) command.Reply // nil if the kind only reads
	read  func(*view, command.Op) command.Reply    // nil if the kind always writes

	// estimateRows predicts how many rows a read visits. Nodes use it to keep long reads out of the
	// log, and versions before Capacity to refuse them in scripts and transactions.
	estimateRows func(*reader, command.Op) int
	// upfrontRows returns the rows that are counted before a read starts, because the read does not
	// count them with view.visit. nil counts one row.
	upfrontRows func(*view, command.Op) int
	// unbounded reports that the size of the data does not bound the work of a read, which is then
	// metered outside the log too. nil means never.
	unbounded func(command.Op) bool
	// meteredFrom is the machine version from which the kind's effort is counted, or 0 for never.
	meteredFrom uint32
}

// handlers is indexed by kind.
var handlers []*handler

var noHandler handler

// handlerOf returns the handler for op, or an empty one if op is malformed or has none.
func handlerOf(op command.Op) *handler {
	_, malformed := op.(command.Malformed)
	if kind := int(op.Kind()); !malformed && kind < len(handlers) && handlers[kind] != nil {
		return handlers[kind]
	}
	return &noHandler
}

// registration sets the options of the handler for ops of type T.
type registration[T command.Op] struct{ handler *handler }

// register creates the handler for T unless it exists. Every kind that was introduced after the
// first machine version is metered.
func register[T command.Op]() registration[T] {
	var zero T
	kind := int(zero.Kind())
	handlers = append(handlers, make([]*handler, max(0, kind+1-len(handlers)))...)
	if handlers[kind] == nil {
		handlers[kind] = new(handler)
		if command.SinceOf(zero) > versions.Initial {
			handlers[kind].meteredFrom = versions.Metering
		}
	}
	return registration[T]{handlers[kind]}
}

// writes registers the function that applies ops of type T that may change the state.
func writes[T command.Op](run func(*effects, T) command.Reply) registration[T] {
	r := register[T]()
	r.handler.write = func(e *effects, op command.Op) command.Reply { return run(e, op.(T)) }
	return r
}

// reads registers the function that answers read-only ops of type T, and their row estimate.
func reads[T command.Op](
	answer func(*view, T) command.Reply,
	estimateRows func(*reader, T) int,
) registration[T] {
	r := register[T]()
	r.handler.read = func(v *view, op command.Op) command.Reply { return answer(v, op.(T)) }
	r.handler.estimateRows = func(s *reader, op command.Op) int { return estimateRows(s, op.(T)) }
	return r
}

// oneRow is the row estimate of a read that visits few rows or that has limits of its own.
func oneRow[T command.Op](*reader, T) int { return 1 }

// meterFrom meters a kind of the first machine version from the given version on. The other kinds
// of the first version are bounded by the limits on their arguments.
func (r registration[T]) meterFrom(version uint32) registration[T] {
	r.handler.meteredFrom = version
	return r
}

// upfront sets handler.upfrontRows.
func (r registration[T]) upfront(rows func(*view, T) int) registration[T] {
	r.handler.upfrontRows = func(v *view, op command.Op) int { return rows(v, op.(T)) }
	return r
}

// upfrontFixed is upfront with a constant.
func (r registration[T]) upfrontFixed(rows int) registration[T] {
	return r.upfront(func(*view, T) int { return rows })
}

// unboundedIf sets handler.unbounded.
func (r registration[T]) unboundedIf(unbounded func(T) bool) {
	r.handler.unbounded = func(op command.Op) bool { return unbounded(op.(T)) }
}

func always[T command.Op](T) bool { return true }
