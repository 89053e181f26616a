package fsm

import (
	"cmp"
	"slices"
	"strings"
)

// JobStats describes the jobs that have a status.
type JobStats struct {
	// Total counts all of them, and Failing those that have failed since their last success.
	Total, Failing int
	// Jobs has those that were selected.
	Jobs []JobStat
}

// JobStat is how one job is doing. A time is 0 if there was no such run.
type JobStat struct {
	Name                                 string
	LastSuccessUnixMs, LastFailureUnixMs int64
	Failures                             int64 // since the last success
}

// JobStats describes at most limit jobs. If there are more, the services share the limit evenly,
// and so do their groups of similar names, so that a service with many names does not displace the
// jobs of others. It reads a copy of the state, so it does not delay Apply.
func (h *Machine) JobStats(limit int) (stats JobStats) {
	s := machineOf(h).readFrozen()
	groups := map[statusClass]*jobGroup{}
	var inOrder []*jobGroup
	s.statuses.All(func(key markKey, status jobStatus) bool {
		class := status.class(key)
		group := groups[class]
		if group == nil {
			group = &jobGroup{class: class}
			groups[class], inOrder = group, append(inOrder, group)
		}
		if stats.Total++; status.failures > 0 {
			stats.Failing++
			group.failing++
		} else {
			group.healthy++
		}
		return true
	})
	selectJobs(inOrder, limit)
	s.statuses.All(func(key markKey, status jobStatus) bool {
		group := groups[status.class(key)]
		left := &group.healthy
		if status.failures > 0 {
			left = &group.failing
		}
		if *left > 0 {
			*left--
			stats.Jobs = append(stats.Jobs, JobStat{
				strings.Clone(key.job), status.success.unixMs, status.failure.unixMs, status.failures,
			})
		}
		return len(stats.Jobs) < limit
	})
	return stats
}

// jobGroup counts the jobs of one class.
type jobGroup struct {
	class            statusClass
	failing, healthy int
}

func (g *jobGroup) size() int { return g.failing + g.healthy }

// jobService has the groups of one service and kind.
type jobService struct {
	groups []*jobGroup
	size   int
}

// servicesOf returns the services of one kind and their total size. The services, and the groups of
// each, begin with the smallest, in an order that is the same on all nodes.
func servicesOf(groups []*jobGroup, kind uint8) (services []jobService, total int) {
	services = make([]jobService, nameGroups)
	for _, group := range groups {
		if group.class.kind == kind {
			service := &services[group.class.service]
			service.groups, service.size = append(service.groups, group), service.size+group.size()
			total += group.size()
		}
	}
	for _, service := range services {
		slices.SortFunc(service.groups, func(a, b *jobGroup) int {
			return cmp.Or(cmp.Compare(a.size(), b.size()), cmp.Compare(a.class.group, b.class.group))
		})
	}
	slices.SortStableFunc(services, func(a, b jobService) int { return cmp.Compare(a.size, b.size) })
	return services, total
}

// selectJobs reduces the counts to a total of at most limit, in favour of failing jobs. A group of
// jobs with a single run is taken whole or not at all, because its names keep changing, and each
// scrape would create new series.
func selectJobs(groups []*jobGroup, limit int) {
	single, _ := servicesOf(groups, singleRun)
	repeated, wanted := servicesOf(groups, repeatedRuns)
	room := max(limit/singleRunShare, limit-wanted)
	for _, service := range single {
		for _, group := range service.groups {
			if group.size() > room {
				group.failing, group.healthy = 0, 0
			}
			room, limit = room-group.size(), limit-group.size()
		}
	}
	for i, service := range repeated {
		limit -= service.reduce(limit / (len(repeated) - i))
	}
}

// reduce shares limit among the groups, and returns what they use.
func (s *jobService) reduce(limit int) (used int) {
	for i, group := range s.groups {
		share := (limit - used) / (len(s.groups) - i)
		group.failing = min(group.failing, share)
		group.healthy = min(group.healthy, share-group.failing)
		used += group.size()
	}
	return used
}
