package suite

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/coordd/coordd/test/jepsen-lite/run"
	"github.com/coordd/coordd/test/jepsen-lite/workload"
)

// WithJobs makes a plan run only the workload jobs, with faults that outlast its TTL and its
// period.
func WithJobs(p *run.Plan) {
	p.Workloads, p.Holders, p.SnapshotEntries = []string{workload.Jobs}, 0, 1000
	p.Hold, p.Calm = 4*time.Second, 2*time.Second
}

// jobs has a run for each kind of fault. It leaves out the clients' clocks, by which a call
// measures its age.
func jobs() (runs []Run) {
	for i, nemeses := range []string{
		"kill-leader,kill-client,kill-client-and-leader,kill-all",
		"pause-leader,pause-client,pause-all,pause-client",
		"isolate-leader,client-leader,client-lag,isolate-all",
		"clock-wall,clock-strobe,clock-rate,kill-leader",
		"quota-full,kill-leader,quota-full",
	} {
		p := plan(3, time.Second, uint64(i+1), strings.Split(nemeses, ",")...)
		WithJobs(&p)
		p.Failpoints = slices.ContainsFunc(p.Nemeses, func(name string) bool {
			return strings.HasPrefix(name, "clock-")
		})
		runs = append(runs, Run{fmt.Sprintf("%02d %s", i+1, nemeses), p})
	}
	return runs
}
