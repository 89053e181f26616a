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

// JobStats describes at most limit jobs. If there are more, the groups of similar names share the
// limit evenly, so that a service with many names does not displace the jobs of others. It reads a
// copy of the state, so it does not delay Apply.
func (h *Machine) JobStats(limit int) (stats JobStats) {
	s := machineOf(h).readFrozen()
	var groups [2][nameGroups]jobGroup
	s.statuses.All(func(key markKey, status jobStatus) bool {
		group := &groups[status.kind()][nameGroupOf(key.job)]
		if stats.Total++; status.failures > 0 {
			stats.Failing++
			group.failing++
		} else {
			group.healthy++
		}
		return true
	})
	selectJobs(&groups, limit)
	s.statuses.All(func(key markKey, status jobStatus) bool {
		group := &groups[status.kind()][nameGroupOf(key.job)]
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

// jobGroup counts the jobs of one kind in a group of names.
type jobGroup struct{ failing, healthy int }

func (g *jobGroup) size() int { return g.failing + g.healthy }

// selectJobs reduces the counts to a total of at most limit, in favour of failing jobs. A group of
// jobs with a single run is taken whole or not at all, because its names keep changing, and each
// scrape would create new series.
func selectJobs(groups *[2][nameGroups]jobGroup, limit int) {
	bySize := func(kind int) (sorted []*jobGroup, total int) {
		for i := range groups[kind] {
			sorted, total = append(sorted, &groups[kind][i]), total+groups[kind][i].size()
		}
		slices.SortStableFunc(sorted, func(a, b *jobGroup) int { return cmp.Compare(a.size(), b.size()) })
		return sorted, total
	}
	single, _ := bySize(singleRun)
	repeated, wanted := bySize(repeatedRuns)
	room := max(limit/singleRunShare, limit-wanted)
	for _, group := range single {
		if group.size() > room {
			*group = jobGroup{}
		}
		room, limit = room-group.size(), limit-group.size()
	}
	for i, group := range repeated {
		share := limit / (len(repeated) - i)
		group.failing = min(group.failing, share)
		group.healthy = min(group.healthy, share-group.failing)
		limit -= group.size()
	}
}
