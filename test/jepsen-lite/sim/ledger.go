package main

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/coordd/coordd/internal/testkit/jsonl"
)

// ledger remembers which seeds were played with which build, one line of JSON each. Only valid ones count as played; the others are played again.
type ledger struct {
	path string
	done map[uint64]bool // seeds that were valid with this build
	all  int             // valid plays of any build
	// faults and simulated sum up what those of this build were.
	faults    map[string]int
	simulated time.Duration
}

// line is one play.
type line struct {
	Build       string `json:"build"`
	Commit      string `json:"commit"`
	Seed        uint64 `json:"seed"`
	Verdict     string `json:"verdict"`
	Fingerprint string `json:"fingerprint"`
	TookMs      int64  `json:"took_ms"`
	SimulatedMs int64  `json:"simulated_ms"`
	// Faults says how often each kind of fault was injected.
	Faults map[string]int `json:"faults,omitempty"`
}

// openLedger reads a ledger, and creates its directory.
func openLedger(path, build string) (*ledger, error) {
	l := &ledger{path: path, done: make(map[uint64]bool), faults: make(map[string]int)}
	lines, err := jsonl.Read[line](path)
	if err != nil {
		return nil, fmt.Errorf("read the ledger: %w", err)
	}
	for _, one := range lines {
		if one.Verdict != "valid" {
			continue
		}
		l.all++
		if one.Build == build {
			l.add(one)
		}
	}
	return l, os.MkdirAll(filepath.Dir(path), 0o755)
}

// add counts a valid play of this build, once for each seed.
func (l *ledger) add(one line) {
	if l.done[one.Seed] {
		return
	}
	l.done[one.Seed] = true
	l.simulated += time.Duration(one.SimulatedMs) * time.Millisecond
	for name, count := range one.Faults {
		l.faults[name] += count
	}
}

// note adds a play.
func (l *ledger) note(one line) error {
	if err := jsonl.Append(l.path, one); err != nil {
		return fmt.Errorf("write the ledger: %w", err)
	}
	if one.Verdict == "valid" {
		l.all++
		l.add(one)
	}
	return nil
}
