package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/coordd/coordd/fsm"
)

// MaxJobs limits the jobs that have series of their own.
const MaxJobs = 1000

// Jobs reports how scheduled jobs are doing. The values are part of the replicated state, so they
// survive restarts, and are the same on all nodes.
type Jobs struct {
	// Stats is [fsm.Machine.JobStats]. It must be set before the first scrape.
	Stats func(limit int) fsm.JobStats
}

func jobDesc(name, help string) *prometheus.Desc {
	return prometheus.NewDesc(name, help, []string{"name"}, nil)
}

var (
	jobLastSuccess = jobDesc("coordd_job_last_success_timestamp_seconds",
		"Unix time of the job's last success, or 0 if it has had none.")
	jobLastFailure = jobDesc("coordd_job_last_failure_timestamp_seconds",
		"Unix time at which the job's last failed or lost run ended, or 0 if it has had none.")
	jobFailures = jobDesc("coordd_job_consecutive_failures",
		"Runs of the job that have failed or were lost since its last success.")

	jobsTotal   = prometheus.NewDesc("coordd_jobs", "Scheduled jobs that have a status.", nil, nil)
	jobsFailing = prometheus.NewDesc("coordd_jobs_failing",
		"Jobs that have failed since their last success, including those that are left out.", nil, nil)
	jobsLeftOut = prometheus.NewDesc("coordd_jobs_left_out",
		"Jobs without series of their own, because there are more than 1,000.", nil, nil)
)

func (*Jobs) describe(descriptions chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		jobLastSuccess, jobLastFailure, jobFailures, jobsTotal, jobsFailing, jobsLeftOut,
	} {
		descriptions <- d
	}
}

func (j *Jobs) collect(to chan<- prometheus.Metric) {
	if j.Stats == nil {
		return
	}
	gauge := func(of *prometheus.Desc, value float64, labels ...string) {
		to <- prometheus.MustNewConstMetric(of, prometheus.GaugeValue, value, labels...)
	}
	stats := j.Stats(MaxJobs)
	gauge(jobsTotal, float64(stats.Total))
	gauge(jobsFailing, float64(stats.Failing))
	gauge(jobsLeftOut, float64(stats.Total-len(stats.Jobs)))
	for _, job := range stats.Jobs {
		name := poolLabel(job.Name) // a job's name need not be UTF-8 either
		gauge(jobLastSuccess, float64(job.LastSuccessUnixMs)/1000, name)
		gauge(jobLastFailure, float64(job.LastFailureUnixMs)/1000, name)
		gauge(jobFailures, float64(job.Failures), name)
	}
}
