package rest

func optionalNumber(name, about string) property {
	return property{name: name, is: aNumber, rare: true, about: about}
}

var (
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
		optionalNumber("lost_workers", "workers that have died since the pool was created"),
		optionalNumber("last_lost_ms", "cluster time of the last death, 0 for none"),
		optionalNumber("wait_ms", "how long a new worker must run before it gets a share"),
		optionalNumber("wait_until_ms", "cluster time at which wait_ms becomes 0"),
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
	}

	poolFailureLists = []property{
		{name: "parked_partitions", is: objects, rare: true, about: "in order of their numbers",
			of: &shape{"ParkedPartition", "A partition that an operator has parked.", []property{
				pPartition, {name: "reason", about: "what the operator gave as the reason"},
				{name: "actor", about: "the operator"}, pSince,
			}}},
		{name: "suspect_partitions", is: objects, rare: true, about: "up to ten, worst first",
			of: &shape{"SuspectPartition", "A partition whose owners keep dying.", []property{
				pPartition, {name: "deaths", is: aNumber, about: "owners in a row that have died"},
				{name: "delayed_until_ms", is: aNumber,
					about: "cluster time before which it is not granted, 0 for none"},
			}}},
		{name: "lost", is: objects, rare: true, about: "the last ten deaths, newest first",
			of: &shape{"LostWorker", "A worker that has died.", []property{
				pWorkerID, pAt, {name: "lifetime_ms", is: aNumber, about: "how long it is known to have run"},
				{name: "partitions", is: aNumber, about: "how many it owned"},
			}}},
	}
)
