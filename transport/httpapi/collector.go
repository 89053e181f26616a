package httpapi

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/coordd/coordd/transport"
)

// NewCollector returns gauges from a node's status, and the build.
func NewCollector(node StatusSource, build Build) prometheus.Collector {
	return &statusCollector{node: node, build: build}
}

// gauge is one number read out of a status.
type gauge struct {
	description *prometheus.Desc
	read        func(transport.Status) float64
}

func newGauge(name, help string, read func(transport.Status) float64) gauge {
	return gauge{prometheus.NewDesc(name, help, nil, nil), read}
}

// statusGauges are read at each scrape from one Status, so they agree with each other.
var statusGauges = []gauge{
	newGauge("coordd_ready",
		"1 if this node can serve requests, otherwise 0.",
		func(s transport.Status) float64 { return boolean(s.Ready) }),
	newGauge("coordd_is_leader",
		"1 if this node is the leader, otherwise 0.",
		func(s transport.Status) float64 { return boolean(s.Role == transport.RoleLeader) }),
	newGauge("coordd_has_leader",
		"1 if this node knows a leader, otherwise 0.",
		func(s transport.Status) float64 { return boolean(s.LeaderID != "") }),
	newGauge("coordd_term",
		"Current Raft term of this node.", func(s transport.Status) float64 { return float64(s.Term) }),
	newGauge("coordd_commit_index", "Highest log index known to be committed.", func(s transport.Status) float64 { return float64(s.CommitIndex) }),
	newGauge("coordd_applied_index",
		"Highest log index applied to the state machine.",
		func(s transport.Status) float64 { return float64(s.AppliedIndex) }),
	newGauge("coordd_last_log_index", "Highest log index in this node's log.", func(s transport.Status) float64 { return float64(s.LastIndex) }),
	newGauge("coordd_replicated_time_seconds",
		"Cluster time, by which TTLs are measured. It stops while no entry can be committed.",
		func(s transport.Status) float64 { return float64(s.NowMs) / 1000 }),
	newGauge("coordd_sessions", "Open sessions, including one for each node.",
		func(s transport.Status) float64 { return float64(s.Sessions) }),
	newGauge("coordd_locks", "Native locks that are held.", func(s transport.Status) float64 { return float64(s.Locks) }),
	newGauge("coordd_names",
		"Keys in all databases.", func(s transport.Status) float64 { return float64(s.Names) }),
	newGauge("coordd_waiters", "Requests that are waiting in the queue of a lock.",
		func(s transport.Status) float64 { return float64(s.Waiters) }),
	newGauge("coordd_state_bytes", "Size of the state, approximately that of a snapshot.",
		func(s transport.Status) float64 { return float64(s.StateBytes) }),
	newGauge("coordd_state_memory_bytes", "Estimated heap memory of the state.",
		func(s transport.Status) float64 { return float64(s.StateMemory) }),
	newGauge("coordd_max_state_memory_bytes",
		"Memory limit of the state, which is the lowest limit of any member; 0 means no limit.",
		func(s transport.Status) float64 { return float64(s.MaxStateMemory) }),
	newGauge("coordd_job_marks", "Ticks of scheduled jobs that are marked as done.",
		func(s transport.Status) float64 { return float64(s.JobMarks) }),
	newGauge("coordd_job_reservations", "Lost runs that keep the room for a late mark, for a day.",
		func(s transport.Status) float64 { return float64(s.JobReservations) }),
	newGauge("coordd_job_memory_bytes",
		"Memory of the marks and records of jobs, which may use half of the state's memory limit.",
		func(s transport.Status) float64 { return float64(s.JobMemory) }),
	newGauge("coordd_job_state_bytes",
		"Size of the marks and records of jobs, which may use half of the state's size limit.",
		func(s transport.Status) float64 { return float64(s.JobBytes) }),
	newGauge("coordd_members",
		"Servers in the committed Raft configuration.",
		func(s transport.Status) float64 { return float64(len(s.Members)) }),
	newGauge("coordd_voters",
		"Voters in the committed Raft configuration.",
		func(s transport.Status) float64 { return float64(s.Voters()) }),
	newGauge("coordd_machine_version", "Machine version of the applied state.",
		func(s transport.Status) float64 { return float64(s.MachineVersion) }),
	newGauge("coordd_newest_machine_version",
		"Newest machine version of this build; it is higher until an upgrade is finalized.",
		func(s transport.Status) float64 { return float64(s.NewestMachineVersion) }),
	newGauge("coordd_users_differing_members",
		"Members whose users file and flags define other users than those of this node.",
		func(s transport.Status) float64 { return float64(len(s.UsersDifferFrom)) }),
	newGauge("coordd_start_time_seconds", "Unix time at which this node started.", startSeconds),
}

func startSeconds(s transport.Status) float64 {
	if s.StartedAt.IsZero() {
		return 0
	}
	return float64(s.StartedAt.UnixMilli()) / 1000
}

func boolean(yes bool) float64 {
	if yes {
		return 1
	}
	return 0
}

var buildDescription = prometheus.NewDesc("coordd_build_info",
	"Always 1; the labels identify the build.", []string{"version", "go_version"}, nil)

var clusterDescription = prometheus.NewDesc("coordd_cluster_info",
	"Always 1; the labels identify the node's cluster. Absent until the node has one.",
	[]string{"cluster_name", "cluster_id"}, nil)

// statusCollector turns a node's status into metrics.
type statusCollector struct {
	node  StatusSource
	build Build
}

// Describe implements prometheus.Collector.
func (c *statusCollector) Describe(descriptions chan<- *prometheus.Desc) {
	descriptions <- buildDescription
	descriptions <- clusterDescription
	for _, g := range statusGauges {
		descriptions <- g.description
	}
}

// Collect implements prometheus.Collector.
func (c *statusCollector) Collect(metrics chan<- prometheus.Metric) {
	metrics <- prometheus.MustNewConstMetric(buildDescription, prometheus.GaugeValue, 1, c.build.Version, c.build.GoVersion)
	status := c.node.Status()
	if status.ClusterID != "" {
		metrics <- prometheus.MustNewConstMetric(clusterDescription, prometheus.GaugeValue, 1,
			strings.ToValidUTF8(status.ClusterName, "?"), status.ClusterID)
	}
	for _, g := range statusGauges {
		metrics <- prometheus.MustNewConstMetric(g.description, prometheus.GaugeValue, g.read(status))
	}
}
