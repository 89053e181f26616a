package admission

import "time"

const (
	// A single command is slow when it takes longer than so many of the fastest ones, and than
	// slowAtLeast. The leader slows pipelines by the same rule.
	slowCommands = 3
	slowAtLeast  = 5 * time.Millisecond
	// forgetting is within about how many commands the fastest one is forgotten.
	forgetting = 1024

	// For pacedFor after a slow command, long runs of answers share bytesPerProcessor a second.
	pacedFor          = 250 * time.Millisecond
	bytesPerProcessor = 32 << 20
	// mostPause bounds one pause, however many clients share those bytes.
	mostPause = 250 * time.Millisecond
)

// Observe is told how long a single write took, from any connection, without its wait at the gate.
func (g *Gate) Observe(took time.Duration) {
	if g == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if took < g.fastest || g.fastest == 0 {
		g.fastest = took
	} else {
		g.fastest += min(took-g.fastest, g.fastest) / forgetting
	}
	switch {
	case took > max(slowCommands*g.fastest, slowAtLeast):
		g.places, g.slowAt = max(g.places-1, g.least), time.Now()
	case g.waiting.Len() > 0:
		g.places = min(g.places+0.5, mostPlaces)
	}
}

// Pace pauses a connection that has written so many bytes of a long run of answers and has more of
// them, while single commands are slow. The pause lasts 250 ms at most.
func (g *Gate) Pace(bytes int64) {
	if g == nil {
		return
	}
	time.Sleep(g.pause(bytes, time.Now()))
}

func (g *Gate) pause(bytes int64, now time.Time) time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	if now.Sub(g.slowAt) > pacedFor {
		return 0
	}
	pause := max(g.pacedTo.Sub(now), 0) + time.Duration(float64(bytes)*g.byteTime)
	pause = min(pause, mostPause)
	g.pacedTo = now.Add(pause)
	g.paced++
	return pause
}

// Paced counts the pauses that Pace has made.
func (g *Gate) Paced() int64 {
	if g == nil {
		return 0
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.paced
}
