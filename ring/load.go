package ring

import "math"

// MaxLoad is the largest sample of a partition's load. The unit is the caller's.
const MaxLoad = 1_000_000_000_000

const (
	// loadScale is the fixed-point factor of a Load, so that small samples can be averaged.
	loadScale = 16
	// loadMemory is the reciprocal of a new sample's weight in the averages.
	loadMemory = 4
	// longMemory is the same for Load.LongMean.
	longMemory = 16
	// minSamples is the number of samples from which the deviation means something.
	minSamples = 3
)

// Load estimates the load of a partition from periodic samples. The zero value has no samples. The
// fields are exported so that they can be stored; change them only with [Load.Add].
type Load struct {
	Mean      uint64 // moving average, in sixteenths of the samples' unit
	Deviation uint64 // moving standard deviation of a sample, in the same unit
	LongMean  uint64 // moving average over more samples
	Samples   uint8  // stops counting at 16
}

// Add returns the estimate after another sample. A sample above [MaxLoad] counts as MaxLoad.
func (l Load) Add(sample uint64) Load {
	sample = min(sample, MaxLoad) * loadScale
	if l.Samples == 0 {
		return Load{Mean: sample, LongMean: sample, Samples: 1}
	}
	long := min(uint64(l.Samples)+1, longMemory)
	n := min(long, loadMemory)
	deviations := min(uint64(l.Samples), loadMemory) // the first sample has none
	variance := float64(square(l.Deviation)*float64(deviations-1)) +
		square(max(sample, l.Mean)-min(sample, l.Mean))
	return Load{
		Mean:      (l.Mean*(n-1) + sample) / n,
		Deviation: uint64(math.Sqrt(variance / float64(deviations))),
		LongMean:  (l.LongMean*(long-1) + sample + long/2) / long,
		Samples:   uint8(long),
	}
}

// Value returns the average load in the unit of the samples, rounded.
func (l Load) Value() uint64 { return (l.Mean + loadScale/2) / loadScale }

// square returns n*n. The outer conversion keeps the compiler from fusing the product with a later
// addition, which would round differently on some processors.
func square(n uint64) float64 { return float64(float64(n) * float64(n)) }
