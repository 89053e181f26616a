package resp

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/transport/transporttest"
)

// logBuffer is a log destination that is safe for concurrent use.
type logBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *logBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *logBuffer) count(what string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Count(l.text.String(), what)
}

// countWarnings sends a pair of requests to two servers of one node in each round, and returns the
// number of warnings.
func countWarnings(t *testing.T, rounds int, requests func(round int) (first, second string)) int {
	log := &logBuffer{}
	synctest.Test(t, func(t *testing.T) {
		node := transporttest.NewNode()
		change := func(config *setup) { config.Logger = slog.New(slog.NewTextHandler(log, nil)) }
		one, two := openInProcess(t, node, change).dial(), openInProcess(t, node, change).dial()
		for round := range rounds {
			first, second := requests(round)
			one.do(first)
			two.do(second)
			time.Sleep(misuseSampleInterval)
		}
	})
	return log.count("independent Redlock servers")
}

// Redlock across the nodes of one cluster never gets a lock, and the libraries do not say why.
func TestRedlockAcrossNodesIsReported(t *testing.T) {
	vote := func(round int) (first, second string) {
		set := fmt.Sprintf("SET lock-%d value-%d NX PX 10000", round, round)
		return set, set
	}
	if got := countWarnings(t, 3*misuseThreshold, vote); got != 1 {
		t.Errorf("%d warnings, want 1", got)
	}
}

// Other workloads show the same symptom, but only briefly or for one value.
func TestRedlockDetectorHasNoFalsePositives(t *testing.T) {
	for what, requests := range map[string]func(round int) (first, second string){
		"contention": func(round int) (first, second string) {
			return fmt.Sprintf("SET lock-%d a-%d NX PX 10000", round, round),
				fmt.Sprintf("SET lock-%d b-%d NX PX 10000", round, round)
		},
		"a leader that repeats its value": func(int) (first, second string) {
			return "SET leader me NX PX 1500", "SET leader me NX PX 1500"
		},
		"a few retries on another node": func(round int) (first, second string) {
			set := fmt.Sprintf("SET lock-%d value-%d NX PX 10000", round, round)
			if round >= misuseThreshold-1 {
				return set, "PING"
			}
			return set, set
		},
		"keys without expiry": func(round int) (first, second string) {
			set := fmt.Sprintf("SET lock-%d value-%d NX", round, round)
			return set, set
		},
	} {
		if got := countWarnings(t, 3*misuseThreshold, requests); got != 0 {
			t.Errorf("%s: %d warnings, want none", what, got)
		}
	}
}
