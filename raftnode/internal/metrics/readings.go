package metrics

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/coordd/coordd/fsm/command"
)

// Latencies returns the bucket counts of the commit and log write histograms. The counts are not
// cumulative, and the last bucket has no upper bound.
func (m *Metrics) Latencies() (commit, write [16]int64) {
	return bucketsOf(m.commit), bucketsOf(m.write)
}

func bucketsOf(histogram prometheus.Histogram) (counts [16]int64) {
	var metric dto.Metric
	if histogram.Write(&metric) != nil {
		return counts
	}
	buckets, below := metric.GetHistogram().GetBucket(), uint64(0)
	for i, bucket := range buckets[:min(len(buckets), len(counts)-1)] {
		counts[i], below = int64(bucket.GetCumulativeCount()-below), bucket.GetCumulativeCount()
	}
	counts[len(counts)-1] = int64(metric.GetHistogram().GetSampleCount() - below)
	return counts
}

// GrantTimes returns a function that looks up when a token was granted, without taking a lock. The
// result may be early by 1% of its age. Tokens from before the node's first applied grant are
// unknown.
func (l *Locks) GrantTimes() func(command.Token) (command.Instant, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	grants := history{slices.Clone(l.grants.samples)}
	return func(token command.Token) (command.Instant, bool) { return grants.when(uint64(token)) }
}
