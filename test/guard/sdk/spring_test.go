package sdk

import (
	"regexp"
	"strconv"
	"testing"
)

var springOutcome = regexp.MustCompile(`(?m)^(\d+) (RAN|ALREADY_DONE)$`)

// testSpringReport lets a run fail while another instance waits, and then lets both follow the
// schedule.
func (s sample) testSpringReport(t *testing.T) {
	const name, periodSeconds = "reports:spring", 5
	sample{s.deployment, s.dir, java("SpringCases")}.start(t, nil).
		expectExit(t, true, "call the job outside a transaction, then RAN")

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
	ran := map[int]bool{}
	for _, outcome := range outcomes() {
		began, err := strconv.Atoi(outcome[1])
		check(t, err)
		if run := began / periodSeconds; outcome[2] == "RAN" {
			if ran[run] {
				t.Errorf("the run at %d has succeeded twice", run*periodSeconds)
			}
			ran[run] = true
		}
	}
}
