package fsm

// InterruptedAt gives the place in its entry, from 0, of the command during which Apply panicked.
// It is not ok if the panic came before the first command. It has a meaning only after a panic,
// when the state is half changed and must not be used for anything else.
func (m *Machine) InterruptedAt() (place int, ok bool) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.running - 1, m.running > 0
}
