package metrics

import "github.com/prometheus/client_golang/prometheus"

// Disk reports on the data directory. Its functions must be set before the first scrape; a nil one
// leaves its metric out.
type Disk struct {
	// Space returns the available and total bytes of the file system, or zeros if they are unknown.
	Space func() (free, total int64)
	// SnapshotFailures returns the number of snapshots that could not be stored, and the last error.
	SnapshotFailures func() (count uint64, last error)
}

var (
	diskFree = prometheus.NewDesc("coordd_disk_free_bytes",
		"Available space on the file system of the data directory.", nil, nil)
	snapshotFailures = prometheus.NewDesc("coordd_snapshot_failures_total",
		"Snapshots that this node could not store, usually because its disk was full.", nil, nil)
)

func (d *Disk) describe(descriptions chan<- *prometheus.Desc) {
	descriptions <- diskFree
	descriptions <- snapshotFailures
}

func (d *Disk) collect(to chan<- prometheus.Metric) {
	if d.Space != nil {
		if free, total := d.Space(); total > 0 {
			to <- prometheus.MustNewConstMetric(diskFree, prometheus.GaugeValue, float64(free))
		}
	}
	if d.SnapshotFailures != nil {
		count, _ := d.SnapshotFailures()
		to <- prometheus.MustNewConstMetric(snapshotFailures, prometheus.CounterValue, float64(count))
	}
}
