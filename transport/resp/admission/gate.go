package admission

import "time"

// Gate admits every connection immediately.
type Gate struct{}

// Place is the result of Gate.Enter.
type Place struct{}

// NewGate returns a Gate.
func NewGate(int) *Gate { return &Gate{} }

// Enter returns immediately.
func (*Gate) Enter() *Place { return &Place{} }

// Observe does nothing.
func (*Gate) Observe(time.Duration) {}

// Pace does nothing.
func (*Gate) Pace(int64) {}

// Paced returns 0.
func (*Gate) Paced() int64 { return 0 }

// Waited returns 0.
func (*Gate) Waited() int64 { return 0 }

// Leave does nothing.
func (*Place) Leave() {}

// Delayed returns false.
func (*Place) Delayed() bool { return false }
