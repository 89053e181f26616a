package metrics

import (
	"sort"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/coordd/coordd/fsm/command"
)

const (
	maxSamples   = 8192 // per history
	errorDivisor = 100  // the error is at most age/errorDivisor
)

// history maps increasing numbers, such as tokens, to the time at which they were issued. It keeps
// all recent samples and thins out older ones, so the error is a small fraction of the age.
type history struct{ samples []sample }

type sample struct {
	number uint64
	at     command.Instant
}

// record notes that number was issued at the given time. It ignores numbers that are not new.
func (h *history) record(number uint64, at command.Instant) {
	if len(h.samples) > 0 {
		if last := h.samples[len(h.samples)-1]; number <= last.number || at == last.at {
			return
		}
	}
	if len(h.samples) == maxSamples {
		h.thin()
	}
	h.samples = append(h.samples, sample{number, at})
}

// thin drops samples whose neighbors are close together relative to their age. A few thousand
// samples cover any number of years.
func (h *history) thin() {
	newest := h.samples[len(h.samples)-1]
	kept := h.samples[:1]
	for i := 1; i < len(h.samples)-1; i++ {
		if next := h.samples[i+1].at; next-kept[len(kept)-1].at > (newest.at-next)/errorDivisor {
			kept = append(kept, h.samples[i])
		}
	}
	h.samples = append(kept, newest)
}

// when returns the time at which number was issued. It is unknown before the first sample.
func (h *history) when(number uint64) (at command.Instant, known bool) {
	i := sort.Search(len(h.samples), func(i int) bool { return h.samples[i].number > number })
	if i == 0 {
		return 0, false
	}
	return h.samples[i-1].at, true
}

// bounds are the upper bounds of the buckets, in milliseconds of replicated time.
var bounds = [...]command.Instant{
	1, 5, 20, 100, 500, 1000, 2500, 10_000, 30_000, 60_000, 300_000, 1_800_000, 7_200_000,
}

// durations is a histogram.
type durations struct {
	buckets [len(bounds) + 1]uint64
	sum     command.Instant
}

func (d *durations) add(took command.Instant) {
	took = max(took, 0)
	i := 0
	for i < len(bounds) && took > bounds[i] {
		i++
	}
	d.buckets[i]++
	d.sum += took
}

func (d *durations) metric(description *prometheus.Desc, labels ...string) prometheus.Metric {
	const perSecond = 1000
	below, count := make(map[float64]uint64, len(bounds)), uint64(0)
	for i, n := range d.buckets {
		count += n
		if i < len(bounds) {
			below[float64(bounds[i])/perSecond] = count
		}
	}
	return prometheus.MustNewConstHistogram(description, count, float64(d.sum)/perSecond, below,
		labels...)
}
