package fsm

import (
	"cmp"
	"slices"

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
	// nameGroups is the number of services, and of groups in each, to which names are hashed.
	nameGroups = 256
)

// The kinds of jobs. Those with an ID in their name usually run only once.
const (
	singleRun = iota
	repeatedRuns
)

// nameGroup sorts the names of jobs in two levels, so that those with an ID displace each other.
type nameGroup struct {
	// service is a hash of the name up to its first punctuation, unless a digit comes first. It
	// gathers names with any ID, such as "tenant:acme:sync" and "tenant:globex:sync".
	service uint8
	// group is a hash of the name up to the last punctuation before its first digit, and of whether
	// there is a digit. It separates "orders:17" and "orders:a4f2" from "orders:nightly".
	group uint8
}

func nameGroupOf(job string) nameGroup {
	first, last, hasDigit := 0, 0, false
	for i := 0; i < len(job) && !hasDigit; i++ {
		hasDigit = '0' <= job[i] && job[i] <= '9'
		if letter := job[i] | 0x20; !hasDigit && (letter < 'a' || letter > 'z') && job[i] < 0x80 {
			first, last = cmp.Or(first, i+1), i+1
		}
	}
	group := xxhash.Sum64String(job[:last])
	if hasDigit {
		group++
	}
	return nameGroup{uint8(xxhash.Sum64String(job[:first])), uint8(group)}
}

// statusClass is the kind of a job and the group of its name.
type statusClass struct {
	kind uint8
	nameGroup
}

func (c statusClass) order() int { return int(c.kind)<<16 | int(c.service)<<8 | int(c.group) }

// statusAge orders the statuses of each class by their last use.
type statusAge struct {
	used  command.Instant
	hash  uint64 // of the job's name
	class statusClass
}

func compareStatusAges(a, b statusAge) int {
	if a.class != b.class {
		return cmp.Compare(a.class.order(), b.class.order())
	}
	return cmp.Or(cmp.Compare(a.used, b.used), cmp.Compare(a.hash, b.hash))
}

func (r *jobStatus) class(key markKey) statusClass {
	if r.repeated {
		return statusClass{repeatedRuns, nameGroupOf(key.job)}
	}
	return statusClass{singleRun, nameGroupOf(key.job)}
}

func (r *jobStatus) age(key markKey) statusAge {
	return statusAge{r.used, key.prefix.High, r.class(key)}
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
	ages *ordered.Map[statusAge, int32] // how many rows have the age; hashes can collide
	// These are the sizes of each kind, of its services, and of their groups.
	totals   [2]int64
	services [2][nameGroups]int64
	groups   [2][nameGroups]*[nameGroups]int64 // nil before a service's first status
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
	c := age.class
	groups := &x.groups[c.kind][c.service]
	if *groups == nil {
		*groups = new([nameGroups]int64)
	}
	(*groups)[c.group] += size
	x.services[c.kind][c.service] += size
	x.totals[c.kind] += size
	if old, _ := x.ages.Get(age); old+rows == 0 {
		x.ages.Delete(age)
	} else {
		x.ages.Set(age, old+rows)
	}
}

// victim returns the age of the status to displace: the least recently used one in the largest
// group of the largest service, of the jobs with a single run unless these are down to their share.
func (x *statusIndex) victim() (oldest statusAge) {
	largest := func(sizes *[nameGroups]int64) uint8 {
		return uint8(slices.Index(sizes[:], slices.Max(sizes[:])))
	}
	c := statusClass{kind: singleRun}
	if x.totals[singleRun] <= maxStatusSize/singleRunShare {
		c.kind = repeatedRuns
	}
	c.service = largest(&x.services[c.kind])
	c.group = largest(x.groups[c.kind][c.service])
	first := statusAge{used: -1 << 63, class: c}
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
