//go:build integration

package freeport

import (
	"os/exec"
	"sync"
	"sync/atomic"
	"testing"
)

// A child process has copies of all sockets between fork and exec.
func TestProbeLeavesNothingBoundDuringFork(t *testing.T) {
	address, err := Address()
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	var done atomic.Bool
	for range 4 {
		wg.Go(func() {
			for !done.Load() {
				if err := exec.Command("true").Run(); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	for i := range 1000 {
		if err := Probe(address, true); err != nil {
			t.Errorf("probe %d: %v", i, err)
			break
		}
	}
	done.Store(true)
	wg.Wait()
}
