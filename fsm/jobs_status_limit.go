package fsm

import (
	"cmp"

	"github.com/cespare/xxhash/v2"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/ordered"
	"github.com/coordd/coordd/fsm/internal/paged"
)

// Statuses count toward no limit of the state, so that they cause no refusal. They have a limit of
// their own, at which a new one displaces another. These numbers are part of machine version 17.
const (
	minStatusSize = 200 // bytes
	maxStatusSize = command.MaxJobStatuses * minStatusSize
	// singleRunShare is the part of the room that the jobs with only one run can always use.
	// Otherwise no new job would stay until its second run.
	singleRunShare = 10
	// statusAgeStep, in ms, saves a frequent job the update of its age at each run.
	statusAgeStep = 3_600_000
	// nameGroups is the number of groups over which the names of jobs are spread.
	nameGroups = 256
)

// The kinds of jobs. Those with an ID in their name usually run only once.
const (
	singleRun = iota
	repeatedRuns
)

// nameGroupOf returns the same group for names that differ only in an ID. It hashes the name up to
// the last punctuation before its first digit, and whether there is a digit. So "orders:17" and
// "orders:a4f2" share a group, and "orders:nightly" and "orders:weekly" share another.
func nameGroupOf(job string) int {
	end, hasDigit := 0, false
	for i := 0; i < len(job) && !hasDigit; i++ {
		hasDigit = '0' <= job[i] && job[i] <= '9'
		if letter := job[i] | 0x20; !hasDigit && (letter < 'a' || letter > 'z') && job[i] < 0x80 {
			end = i + 1
		}
	}
	hash := xxhash.Sum64String(job[:end])
	if hasDigit {
		hash++
	}
	return int(hash % nameGroups)
}

// statusAge orders the statuses of each kind and group by their last use.
type statusAge struct {
	used        command.Instant
	hash        uint64 // of the job's name
	kind, group uint8
}

func compareStatusAges(a, b statusAge) int {
	if a.kind != b.kind || a.group != b.group {
		return cmp.Or(cmp.Compare(a.kind, b.kind), cmp.Compare(a.group, b.group))
	}
	return cmp.Or(cmp.Compare(a.used, b.used), cmp.Compare(a.hash, b.hash))
}

func (r *jobStatus) kind() uint8 {
	if r.repeated {
		return repeatedRuns
	}
	return singleRun
}

func (r *jobStatus) age(key markKey) statusAge {
	return statusAge{r.used, key.prefix.High, r.kind(), uint8(nameGroupOf(key.job))}
}

// size is what a status counts toward maxStatusSize.
func (r *jobStatus) size(key markKey) int64 {
	const numberBytes = 64
	size := numberBytes + len(key.job)
	for _, run := range [...]*endedRun{&r.success, &r.failure, &r.earlierFailure} {
		size += len(run.tick) + len(run.client)
	}
	return int64(max(size, minStatusSize))
}

// statusIndex finds the status to displace. It follows from the table, and is in no snapshot.
type statusIndex struct {
	ages   *ordered.Map[statusAge, int32] // how many rows have the age; hashes can collide
	sizes  [2][nameGroups]int64
	totals [2]int64
}

func newStatusIndex() *statusIndex {
	return &statusIndex{ages: ordered.NewMap[statusAge, int32](compareStatusAges)}
}

func (x *statusIndex) watch(key markKey, before, after *jobStatus) {
	if before != nil && after != nil && before.used == after.used &&
		before.repeated == after.repeated && before.size(key) == after.size(key) {
		return
	}
	if before != nil {
		x.add(before.age(key), -1, -before.size(key))
	}
	if after != nil {
		x.add(after.age(key), 1, after.size(key))
	}
}

func (x *statusIndex) add(age statusAge, rows int32, size int64) {
	x.sizes[age.kind][age.group] += size
	x.totals[age.kind] += size
	if old, _ := x.ages.Get(age); old+rows == 0 {
		x.ages.Delete(age)
	} else {
		x.ages.Set(age, old+rows)
	}
}

// victim returns the age of the status to displace: the least recently used one in the largest
// group, of the jobs with a single run unless these are down to their share.
func (x *statusIndex) victim() (oldest statusAge) {
	first := statusAge{used: -1 << 63, kind: singleRun}
	if x.totals[singleRun] <= maxStatusSize/singleRunShare {
		first.kind = repeatedRuns
	}
	var largest int64
	for group, size := range &x.sizes[first.kind] {
		if size > largest {
			first.group, largest = uint8(group), size
		}
	}
	x.ages.Ascend(first, func(age statusAge, _ int32) bool {
		oldest = age
		return false
	})
	return oldest
}

// putStatus writes a status that was read with jobStatusOf.
func (s *state) putStatus(key markKey, status jobStatus) {
	if status.used == 0 || s.now >= status.used.Add(statusAgeStep) {
		status.used = s.now
	}
	s.statuses.Put(key, status)
	for x := s.statusIndex; x.totals[singleRun]+x.totals[repeatedRuns] > maxStatusSize; {
		age := x.victim()
		var victim markKey
		s.statuses.From(markKey{prefix: paged.Prefix{High: age.hash}}, func(k markKey, r jobStatus) bool {
			victim = k
			return r.age(k) != age // another name has the same hash
		})
		s.statuses.Remove(victim)
	}
}
