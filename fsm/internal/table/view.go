package table

// Meter is told the cost of each access, in units of about a nanosecond. The cost depends only on
// the rows and on the calls, never on a cache or on the shape of a tree. Measure may panic or
// freeze the view; it is never called while a change is half done.
type Meter interface {
	Measure(cost int)
}

// These costs decide outcomes, and are part of machine version 9.
const (
	costOfLookup = 150
	costOfRow    = 50 // that an iterator visits
	costOfWrite  = 250

	readBytesPerUnit    = 32
	writtenBytesPerUnit = 2
)

// View is the set of readers that one goroutine uses. The zero View has no meter.
type View struct {
	Meter   Meter
	readers []interface{ freeze() }
}

func (v *View) measure(cost int) {
	if v.Meter != nil {
		v.Meter.Measure(cost)
	}
}

// Freeze moves all readers of the view to copies of their tables, in constant time. The tables may
// change from then on, even while an iteration continues. Freeze may run while other views read,
// but not while a table changes or another view is being frozen.
func (v *View) Freeze() {
	for _, r := range v.readers {
		r.freeze()
	}
}
