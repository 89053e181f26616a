package proxy

import (
	"fmt"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/coordd/coordd/cmd/coordd/internal/move"
)

// The reasons for which a request on moved names is refused.
const (
	reasonUnavailable = "unavailable"
	reasonUnsupported = "unsupported"
	reasonPermission  = "permission"
	reasonCoordd      = "coordd"
)

type metrics struct {
	registry *prometheus.Registry

	other, movedToRedis, movedToCoordd  prometheus.Counter
	noRedis, lateReplies                prometheus.Counter
	refused                             *prometheus.CounterVec
	bypassed, orderWaits, permitSeconds prometheus.Counter
	connections, watchingBypass         prometheus.Gauge
}

func newMetrics(p *Proxy) *metrics {
	registry := prometheus.NewRegistry()
	registry.MustRegister(collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	factory := promauto.With(registry)
	options := func(name, help string) prometheus.Opts {
		return prometheus.Opts{
			Name: "coordd_proxy_" + name, Help: help,
			ConstLabels: prometheus.Labels{"move": p.Record.Name},
		}
	}
	counter := func(name, help string) prometheus.Counter {
		return factory.NewCounter(prometheus.CounterOpts(options(name, help)))
	}
	flag := func(name, help string, holds func() bool) {
		factory.NewGaugeFunc(prometheus.GaugeOpts(options(name, help)), func() float64 {
			if holds() {
				return 1
			}
			return 0
		})
	}
	flag("permit", "Whether the proxy can serve moved names.", func() bool {
		_, waiting := p.gate.state()
		return waiting == ""
	})
	flag("served_by_coordd", "Whether coordd served moved names under the last permit.",
		p.servedByCoordd)
	flag("redis_up", "Whether the Redis primary answers.", func() bool {
		return !p.control.down.Load()
	})
	requests := factory.NewCounterVec(prometheus.CounterOpts(options("requests_total",
		"Requests that were passed on.")), []string{"names", "service"})
	refused := factory.NewCounterVec(prometheus.CounterOpts(options("refused_total",
		"Requests on moved names that the proxy or coordd refused.")), []string{"reason"})
	for _, reason := range []string{
		reasonUnavailable, reasonUnsupported, reasonPermission, reasonCoordd,
	} {
		refused.WithLabelValues(reason) // an alert needs the zero before the first increase
	}
	return &metrics{
		registry:      registry,
		other:         requests.WithLabelValues("other", "redis"),
		movedToRedis:  requests.WithLabelValues("moved", "redis"),
		movedToCoordd: requests.WithLabelValues("moved", "coordd"),
		refused:       refused,
		noRedis:       counter("redis_unavailable_total", "Requests refused because Redis was down."),
		lateReplies: counter("late_replies_total",
			"Connections closed because a reply arrived after the end of its permit."),
		bypassed: counter("bypassed_writes_total",
			"Writes to moved keys seen in Redis while coordd served them."),
		orderWaits: counter("order_waits_total",
			"Times that a request waited for earlier replies of its connection."),
		permitSeconds: counter("permit_wait_seconds_total", "Time that requests waited for a permit."),
		connections: factory.NewGauge(prometheus.GaugeOpts(options("connections",
			"Open client connections."))),
		watchingBypass: factory.NewGauge(prometheus.GaugeOpts(options("watching_bypass",
			"Whether the proxy watches Redis for writes to moved keys."))),
	}
}

// Handler serves /livez, /readyz and /metrics. A proxy is ready while it can serve the names of
// either service.
func (p *Proxy) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(p.metrics.registry, promhttp.HandlerOpts{}))
	mux.HandleFunc("GET /livez", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintln(w, "ok")
	})
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
		if p.draining.Load() {
			http.Error(w, "the proxy is stopping", http.StatusServiceUnavailable)
			return
		}
		side, waiting := p.gate.state()
		if p.control.down.Load() && (side != move.Coordd || waiting != "") {
			http.Error(w, "the Redis primary is unreachable", http.StatusServiceUnavailable)
			return
		}
		fmt.Fprintln(w, "ok")
	})
	return mux
}
