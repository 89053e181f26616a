package pools

import "github.com/coordd/coordd/transport/resp/wire"

// Failures is what is wrong in a pool. The lists are present only when one pool was asked for.
type Failures struct {
	// Unserved partitions are not parked, and have no owner or a silent or unhealthy one.
	Unserved         int `json:"unserved,omitempty"`
	Parked           int `json:"parked,omitempty"`
	Suspects         int `json:"suspects,omitempty"`
	SilentWorkers    int `json:"silent_workers,omitempty"`
	UnhealthyWorkers int `json:"unhealthy_workers,omitempty"`
	WaitingWorkers   int `json:"waiting_workers,omitempty"`
	FailingFunctions int `json:"failing_functions,omitempty"`
	// LostWorkers counts the deaths since the pool was created.
	LostWorkers   int   `json:"lost_workers,omitempty"`
	LastLostAgoMs int64 `json:"last_lost_ago_ms,omitempty"`
	// WaitMs is how long a new worker must run before it gets a share, for another WaitEndsInMs.
	WaitMs       int64 `json:"wait_ms,omitempty"`
	WaitEndsInMs int64 `json:"wait_ends_in_ms,omitempty"`
	// SharedFailure is true if so many workers are unhealthy that none loses its share.
	SharedFailure bool `json:"shared_failure,omitempty"`

	ParkedPartitions  []ParkedPartition  `json:"parked_partitions,omitempty"`
	SuspectPartitions []SuspectPartition `json:"suspect_partitions,omitempty"`
	Lost              []LostWorker       `json:"lost,omitempty"` // the last ten, newest first
}

// ParkedPartition is a partition that an operator has taken out of service.
type ParkedPartition struct {
	Partition int    `json:"partition"`
	Reason    string `json:"reason"`
	Actor     string `json:"actor"`
	ParkedMs  int64  `json:"parked_ms"` // how long it has been parked
}

// SuspectPartition is a partition whose owners keep dying soon after they get it.
type SuspectPartition struct {
	Partition    int   `json:"partition"`
	Deaths       int   `json:"deaths"`
	DelayedForMs int64 `json:"delayed_for_ms"` // the time until its next grant; 0 for no delay
}

// LostWorker is a worker that has died.
type LostWorker struct {
	Worker     string `json:"worker"`
	AgoMs      int64  `json:"ago_ms"`
	LifetimeMs int64  `json:"lifetime_ms"`
	Partitions int    `json:"partitions"`
}

// Condition is what is wrong with a worker.
type Condition struct {
	// Status is the first that applies of reserved, silent, leaving, unhealthy, starting, waiting
	// and active.
	Status string `json:"status"`
	// SilentMs is the time since the last renewal, if that is more than half of the TTL.
	SilentMs int64 `json:"silent_ms,omitempty"`
	// Unhealthy is the worker's own text on why its health check fails.
	Unhealthy   string `json:"unhealthy,omitempty"`
	UnhealthyMs int64  `json:"unhealthy_ms,omitempty"`
	// WaitEndsInMs is the time until a waiting worker gets a share.
	WaitEndsInMs int64 `json:"wait_ends_in_ms,omitempty"`
	// Failing counts its partitions whose function keeps failing.
	Failing int `json:"failing,omitempty"`
}

func readFailures(f wire.Fields, now int64) Failures {
	failures := Failures{
		Unserved: f.Count("unserved"), Parked: f.Count("parked"), Suspects: f.Count("suspects"),
		SilentWorkers: f.Count("silent_workers"), UnhealthyWorkers: f.Count("unhealthy_workers"),
		WaitingWorkers: f.Count("waiting_workers"), FailingFunctions: f.Count("failing_functions"),
		LostWorkers: f.Count("lost_workers"), WaitMs: f.Number("wait_ms"),
		LastLostAgoMs: f.Since("last_lost_ms", now).Milliseconds(),
		WaitEndsInMs:  f.Until("wait_until_ms", now).Milliseconds(),
		SharedFailure: f.Flag("shared_failure"),
	}
	for _, p := range f.Maps("parked_partitions") {
		failures.ParkedPartitions = append(failures.ParkedPartitions, ParkedPartition{
			Partition: p.Count("partition"), Reason: p.Text("reason"), Actor: p.Text("actor"),
			ParkedMs: p.Since("since_ms", now).Milliseconds(),
		})
	}
	for _, p := range f.Maps("suspect_partitions") {
		failures.SuspectPartitions = append(failures.SuspectPartitions, SuspectPartition{
			Partition: p.Count("partition"), Deaths: p.Count("deaths"),
			DelayedForMs: p.Until("delayed_until_ms", now).Milliseconds(),
		})
	}
	for _, w := range f.Maps("lost") {
		failures.Lost = append(failures.Lost, LostWorker{
			Worker: w.Text("worker"), AgoMs: w.Since("at_ms", now).Milliseconds(),
			LifetimeMs: w.Number("lifetime_ms"), Partitions: w.Count("partitions"),
		})
	}
	return failures
}

func readCondition(w wire.Fields, now int64) Condition {
	return Condition{
		Status: w.Text("status"), SilentMs: w.Number("silent_ms"), Unhealthy: w.Text("unhealthy"),
		UnhealthyMs:  w.Since("unhealthy_since_ms", now).Milliseconds(),
		WaitEndsInMs: w.Until("waiting_until_ms", now).Milliseconds(), Failing: w.Count("failing"),
	}
}
