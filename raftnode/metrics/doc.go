// Package metrics holds the counters of one node, and hands them to Prometheus.
// It is an implementation detail of coordd, and is public only for compatibility.
//
// The node adds to them from many goroutines; a scrape reads them. Nothing here decides anything.
package metrics
