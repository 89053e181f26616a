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
	// BasicWorkers neither prepare nor report loads.
	BasicWorkers       int `json:"basic_workers,omitempty"`
	SameAddressWorkers int `json:"same_address_workers,omitempty"`
	// WaitMs is the length of the longest current wait. The last one ends in WaitEndsInMs.
	WaitMs       int64 `json:"wait_ms,omitempty"`
	WaitEndsInMs int64 `json:"wait_ends_in_ms,omitempty"`
	// SharedFailure is true if so many workers are unhealthy that none loses its share.
	SharedFailure bool `json:"shared_failure,omitempty"`

	ParkedPartitions  []ParkedPartition  `json:"parked_partitions,omitempty"`
	SuspectPartitions []SuspectPartition `json:"suspect_partitions,omitempty"`
	Lost              []LostWorker       `json:"lost,omitempty"` // the last ten, newest first
	// LostInOutages is like Lost, for sessions that expired after an outage of the cluster.
	LostInOutages []LostWorker `json:"lost_in_outages,omitempty"`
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

// LostWorker is a worker that has died or been cut off.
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
	// Failures counts those in a row of this ID and its predecessors. FailedWorker had the last one.
	Failures     int    `json:"failures,omitempty"`
	FailedWorker string `json:"failed_worker,omitempty"`
	// Basic is true if it neither prepares nor reports loads.
	Basic bool `json:"basic,omitempty"`
	// SameAddress is true if another serving worker has its address.
	SameAddress bool `json:"same_address,omitempty"`
	// SessionEnded is true if an operator has ended its session, which has yet to expire.
	SessionEnded bool `json:"session_ended,omitempty"`
}

func readFailures(f wire.Fields, now int64) Failures {
	failures := Failures{
		Unserved: f.Count("unserved"), Parked: f.Count("parked"), Suspects: f.Count("suspects"),
		SilentWorkers: f.Count("silent_workers"), UnhealthyWorkers: f.Count("unhealthy_workers"),
		WaitingWorkers: f.Count("waiting_workers"), FailingFunctions: f.Count("failing_functions"),
		LostWorkers: f.Count("lost_workers"), WaitMs: f.Number("wait_ms"),
		LastLostAgoMs: f.Since("last_lost_ms", now).Milliseconds(),
		WaitEndsInMs:  f.Until("wait_until_ms", now).Milliseconds(),
		SharedFailure: f.Flag("shared_failure"), BasicWorkers: f.Count("basic_workers"),
		SameAddressWorkers: f.Count("same_address_workers"),
		Lost:               readLost(f.Maps("lost"), now),
		LostInOutages:      readLost(f.Maps("lost_in_outages"), now),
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
	return failures
}

func readLost(rows []wire.Fields, now int64) (lost []LostWorker) {
	for _, w := range rows {
		lost = append(lost, LostWorker{
			Worker: w.Text("worker"), AgoMs: w.Since("at_ms", now).Milliseconds(),
			LifetimeMs: w.Number("lifetime_ms"), Partitions: w.Count("partitions"),
		})
	}
	return lost
}

func readCondition(w wire.Fields, now int64) Condition {
	return Condition{
		Status: w.Text("status"), SilentMs: w.Number("silent_ms"), Unhealthy: w.Text("unhealthy"),
		UnhealthyMs:  w.Since("unhealthy_since_ms", now).Milliseconds(),
		WaitEndsInMs: w.Until("waiting_until_ms", now).Milliseconds(), Failing: w.Count("failing"),
		Failures: w.Count("failures"), FailedWorker: w.Text("failed_worker"), Basic: w.Flag("basic"),
		SameAddress: w.Flag("same_address"), SessionEnded: w.Flag("session_ended"),
	}
}
