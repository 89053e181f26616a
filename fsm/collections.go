package fsm

import (
	"cmp"
	"math"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// A hash, list, set or sorted set is a name whose record says how many elements it has. Each
// element is a row of its own, so that a change costs as little in a large collection as in a small
// one.

// parts is what a name's record says about its elements. A record shares it with older ones, so it
// is never changed in place.
type parts struct {
	id    uint64 // in the keys of the elements; a revision, so that no two collections share one
	size  uint32
	first int64 // of a list: the position of its first item
	next  int64 // and that behind its last one
}

func codeParts(c *canonical.Coder, p **parts) {
	if !c.Writing {
		*p = new(parts)
	}
	c.Uint(&(*p).id)
	c.Uint32(&(*p).size)
	c.Int(&(*p).first)
	c.Int(&(*p).next)
}

// memberKey orders the members of a collection by hash, for the reasons that names have.
type memberKey struct {
	collection uint64
	hash       uint64
	member     string
}

func memberKeyOf(collection uint64, member []byte) memberKey {
	return memberKey{collection, xxhash.Sum64(member), string(member)}
}

func compareMembers(a, b memberKey) int {
	if c := cmp.Compare(a.collection, b.collection); c != 0 {
		return c
	}
	if c := cmp.Compare(a.hash, b.hash); c != 0 {
		return c
	}
	return strings.Compare(a.member, b.member)
}

// memberRecord is a field of a hash, or a member of a set or sorted set.
type memberRecord struct {
	value []byte        // of a field; of a member of a sorted set its score
	token command.Token // of the entry in which it came into being, or got another value
}

// itemKey orders the items of a list. Positions may have gaps.
type itemKey struct {
	collection uint64
	position   int64
}

// firstItem is the key before all items of a list.
func firstItem(collection uint64) itemKey {
	return itemKey{collection: collection, position: math.MinInt64}
}

func compareItems(a, b itemKey) int {
	if c := cmp.Compare(a.collection, b.collection); c != 0 {
		return c
	}
	return cmp.Compare(a.position, b.position)
}

// scoreKey orders the members of a sorted set by score, and then by their bytes.
type scoreKey struct {
	collection uint64
	score      float64
	member     string
}

func compareScores(a, b scoreKey) int {
	if c := cmp.Compare(a.collection, b.collection); c != 0 {
		return c
	}
	if c := cmp.Compare(a.score, b.score); c != 0 {
		return c
	}
	return strings.Compare(a.member, b.member)
}

// collectionTables are the elements of all collections.
type collectionTables struct {
	members *table[memberKey, memberRecord]
	items   *table[itemKey, []byte]
	scores  *table[scoreKey, none]
	remains *table[uint64, none] // collections that are gone and still have elements
}

func newCollectionTables(j *journal) collectionTables {
	return collectionTables{
		members: newTable(j, 32, compareMembers,
			func(c *canonical.Coder, k *memberKey, v *memberRecord) {
				c.Uint(&k.collection)
				c.Text(&k.member)
				if !c.Writing {
					k.hash = xxhash.Sum64String(k.member)
				}
				c.Data(&v.value)
				c.Uint((*uint64)(&v.token))
			}),
		items: newTable(j, 33, compareItems, func(c *canonical.Coder, k *itemKey, v *[]byte) {
			c.Uint(&k.collection)
			c.Int(&k.position)
			c.Data(v)
		}),
		scores: newTable(j, 34, compareScores, func(c *canonical.Coder, k *scoreKey, _ *none) {
			c.Uint(&k.collection)
			codeScore(c, &k.score)
			c.Text(&k.member)
		}),
		remains: newTable(j, 35, cmp.Compare[uint64], func(c *canonical.Coder, k *uint64, _ *none) {
			c.Uint(k)
		}),
	}
}

func (t *collectionTables) list() []anyTable {
	return []anyTable{t.members, t.items, t.scores, t.remains}
}

// smallCollection is how many elements go in the very command that ends their collection.
const smallCollection = 16

// abandon lets go of the elements of a collection that has ended: at once when they are few and the
// command is not long, and otherwise over the next Expire commands.
func (s *state) abandon(record nameRecord) {
	switch {
	case record.parts == nil || record.parts.size == 0:
	case record.parts.size > smallCollection, s.meter.on && s.meter.spent > mostEffort/8:
		s.remains.put(record.parts.id, none{})
	default:
		s.meter.count(effort(record.parts.size) * effortOfItem)
		rows := smallCollection // too few for a sorted set; see leaked_rows.go
		if s.atLeast(versions.Capacity) {
			rows = 2 * smallCollection // a member of a sorted set has two rows
		}
		s.clear(record.parts.id, rows)
	}
}

// clear removes at most so many elements of a collection, and says how many there were.
func (s *state) clear(id uint64, most int) (removed int) {
	removed = removeFrom(s.members, memberKey{collection: id},
		func(k memberKey) bool { return k.collection == id }, most)
	removed += removeFrom(s.items, firstItem(id),
		func(k itemKey) bool { return k.collection == id }, most-removed)
	return removed + removeFrom(s.scores, lowestScore(id),
		func(k scoreKey) bool { return k.collection == id }, most-removed)
}

func removeFrom[K comparable, V any](t *table[K, V], from K, belongs func(K) bool, most int) int {
	if t.len() == 0 || most <= 0 {
		return 0
	}
	keys := make([]K, 0, min(most, t.len()))
	t.from(from, func(key K, _ V) bool {
		if belongs(key) {
			keys = append(keys, key)
			return len(keys) < most
		}
		return false
	})
	for _, key := range keys {
		t.remove(key)
	}
	return len(keys)
}

// clearRemains removes what is left of collections that are gone, and returns what it may still do.
func (s *state) clearRemains(allowance int) int {
	for allowance > 0 {
		id, _, found := s.remains.first()
		if !found {
			break
		}
		if id >= sweepCursor {
			s.sweepNext(id)
			allowance--
			continue
		}
		removed := s.clear(id, allowance)
		if removed < allowance {
			s.remains.remove(id)
			removed++
		}
		allowance -= removed
	}
	return allowance
}
