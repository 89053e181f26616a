package script

import "math"

// The additional steps of Budget.Weighted. They are part of machine version 8.
const (
	bytesPerStep        = 64 // of memory that is allocated
	scannedBytesPerStep = 8  // of a text that is processed byte by byte
	stepsPerBuiltin     = 2
	stepsPerConversion  = 6 // between a number and its text
	stepsPerTable       = 8
	stepsPerItem        = 4  // that is added to a table
	stepsPerField       = 48 // in addition, unless it is appended to the list
	stepsPerProbe       = 4
)

// weigh takes steps that only a weighted budget counts.
func (r *runner) weigh(steps int) {
	if r.limit.Weighted {
		r.step(steps)
	}
}

// weighScan takes the steps of processing a text byte by byte.
func (r *runner) weighScan(text string) { r.weigh(len(text) / scannedBytesPerStep) }

// weighDigits takes the steps of an exact conversion between a number and decimal digits, which
// needs long arithmetic when the exponent is large.
func (r *runner) weighDigits(number float64) {
	_, exponent := math.Frexp(number)
	if exponent = max(exponent, -exponent); exponent > 64 {
		r.weigh(exponent)
	}
}

// weighProbes takes the steps of walking the collision chains of a table. Lua's hash function is
// weak, so they can be long.
func (r *runner) weighProbes(t *table) {
	r.weigh(stepsPerProbe * t.layout.probed)
	t.layout.probed = 0
}

// toText is value.toText with its steps.
func (r *runner) toText(v value) (string, bool) {
	if v.kind == kindNumber {
		r.weigh(stepsPerConversion)
	}
	return v.toText()
}

// callBuiltin runs a library function.
func (r *runner) callBuiltin(id Builtin, line uint32, arguments []value) []value {
	r.weigh(stepsPerBuiltin + len(arguments)/2)
	return builtins[id].run(r, line, arguments)
}
