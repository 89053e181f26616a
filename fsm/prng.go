package fsm

// prng is a deterministic random number generator (SplitMix64).
type prng uint64

func (r *prng) next() uint64 {
	*r += 0x9e3779b97f4a7c15
	z := uint64(*r)
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}

// intN returns a number in [0, n).
func (r *prng) intN(n int) int { return int(r.next() % uint64(n)) }

// sample picks indexes in [0, size): count distinct ones, or -count that may repeat.
func (r *prng) sample(size int, count int64) []int {
	switch {
	case size == 0 || count == 0:
		return nil
	case count < 0:
		indexes := make([]int, -count)
		for i := range indexes {
			indexes[i] = r.intN(size)
		}
		return indexes
	}
	// Floyd's algorithm: each round picks from a growing range, and takes the end of the range if the
	// pick is a duplicate. All subsets are equally likely, and no retries are needed.
	wanted := int(min(int64(size), count))
	indexes, taken := make([]int, 0, wanted), make(map[int]none, wanted)
	for end := size - wanted; end < size; end++ {
		index := r.intN(end + 1)
		if _, duplicate := taken[index]; duplicate {
			index = end
		}
		taken[index] = none{}
		indexes = append(indexes, index)
	}
	return indexes
}
