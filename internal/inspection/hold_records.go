package inspection

import (
	"iter"
	"slices"
	"unsafe"

	"github.com/cespare/xxhash/v2"

	"github.com/coordd/coordd/fsm/command"
)

// partitions is the number of groups into which classes are hashed. When memory is full, the
// largest group loses its oldest item, so a busy class does not displace a quiet one.
const partitions = 256

// classHash stands for the class of a name.
type classHash uint32

func classOf(name string) classHash {
	var buffer [MaxClassBytes]byte
	return classHash(xxhash.Sum64(AppendClass(buffer[:0], name)))
}

func (c classHash) partition() uint8 { return uint8(c) }

// usage counts bytes by partition.
type usage struct {
	total int
	of    [partitions]int
}

func (u *usage) add(partition uint8, bytes int) {
	u.total += bytes
	u.of[partition] += bytes
}

func (u *usage) largest() uint8 { return uint8(slices.Index(u.of[:], slices.Max(u.of[:]))) }

// stage says which queue a record is in.
type stage uint8

const (
	stageHeld    stage = iota // Redis locks only; the end of a native hold has all its data
	stageExpired              // its holder may still turn up
	stageOverrun
	stages
)

// The memory limits, in bytes.
const (
	maxHeldBytes    = 16 << 20
	maxExpiredBytes = 8 << 20
	maxOverrunBytes = 2 << 20
	maxHistoryBytes = 8 << 20
	maxLossBytes    = 4 << 20
	maxTallyBytes   = 2 << 20 // follows from MaxClasses and maxTallyHours

	// MaxHoldsBytes limits the memory of a node's Holds.
	MaxHoldsBytes = maxHeldBytes + maxExpiredBytes + maxOverrunBytes + maxHistoryBytes +
		maxLossBytes + maxTallyBytes + maxReservationBytes
)

var stageLimits = [stages]int{maxHeldBytes, maxExpiredBytes, maxOverrunBytes}

const (
	// maxRecordsPerName bounds the work for each access to a name.
	maxRecordsPerName = 64
	// Records of an ordinary size are reused, so that a lock cycle allocates nothing.
	maxSpareRecords, maxSpareNameBytes = 1024, 256
	indexEntryBytes                    = 64
)

// connection identifies a client connection within the cluster. Lane 0 is no connection.
type connection struct {
	Node command.SessionID
	Lane uint64
}

func (c connection) is(other connection) bool { return c == other && c.Lane != 0 }

// record is a hold that is being followed. Its Overrun is complete once it has an Action.
type record struct {
	Overrun
	evidence
	key       keyHash
	written   uint64 // number of the last request that wrote the key
	announces bool   // this node served the first late request

	stage        stage
	class        classHash
	bytes        int
	older, newer *record // in its queue
	next         *record // an older record of the same name
}

// evidence is what a record needs to judge later requests. It is part of the saved records.
type evidence struct {
	// These recognize the holder's requests. Each is zero once a match would prove nothing.
	Identity uint64     // hash of the value or member; 1 for a native hold
	Acquirer connection // for requests without the value
	Victim   connection // whose lock the acquirer has deleted

	// These are fingerprints of script calls.
	Call    uint64 // that acquired the lock; 0 for a command
	Renewal uint64 // that renewed it last
	Tried   uint64 // whose trial was the last to have no result

	Fields   []command.FieldValue // of a hash, besides the holders
	KeyToken command.Token        // differs from the token of a member that joined later
	Deadline command.Instant
	// FullTTLMs is the TTL before the holder gave up the rest of it; 0 if it has not.
	FullTTLMs int64
	Followed  int // holds that began since the expiry

	Of        command.Collection // 0 for a string
	Used      uint8              // most of a TTL that passed without a renewal, in percent
	Trials    uint8
	Shared    bool // other native holds may have the same token
	Contended bool // an attempt was refused during the hold
	// Unproven marks a key that is older than the records, and may not have been a lock.
	Unproven bool
}

func (r *record) size() int {
	size := int(unsafe.Sizeof(*r)) + indexEntryBytes + cap(r.Name) + r.Hold.heapBytes() +
		cap(r.Successors)*int(unsafe.Sizeof(Hold{})) + len(r.Fields)*4*maxFieldBytes
	for i := range r.Successors {
		size += r.Successors[i].heapBytes()
	}
	if !r.Hold.Session.IsZero() {
		size += 4 * indexEntryBytes
	}
	return size
}

type queue struct {
	usage
	ends [partitions]struct{ oldest, newest *record }
}

func (q *queue) push(r *record) {
	ends := &q.ends[r.class.partition()]
	r.older, r.newer = ends.newest, nil
	if r.older != nil {
		r.older.newer = r
	} else {
		ends.oldest = r
	}
	ends.newest, r.bytes = r, r.size()
	q.add(r.class.partition(), r.bytes)
}

func (q *queue) remove(r *record) {
	ends := &q.ends[r.class.partition()]
	if r.older != nil {
		r.older.newer = r.newer
	} else {
		ends.oldest = r.newer
	}
	if r.newer != nil {
		r.newer.older = r.older
	} else {
		ends.newest = r.older
	}
	q.add(r.class.partition(), -r.bytes)
}

// all allows the removal of the record that it has yielded.
func (q *queue) all(yield func(*record) bool) {
	for i := range q.ends {
		for r := q.ends[i].oldest; r != nil; {
			current := r
			r = r.newer
			if !yield(current) {
				return
			}
		}
	}
}

// records indexes the holds that are being followed.
type records struct {
	byName    map[keyHash]*record // the newest
	bySession map[command.SessionID]map[*record]struct{}
	queues    [stages]queue
	spare     []*record
}

func hashName(name command.Name) keyHash { return hashKey(name.Key) + keyHash(name.Database) }

// hashBytes and hashText have no seed, because their results are saved.
func hashBytes(text []byte) uint64 { return xxhash.Sum64(text) }
func hashText(text string) uint64  { return xxhash.Sum64String(text) }

// named yields the records of a name, newest first. The yielded one may be dropped.
func (s *records) named(key keyHash) iter.Seq[*record] {
	return func(yield func(*record) bool) {
		for r := s.byName[key]; r != nil; {
			current := r
			r = r.next
			if !yield(current) {
				return
			}
		}
	}
}

// create returns a record that the caller completes and inserts.
func (s *records) create(name command.Name, key keyHash) (r *record) {
	if last := len(s.spare) - 1; last >= 0 {
		r, s.spare[last], s.spare = s.spare[last], nil, s.spare[:last]
	} else {
		r = new(record)
	}
	r.Database, r.Name = name.Database, append(r.Name, name.Key...)
	r.key, r.class = key, classOf(name.Key)
	return r
}

// insert returns a record that the name has no room for, or nil. The caller evicts it.
func (s *records) insert(r *record, to stage) (surplus *record) {
	if s.byName == nil {
		s.byName = map[keyHash]*record{}
	}
	r.next, s.byName[r.key] = s.byName[r.key], r
	r.stage = to
	s.queues[to].push(r)
	count, oldest := 1, r
	for ; oldest.next != nil; oldest = oldest.next {
		count++
	}
	switch {
	case count <= maxRecordsPerName:
	case oldest.stage == stageOverrun:
		s.unindex(oldest)
	default:
		return oldest
	}
	return nil
}

func (s *records) indexSession(r *record) {
	if s.bySession == nil {
		s.bySession = map[command.SessionID]map[*record]struct{}{}
	}
	if s.bySession[r.Hold.Session] == nil {
		s.bySession[r.Hold.Session] = map[*record]struct{}{}
	}
	s.bySession[r.Hold.Session][r] = struct{}{}
}

// move makes a record the newest of a stage.
func (s *records) move(r *record, to stage) {
	s.queues[r.stage].remove(r)
	r.stage = to
	s.queues[to].push(r)
}

func (s *records) resize(r *record) {
	size := r.size()
	s.queues[r.stage].add(r.class.partition(), size-r.bytes)
	r.bytes = size
}

func (s *records) isIndexed(r *record) bool {
	for other := range s.named(r.key) {
		if other == r {
			return true
		}
	}
	return false
}

// unindex hides a record from later requests. It may be called again.
func (s *records) unindex(r *record) {
	switch before := s.byName[r.key]; {
	case before == r && r.next == nil:
		delete(s.byName, r.key)
	case before == r:
		s.byName[r.key] = r.next
	default:
		for before != nil && before.next != r {
			before = before.next
		}
		if before != nil {
			before.next = r.next
		}
	}
	r.next = nil
	if session := r.Hold.Session; !session.IsZero() {
		delete(s.bySession[session], r)
		if len(s.bySession[session]) == 0 {
			delete(s.bySession, session)
		}
	}
}

func (s *records) drop(r *record) {
	s.unindex(r)
	s.queues[r.stage].remove(r)
	if len(s.spare) < maxSpareRecords && cap(r.Name) <= maxSpareNameBytes {
		name, holder := r.Name[:0], r.Hold.Holder[:0]
		*r = record{}
		r.Name, r.Hold.Holder = name, holder
		s.spare = append(s.spare, r)
	}
}

// insert adds a record that was completed after records.create.
func (h *Holds) insert(r *record, to stage) {
	if surplus := h.records.insert(r, to); surplus != nil {
		h.evict(surplus)
	}
}

// evict drops a record for lack of room. An expired hold is already in the history.
func (h *Holds) evict(r *record) {
	partition := r.class.partition()
	switch r.stage {
	case stageHeld:
		h.tallies.addUnfollowed(r, h.now)
		h.unlisted[partition] = h.now
	case stageOverrun:
		h.tallies.addOverrun(&r.Overrun)
		h.unlisted[partition] = max(h.unlisted[partition], r.At)
	case stageExpired, stages:
	}
	h.records.drop(r)
}

// trim enforces the memory limits of the records.
func (h *Holds) trim() {
	for i := range h.records.queues {
		for q := &h.records.queues[i]; q.total > stageLimits[i]; {
			h.evict(q.ends[q.largest()].oldest)
		}
	}
}
