package fsm

// MeasuredEffort returns what the tables have measured of the last command.
func MeasuredEffort(h *Machine) int64 { return int64(machineOf(h).state.meter.measured) }
