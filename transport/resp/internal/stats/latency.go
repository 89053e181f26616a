package stats

import (
	"slices"
	"sync"
	"time"
)

const maxLatencySamples = 160

// LatencyHistory holds the highest latency of each recent second that had a slow request.
type LatencyHistory struct {
	mu      sync.Mutex
	samples []LatencySample
}

// LatencySample is the highest latency within one second.
type LatencySample struct {
	Second int64 // Unix time
	Max    time.Duration
}

// Add records a slow request.
func (h *LatencyHistory) Add(at time.Time, latency time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if last := len(h.samples) - 1; last >= 0 && h.samples[last].Second >= at.Unix() {
		h.samples[last].Max = max(h.samples[last].Max, latency)
		return
	}
	if len(h.samples) == maxLatencySamples {
		h.samples = slices.Delete(h.samples, 0, 1)
	}
	h.samples = append(h.samples, LatencySample{at.Unix(), latency})
}

// Samples returns the history, oldest first, and the highest latency in it.
func (h *LatencyHistory) Samples() (samples []LatencySample, highest time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, sample := range h.samples {
		highest = max(highest, sample.Max)
	}
	return slices.Clone(h.samples), highest
}

// Reset clears the history, and reports whether it had samples.
func (h *LatencyHistory) Reset() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	had := len(h.samples) > 0
	h.samples = nil
	return had
}
