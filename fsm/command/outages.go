package command

import "github.com/coordd/coordd/fsm/internal/versions"

const kindOutages Kind = 9

// Outages sets the total time for which the replicated clock has stood still. Replicated time plus
// that total is the elapsed time, on which minimum hold times and the periods of jobs are counted.
// The total never falls, so a repeated op has no effect. The reply is OK.
type Outages struct {
	TotalMilliseconds int64 `inspect:"total_ms"`
}

// Kind implements Op.
func (Outages) Kind() Kind { return kindOutages }

// ReadOnly implements Op.
func (Outages) ReadOnly() bool { return false }

func (o *Outages) code(c *coder) { c.Int(&o.TotalMilliseconds) }

func init() {
	introduce[Outages](versions.Jobs, "outages", nowhere, keeps, point, noEvents)
}
