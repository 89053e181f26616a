package inspection

import (
	"hash/maphash"
	"iter"
	"slices"
	"unsafe"

	"github.com/cespare/xxhash/v2"

	"github.com/coordd/coordd/fsm/command"
)

// partitions is the number of groups into which classes are hashed. When memory is full, the
// largest group loses its oldest item, so a busy class does not displace a quiet one.
const partitions = 256

func partitionOf(name string) uint8 {
	var buffer [MaxClassBytes]byte
	return uint8(xxhash.Sum64(AppendClass(buffer[:0], name)))
}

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

	// MaxHoldsBytes limits the memory of a node's Holds.
	MaxHoldsBytes = maxHeldBytes + maxExpiredBytes + maxOverrunBytes + maxHistoryBytes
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
	node command.SessionID
	lane uint64
}

func (c connection) is(other connection) bool { return c == other && c.lane != 0 }

// record is a hold that is being followed. Its Overrun is complete once it has an Action.
type record struct {
	Overrun
	key keyHash

	// These recognize the holder's requests. Each is zero once a match would prove nothing.
	identity uint64     // hash of the value or member; 1 for a native hold
	acquirer connection // for a plain DEL
	victim   connection // whose lock the acquirer has deleted

	call     uint64               // fingerprint of the acquiring script call; 0 for a command
	fields   []command.FieldValue // of a hash, besides the holders
	keyToken command.Token        // differs from the token of a member that joined later
	deadline command.Instant
	written  uint64 // number of the last request that wrote the key
	followed int    // holds that began since the expiry

	of        command.Collection // 0 for a string
	used      uint8              // most of a TTL that passed without a renewal, in percent
	trials    uint8
	shared    bool // other native holds may have the same token
	announces bool // this node served the first late request

	stage        stage
	partition    uint8
	bytes        int
	older, newer *record // in its queue
	next         *record // an older record of the same name
}

func (r *record) size() int {
	size := int(unsafe.Sizeof(*r)) + indexEntryBytes + cap(r.Name) + r.Hold.heapBytes() +
		cap(r.Successors)*int(unsafe.Sizeof(Hold{})) + len(r.fields)*4*maxFieldBytes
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
	ends := &q.ends[r.partition]
	if r.older, r.newer = ends.newest, nil; r.older != nil {
		r.older.newer = r
	} else {
		ends.oldest = r
	}
	ends.newest, r.bytes = r, r.size()
	q.add(r.partition, r.bytes)
}

func (q *queue) remove(r *record) {
	ends := &q.ends[r.partition]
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
	q.add(r.partition, -r.bytes)
}

// all allows the removal of the record that it has yielded.
func (q *queue) all(yield func(*record) bool) {
	for i := range q.ends {
		for r := q.ends[i].oldest; r != nil; {
			current := r
			if r = r.newer; !yield(current) {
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
	// evicted is the latest start of a hold that was dropped before its end.
	evicted [partitions]command.Instant
}

func hashName(name command.Name) keyHash { return hashKey(name.Key) + keyHash(name.Database) }

func hashBytes(text []byte) uint64 { return maphash.Bytes(keySeed, text) }

// named yields the records of a name, newest first. The yielded one may be dropped.
func (s *records) named(key keyHash) iter.Seq[*record] {
	return func(yield func(*record) bool) {
		for r := s.byName[key]; r != nil; {
			current := r
			if r = r.next; !yield(current) {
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
	r.key, r.partition = key, partitionOf(name.Key)
	return r
}

func (s *records) insert(r *record, to stage) {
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
		s.evict(oldest)
	}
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
	s.queues[r.stage].add(r.partition, size-r.bytes)
	r.bytes = size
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
		if delete(s.bySession[session], r); len(s.bySession[session]) == 0 {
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

func (s *records) evict(r *record) {
	if r.stage == stageHeld {
		s.evicted[r.partition] = max(s.evicted[r.partition], r.Hold.Since)
	}
	s.drop(r)
}

// trim enforces the memory limits.
func (s *records) trim() {
	for i := range s.queues {
		for q := &s.queues[i]; q.total > stageLimits[i]; {
			s.evict(q.ends[q.largest()].oldest)
		}
	}
}
