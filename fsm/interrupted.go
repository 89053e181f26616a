package fsm

// InterruptedAt returns the zero-based offset, within its entry, of the command during which Apply
// panicked. ok is false if the panic came before the first command. The result is meaningful only
// after a panic, when the state is inconsistent and must not be used for anything else.
func (h *Machine) InterruptedAt() (offset int, ok bool) {
	m := machineOf(h)
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.running - 1, m.running > 0
}
