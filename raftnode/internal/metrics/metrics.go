package metrics

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Metrics counts what one node does. New makes it; it is a prometheus.Collector. Every method may be called from any goroutine.
type Metrics struct {
	Commands         counter // commands that this node's machine ran, of all nodes' doors
	Entries          counter // log entries that this node's machine ran
	Sealed           counter // log entries that this node sealed as leader
	ReadRounds       counter // rounds that proved leadership, as leader
	Reads            counter // read requests answered in those rounds
	Forwarded        counter // commands and reads that this node sent to another one
	Again            counter // commands proposed anew, because they would have given a name a second owner in one entry or were sealed in another term
	Resent           counter // commands sent again under their numbers after a failure
	LeaderChanges    counter // new leaders this node saw
	SurplusDroppedMs counter // ms of leader time that were dropped because nothing had committed
	Busy             counter // requests refused because too much was under way
	LongCommands     counter // commands that kept this node's machine long
	UnknownOutcomes  counter // requests whose fate could not be told
	HeldUp           counter // Redis commands that were undone because they came late
	Stalls           counter // writes for which this leader let another lead
	EarlyElections   counter // elections that this node started for a dead or silent leader
	ReadinessLosses  counter // times that this node stopped being ready

	Locks Locks // what happened to locks, by their class
	Pools Pools
	Jobs  Jobs
	Disk  Disk

	queued atomic.Int64
	apply  prometheus.Histogram
	commit prometheus.Histogram
	entry  prometheus.Histogram
	write  prometheus.Histogram

	slowCommits, slowWrites counter
}

// The thresholds of the alerts CoorddSlowCommits and CoorddSlowDisk. Counters of what exceeds them
// serve collectors that drop histograms, such as the CloudWatch agent.
const (
	slowCommit = 250 * time.Millisecond
	slowWrite  = 100 * time.Millisecond
)

// counter is a number that only grows.
type counter struct{ value atomic.Uint64 }

// Add raises the counter.
func (c *counter) Add(n int) { c.value.Add(uint64(n)) }

// Load reads it.
func (c *counter) Load() uint64 { return c.value.Load() }

// New makes metrics that start at zero.
func New() *Metrics {
	return &Metrics{
		apply: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "coordd_apply_seconds", Help: "Time to apply one log entry to the state machine.",
			Buckets: prometheus.ExponentialBuckets(10e-6, 4, 9),
		}),
		commit: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name:    "coordd_commit_seconds",
			Help:    "Commit latency: time from proposing a log entry until the leader has applied it.",
			Buckets: prometheus.ExponentialBuckets(100e-6, 2, 15),
		}),
		entry: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "coordd_entry_commands", Help: "Commands per log entry that this node proposed as leader.",
			Buckets: prometheus.ExponentialBuckets(1, 2, 13),
		}),
		write: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name:    "coordd_log_write_seconds",
			Help:    "Disk latency: time to write and fsync log entries on this node.",
			Buckets: prometheus.ExponentialBuckets(100e-6, 2, 15),
		}),
	}
}

// Applied counts an entry that the machine has run.
func (m *Metrics) Applied(commands int, took time.Duration) {
	m.Entries.Add(1)
	m.Commands.Add(commands)
	m.apply.Observe(took.Seconds())
}

// EntrySealed counts an entry that the proposer has sealed.
func (m *Metrics) EntrySealed(commands int) {
	m.Sealed.Add(1)
	m.entry.Observe(float64(commands))
}

// EntryCommitted measures one from seal to result.
func (m *Metrics) EntryCommitted(took time.Duration) {
	m.commit.Observe(took.Seconds())
	if took > slowCommit {
		m.slowCommits.Add(1)
	}
}

// LogWritten measures a write to the log.
func (m *Metrics) LogWritten(took time.Duration) {
	m.write.Observe(took.Seconds())
	if took > slowWrite {
		m.slowWrites.Add(1)
	}
}

// SetQueued tells how many commands wait at the proposer.
func (m *Metrics) SetQueued(commands int) { m.queued.Store(int64(commands)) }

// row is one counter under its exported name.
type row struct {
	description *prometheus.Desc
	of          func(*Metrics) *counter
}

func newRow(name, help string, of func(*Metrics) *counter) row {
	return row{prometheus.NewDesc(name, help, nil, nil), of}
}

var rows = []row{
	newRow("coordd_commands_total",
		"Commands applied by this node's state machine.",
		func(m *Metrics) *counter { return &m.Commands }),
	newRow("coordd_log_entries_total",
		"Log entries applied by this node's state machine.",
		func(m *Metrics) *counter { return &m.Entries }),
	newRow("coordd_sealed_entries_total",
		"Log entries that this node proposed as leader.", func(m *Metrics) *counter { return &m.Sealed }),
	newRow("coordd_read_rounds_total",
		"Quorum checks by this leader, each of which serves all pending reads.",
		func(m *Metrics) *counter { return &m.ReadRounds }),
	newRow("coordd_reads_total",
		"Read requests served after a quorum check.", func(m *Metrics) *counter { return &m.Reads }),
	newRow("coordd_forwarded_total", "Requests this node forwarded to its leader.", func(m *Metrics) *counter { return &m.Forwarded }),
	newRow("coordd_again_total",
		"Commands proposed again because the first proposal had no effect.",
		func(m *Metrics) *counter { return &m.Again }),
	newRow("coordd_resent_total",
		"Requests resent with the same request number after a failure.",
		func(m *Metrics) *counter { return &m.Resent }),
	newRow("coordd_leader_changes_total",
		"Leader changes that this node has seen.", func(m *Metrics) *counter { return &m.LeaderChanges }),
	newRow("coordd_slow_commits_total", "Log entries that took over 250 ms to commit on this leader.",
		func(m *Metrics) *counter { return &m.slowCommits }),
	newRow("coordd_slow_log_writes_total", "Writes to this node's log that took over 100 ms.",
		func(m *Metrics) *counter { return &m.slowWrites }),
	newRow("coordd_long_commands_total",
		"Commands that kept this node's state machine busy for a long time.",
		func(m *Metrics) *counter { return &m.LongCommands }),
	newRow("coordd_busy_total",
		"Requests rejected because this node was overloaded.",
		func(m *Metrics) *counter { return &m.Busy }),
	newRow("coordd_unknown_outcomes_total",
		"Requests that failed with an unknown outcome.",
		func(m *Metrics) *counter { return &m.UnknownOutcomes }),
	newRow("coordd_held_up_commands_total",
		"Redis commands that were not run because they were held up and would have freed a newer hold.",
		func(m *Metrics) *counter { return &m.HeldUp }),
	newRow("coordd_leader_stalls_total",
		"Slow or stalled disk writes that made this leader step down.",
		func(m *Metrics) *counter { return &m.Stalls }),
	newRow("coordd_readiness_losses_total",
		"Times that this node stopped being ready because it did not keep up with a leader.",
		func(m *Metrics) *counter { return &m.ReadinessLosses }),
	newRow("coordd_early_elections_total",
		"Elections that this node started without waiting for the election timeout.",
		func(m *Metrics) *counter { return &m.EarlyElections }),
}

// surplusDropped is the same in the unit that Prometheus wants.
var surplusDropped = prometheus.NewDesc("coordd_clock_surplus_dropped_seconds_total",
	"Time that did not count against TTLs because no entry could be committed.", nil, nil)

var queuedDescription = prometheus.NewDesc("coordd_proposer_queue",
	"Commands that are waiting to be proposed on this leader.", nil, nil)

// Describe implements prometheus.Collector.
func (m *Metrics) Describe(descriptions chan<- *prometheus.Desc) {
	for _, r := range rows {
		descriptions <- r.description
	}
	descriptions <- queuedDescription
	descriptions <- surplusDropped
	m.apply.Describe(descriptions)
	m.commit.Describe(descriptions)
	m.entry.Describe(descriptions)
	m.write.Describe(descriptions)
	m.Locks.describe(descriptions)
	m.Pools.describe(descriptions)
	m.Jobs.describe(descriptions)
	m.Disk.describe(descriptions)
}

// Collect implements prometheus.Collector.
func (m *Metrics) Collect(collected chan<- prometheus.Metric) {
	for _, r := range rows {
		collected <- prometheus.MustNewConstMetric(r.description, prometheus.CounterValue, float64(r.of(m).Load()))
	}
	collected <- prometheus.MustNewConstMetric(queuedDescription, prometheus.GaugeValue, float64(m.queued.Load()))
	dropped := float64(m.SurplusDroppedMs.Load()) / 1000
	collected <- prometheus.MustNewConstMetric(surplusDropped, prometheus.CounterValue, dropped)
	m.apply.Collect(collected)
	m.commit.Collect(collected)
	m.entry.Collect(collected)
	m.write.Collect(collected)
	m.Locks.collect(collected)
	m.Pools.collect(collected)
	m.Jobs.collect(collected)
	m.Disk.collect(collected)
}
