package fsm

// Machine is one replica of the state. Apply is called by one goroutine, in log order; everything
// else may be called from any goroutine meanwhile.
type Machine struct {
	_ [0]func() // not comparable

	// impl is a *machine. The compiler instantiates every generic type that is reachable from an
	// imported type or from an inlined function again in the importing package. For the tables of
	// the state, that takes about ten seconds per package, so no exported type may lead to them, and
	// exported functions that are small enough to be inlined are marked go:noinline.
	impl any
}

// New makes a machine with an empty state, before the first entry of a log.
//
//go:noinline
func New() *Machine { return &newMachine().Machine }

func newMachine() *machine {
	m := &machine{state: newState()}
	m.impl = m
	return m
}

// machineOf is not a method, because the signatures of methods are reachable from their type.
func machineOf(h *Machine) *machine {
	if h.impl == nil { // a zero Machine, into which a snapshot is restored
		m := new(machine)
		h.impl, m.impl = m, m
	}
	return h.impl.(*machine)
}
