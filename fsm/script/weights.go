package script

import "math"

// The additional steps of Budget.Weighted. They are part of machine version 8.
const (
	bytesPerStep        = 64 // of memory that is allocated
	scannedBytesPerStep = 8  // of a string that is processed byte by byte
	stepsPerBuiltin     = 2
	stepsPerConversion  = 6 // between a number and a string
	stepsPerTable       = 8
	stepsPerItem        = 4  // that is added to a table
	stepsPerField       = 48 // in addition, unless it is appended to the list
	stepsPerProbe       = 4

	stepsPerCall        = 6   // of a closure, without its arguments and slots
	stepsPerClosure     = 6   // that is created
	stepsPerCatch       = 60  // of an error by pcall
	stepsPerUnwoundCall = 100 // that a caught error ends
	stepsPerMultiply    = 12  // of two extended-precision numbers
	stepsPerMatcher     = 24  // that is created
	matchesPerStep      = 3   // bytes or pattern items that the pattern matcher compares
)

// weigh charges steps that only a weighted budget counts.
func (r *runner) weigh(steps int) {
	if r.limit.Weighted {
		r.step(steps)
	}
}

// weighScan charges for processing a string byte by byte.
func (r *runner) weighScan(text string) { r.weigh(len(text) / scannedBytesPerStep) }

// weighDigits charges for an exact conversion between a number and decimal digits, which needs
// multi-precision arithmetic if the exponent is large.
func (r *runner) weighDigits(number float64) {
	_, exponent := math.Frexp(number)
	if exponent = max(exponent, -exponent); exponent > 64 {
		r.weigh(exponent)
	}
}

// weighProbes charges for traversing the collision chains of a table. Lua's hash function is weak,
// so they can be long.
func (r *runner) weighProbes(t *table) {
	r.weigh(stepsPerProbe * t.layout.probed)
	t.layout.probed = 0
}

// toText calls value.toText and charges for it.
func (r *runner) toText(v value) (string, bool) {
	if v.kind == kindNumber {
		r.weigh(stepsPerConversion)
	}
	return v.toText()
}

// callBuiltin runs a library function. site is the call; see runner.site.
func (r *runner) callBuiltin(id Builtin, site *Expression, arguments []value) []value {
	r.site = site
	r.weigh(stepsPerBuiltin + len(arguments)/2)
	return builtins[id].run(r, site.Line, arguments)
}

// Measurer is a Caller that is told of work which steps do not cover: hashing the keys of tables,
// searching for their length, and copying the reply. The unit is about a nanosecond.
type Measurer interface {
	Measure(cost int)
}

// The costs that a Measurer is told. They are part of machine version 9.
const (
	costOfSearch       = 20 // for a key among the fields of a table
	costOfProbe        = 10 // in the search for a table's length
	hashedBytesPerUnit = 16
	copiedBytesPerUnit = 4
)

func (r *runner) measure(cost int) {
	if r.measurer != nil {
		r.measurer.Measure(cost)
	}
}
