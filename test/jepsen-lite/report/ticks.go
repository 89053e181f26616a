package report

import (
	"fmt"
	"strings"
	"time"
)

// maxTicks is the maximum number of labels on a time axis.
const maxTicks = 12

// ticks returns tick positions at round offsets from start, and their labels. zoom.js uses the same
// algorithm.
func ticks(begin, end, start int64) (at []int64, labels []string) {
	step := int64(time.Millisecond)
	for power := step; (end-begin)/step > maxTicks; {
		switch step {
		case power:
			step = 2 * power
		case 2 * power:
			step = 5 * power
		default:
			power *= 10
			step = power
		}
	}
	for next := start + (begin-start+step-1)/step*step; next <= end; next += step {
		at = append(at, next)
		seconds := strings.TrimRight(fmt.Sprintf("%.3f", float64(next-start)/1e9), "0")
		labels = append(labels, strings.TrimSuffix(seconds, ".")+" s")
	}
	return at, labels
}
