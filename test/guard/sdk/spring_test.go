package sdk

import (
	"net"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/internal/freeport"
)

const springJob = "reports:spring"

var springOutcome = regexp.MustCompile(`(?m)^(\S+Z) (RAN|ALREADY_DONE)$`)

// testSpringReport lets a run fail while another instance waits, and then lets both follow the
// schedule.
func (s sample) testSpringReport(t *testing.T) {
	const name = springJob
	s.testSpringTicks(t)

	guard := statementWith("coordd_fence")
	first := s.start(t, guard)
	await(t, "the first run", func() bool { return s.info(t, name).State == "held" })
	second := s.start(t, nil)
	await(t, "a waiting instance", func() bool { return s.info(t, name).Queued == 1 })
	first.pause(t, guard, func() { second.awaitOutput(t, " RAN") })
	first.awaitOutput(t, stale(name))

	outcomes := func() [][]string {
		return springOutcome.FindAllStringSubmatch(first.output()+second.output(), -1)
	}
	await(t, "three skipped calls", func() bool {
		skipped := 0
		for _, outcome := range outcomes() {
			if outcome[2] == "ALREADY_DONE" {
				skipped++
			}
		}
		return skipped >= 3
	})
	first.terminate(t)
	second.terminate(t)
	ran := map[string]bool{}
	for _, outcome := range outcomes() {
		if tick := outcome[1]; outcome[2] == "RAN" {
			if ran[tick] {
				t.Errorf("the run at %s has succeeded twice", tick)
			}
			ran[tick] = true
		}
	}
}

// testSpringTicks calls the job at chosen seconds of a past minute. It runs at 0, 5, 10 and so on.
func (s sample) testSpringTicks(t *testing.T) {
	expect := func(outcomes string, seconds ...string) {
		t.Helper()
		var times []any
		for _, second := range seconds {
			times = append(times, "2020-01-01T00:00:"+second+"Z")
		}
		sample{s.deployment, s.dir, java("SpringCases")}.start(t, nil, times...).
			expectExit(t, true, "call the job outside a transaction, "+outcomes+"\n")
	}
	// The second run has an early instance, a punctual one and a late one.
	expect("RAN, RAN, ALREADY_DONE, ALREADY_DONE", "00", "04.990", "05", "08.500")
	// After a restart, a call by hand repeats nothing, and does not replace the next run.
	expect("ALREADY_DONE, RAN", "08", "10")
}

// testSpringShutdown stops a web service while its requests and its job wait for locks. The
// requests must succeed, and the job's wait must not delay the exit.
func (s sample) testSpringShutdown(t *testing.T) {
	const gateName, requests = "shop:gate", 8
	rival, err := s.operator.OpenSession(t.Context(), client.SessionOptions{})
	check(t, err)
	defer func() { check(t, rival.Close(t.Context())) }()
	_, err = rival.Lock(t.Context(), springJob)
	check(t, err)
	gate, err := rival.Lock(t.Context(), gateName)
	check(t, err)
	address, err := freeport.Address()
	check(t, err)
	host, port, err := net.SplitHostPort(address)
	check(t, err)
	shop := s.start(t, nil, host, port)
	shop.awaitOutput(t, "serving")

	var running sync.WaitGroup
	defer running.Wait()
	for key := range requests {
		running.Go(func() {
			if body, err := increment(address, strconv.Itoa(key)); err != nil {
				t.Errorf("request %d gave %q and the error %v", key, body, err)
			}
		})
	}
	await(t, "the waits", func() bool {
		return s.info(t, gateName).Queued == requests && s.info(t, springJob).Queued == 1
	})
	check(t, syscall.Kill(shop.PID(), syscall.SIGTERM))
	await(t, "the web server to drain", func() bool {
		connection, err := net.Dial("tcp", address)
		if err == nil {
			_ = connection.Close()
		}
		return err != nil
	})
	check(t, gate.Release(t.Context()))
	await(t, "the exit", func() bool { return !shop.Running() })
	if strings.Contains(shop.output(), "RUNNING_ELSEWHERE") {
		t.Error("the exit was delayed until the end of the job's wait")
	}
}
