package resp

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/coordd/coordd/transport/native"
)

// Collector gives the metrics of this door: its clients, and the memory that they use at present.
func (s *Server) Collector() prometheus.Collector { return &collector{server: s} }

type collector struct{ server *Server }

// number is one figure of Stats under its exported name.
type number struct {
	description *prometheus.Desc
	kind        prometheus.ValueType
	read        func(*Stats) int64
}

func gauge(name, help string, read func(*Stats) int64) number {
	return number{prometheus.NewDesc(name, help, nil, nil), prometheus.GaugeValue, read}
}

func counter(name, help string, read func(*Stats) int64) number {
	return number{prometheus.NewDesc(name, help, nil, nil), prometheus.CounterValue, read}
}

var numbers = []number{
	gauge("coordd_redis_clients", "Open connections of the Redis door.",
		func(s *Stats) int64 { return int64(s.Clients) }),
	gauge("coordd_redis_blocked_clients", "Connections whose acquire waits.",
		func(s *Stats) int64 { return s.Blocked }),
	gauge("coordd_redis_request_buffer_bytes", "Buffers for requests that are read.",
		func(s *Stats) int64 { return s.RequestBytes }),
	gauge("coordd_redis_output_buffer_bytes", "Answers and pushes that clients have not taken yet.",
		func(s *Stats) int64 { return s.OutputBytes }),
	gauge("coordd_redis_large_requests", "Requests that need a buffer of more than 128 KiB.",
		func(s *Stats) int64 { return int64(s.LargeRequests) }),
	gauge("coordd_redis_event_subscribers", "Connections that follow events.",
		func(s *Stats) int64 { return int64(s.Subscribers) }),
	gauge("coordd_redis_event_bytes", "Encoded events that are kept for subscribers.",
		func(s *Stats) int64 { return int64(s.EventBytes) }),
	counter("coordd_redis_commands_total", "Requests, refused ones included.",
		func(s *Stats) int64 { return s.Commands }),
	counter("coordd_wrong_passwords_total", "Requests with a wrong name or password, at any port.",
		func(s *Stats) int64 { return s.WrongPasswords }),
	gauge("coordd_max_state_bytes", "Bytes that the state may have; 0: any number.",
		func(s *Stats) int64 { return s.MaxStateBytes }),
	counter("coordd_state_full_refusals_total",
		"Commands refused because the state is as large as it may be.",
		func(s *Stats) int64 { return s.RefusedFull }),
	counter("coordd_quota_refusals_total",
		"Requests refused at any port because their users had enough.",
		func(s *Stats) int64 { return s.OverQuota }),
	counter("coordd_redis_connections_total", "Connections that were received.",
		func(s *Stats) int64 { return s.ConnectionsReceived }),
	counter("coordd_redis_connections_rejected_total", "Connections turned away: too many clients.",
		func(s *Stats) int64 { return s.ConnectionsRejected }),
	counter("coordd_redis_connections_delayed_total", "Deprecated: always 0.",
		func(*Stats) int64 { return 0 }),
	counter("coordd_redis_pipeline_pauses_total", "Deprecated: always 0.",
		func(*Stats) int64 { return 0 }),
	counter("coordd_redis_connections_unread_total",
		"Connections closed because their clients did not read.",
		func(s *Stats) int64 { return s.ConnectionsUnread }),
}

// What users with a quota have of this node.
var (
	quotaLabels = []string{"user", "what"}
	quotaUsed   = prometheus.NewDesc("coordd_quota_used",
		"What a user has of this node, of which it has a quota.", quotaLabels, nil)
	quotaLimit = prometheus.NewDesc("coordd_quota_limit",
		"What a user may have of this node; of requests, in a second.", quotaLabels, nil)
)

// Describe implements prometheus.Collector.
func (c *collector) Describe(descriptions chan<- *prometheus.Desc) {
	for _, n := range numbers {
		descriptions <- n.description
	}
	descriptions <- leaseRefusals
	descriptions <- quotaUsed
	descriptions <- quotaLimit
}

// Collect implements prometheus.Collector.
func (c *collector) Collect(metrics chan<- prometheus.Metric) {
	stats := c.server.Stats()
	for _, n := range numbers {
		metrics <- prometheus.MustNewConstMetric(n.description, n.kind, float64(n.read(&stats)))
	}
	for limit, total := range c.server.native.LeaseRefusals() {
		metrics <- prometheus.MustNewConstMetric(leaseRefusals, prometheus.CounterValue,
			float64(total), limit)
	}
	gauge := func(of *prometheus.Desc, value int, used native.Used) {
		metrics <- prometheus.MustNewConstMetric(of, prometheus.GaugeValue, float64(value), used.User,
			used.What)
	}
	for _, used := range c.server.native.Usage() {
		gauge(quotaLimit, used.Limit, used)
		if used.What != native.RequestsQuota {
			gauge(quotaUsed, used.Have, used)
		}
	}
}
