package rest

func optionalNumber(name, about string) property {
	return property{name: name, is: aNumber, rare: true, about: about}
}

// unixTimeOf describes the Unix time that accompanies the cluster time NAME_ms.
func unixTimeOf(name string) property {
	return optionalNumber(name+"_unix_ms", name+"_ms in Unix time, which includes outages")
}

var (
	lostWorkerShape = &shape{"LostWorker", "A worker that has died or been cut off.", []property{
		pWorkerID, pAt, unixTimeOf("at"),
		{name: "lifetime_ms", is: aNumber, about: "how long it is known to have run"},
		{name: "partitions", is: aNumber, about: "how many it owned"},
	}}

	pParked = property{name: "parked", is: aFlag, rare: true,
		about: "whether an operator has parked the partition"}

	poolFailureProperties = []property{
		optionalNumber("unserved",
			"partitions that are not parked, and have no owner or a silent or unhealthy one"),
		optionalNumber("parked", "partitions that an operator has parked"),
		optionalNumber("suspects", "partitions whose owners keep dying soon after getting them"),
		optionalNumber("silent_workers", "workers without a renewal for half of their TTL"),
		optionalNumber("unhealthy_workers", "workers whose health check fails"),
		optionalNumber("waiting_workers", "started workers that wait for a share"),
		optionalNumber("failing_functions", "partitions whose function keeps failing"),
		optionalNumber("lost_workers", "deaths of workers since the pool was created"),
		optionalNumber("last_lost_ms", "cluster time of the last death, 0 for none"),
		unixTimeOf("last_lost"), unixTimeOf("now"),
		optionalNumber("wait_ms", "length of the longest current wait for a share, 0 for none"),
		optionalNumber("wait_until_ms", "cluster time at which the last of those waits ends"),
		optionalNumber("basic_workers", "workers that neither prepare nor report loads"),
		optionalNumber("same_address_workers", "workers that have the address of another one"),
		{name: "shared_failure", is: aFlag, rare: true,
			about: "whether so many workers are unhealthy that none loses its share"},
	}

	workerFailureProperties = []property{
		{name: "status", rare: true,
			about: "reserved, silent, leaving, unhealthy, starting, waiting or active"},
		optionalNumber("silent_ms", "time since its last renewal if it is silent, else 0"),
		{name: "unhealthy", rare: true, about: "why its health check fails, else empty"},
		optionalNumber("unhealthy_since_ms", "cluster time at which that began, 0 if it is healthy"),
		optionalNumber("waiting_until_ms", "cluster time at which its wait ends, 0 for none"),
		optionalNumber("failing", "its partitions whose function keeps failing"),
		{name: "basic", is: aFlag, rare: true, about: "whether it neither prepares nor reports loads"},
		unixTimeOf("since"), unixTimeOf("unhealthy_since"),
		optionalNumber("failures", "failures in a row of this ID and of those that it replaces"),
		{name: "failed_worker", rare: true, about: "ID that had the last of them, else empty"},
		{name: "same_address", is: aFlag, rare: true,
			about: "whether another worker has its address; leaving and silent ones do not count"},
		{name: "session_ended", is: aFlag, rare: true,
			about: "whether an operator has ended its session, which has yet to expire"},
	}

	poolFailureLists = []property{
		{name: "parked_partitions", is: objects, rare: true, about: "in order of their numbers",
			of: &shape{"ParkedPartition", "A partition that an operator has parked.", []property{
				pPartition, {name: "reason", about: "what the operator gave as the reason"},
				{name: "actor", about: "the operator"}, pSince, unixTimeOf("since"),
			}}},
		{name: "suspect_partitions", is: objects, rare: true, about: "up to ten, worst first",
			of: &shape{"SuspectPartition", "A partition whose owners keep dying.", []property{
				pPartition, {name: "deaths", is: aNumber, about: "owners in a row that have died"},
				{name: "delayed_until_ms", is: aNumber,
					about: "cluster time before which it is not granted, 0 for none"},
			}}},
		{name: "lost", is: objects, rare: true, about: "the last ten deaths, newest first",
			of: lostWorkerShape},
		{name: "lost_in_outages", is: objects, rare: true, of: lostWorkerShape,
			about: "the last ten workers whose sessions expired after an outage of the cluster, newest " +
				"first; these are not deaths"},
	}
)
