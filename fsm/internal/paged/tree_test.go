package paged

import (
	"cmp"
	"encoding/binary"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/coordd/coordd/internal/testkit/testsize"
)

// testKey is the first four bytes of a test row.
type testKey uint32

func (k testKey) Compare(row Row) int {
	key, _ := decode(row)
	return cmp.Compare(k, key)
}

func decode(row Row) (testKey, string) {
	data := row.Data
	if row.Box != nil {
		data = *row.Box.Value.(*[]byte)
	}
	return testKey(binary.BigEndian.Uint32(data)), string(data[4:])
}

// pair is a tree and its model. Keys share a prefix if they are equal without their last tieBits.
type pair struct {
	t       *testing.T
	tree    Tree
	model   map[testKey]string
	tieBits int
	// Consecutive changes of one key reuse the cursor, as a table does.
	cursor Cursor
	last   testKey
}

func (p *pair) prefix(key testKey) Prefix {
	bits := uint64(key) >> p.tieBits
	return Prefix{bits >> 3, uint32(bits & 7)}
}

func (p *pair) seek(key testKey) bool {
	p.t.Helper()
	want, exists := p.model[key]
	if key != p.last || p.cursor.Stale() {
		if found := p.tree.Seek(&p.cursor, p.prefix(key), key); found != exists {
			p.t.Fatalf("key %d found: %t, want %t", key, found, exists)
		}
	}
	p.last = key
	if exists {
		if got, value := decode(p.cursor.Row()); got != key || value != want {
			p.t.Fatalf("key %d has the row %d %q, want %q", key, got, value, want)
		}
	}
	return exists
}

func (p *pair) put(key testKey, value string) (stored Row) {
	data := append(binary.BigEndian.AppendUint32(nil, uint32(key)), value...)
	row := Row{Data: data}
	if len(data) > MaxInline {
		row = Row{Box: &Box{Value: &data}}
	}
	if p.seek(key) {
		stored = p.tree.Replace(&p.cursor, row)
	} else {
		stored = p.tree.Insert(&p.cursor, p.prefix(key), row)
	}
	p.model[key] = value
	clear(row.Data) // the tree has its own copy
	return stored
}

func (p *pair) remove(key testKey) {
	if p.seek(key) {
		p.tree.Delete(&p.cursor)
		delete(p.model, key)
	}
}

// check walks the tree in both directions, and jumps from random keys.
func (p *pair) check(random *rand.Rand) {
	p.t.Helper()
	keys := slices.Sorted(maps.Keys(p.model))
	var c Cursor
	expect := func(ok bool, index int) {
		p.t.Helper()
		if want := index >= 0 && index < len(keys); ok != want {
			p.t.Fatalf("row %d of %d exists: %t", index, len(keys), ok)
		} else if !ok {
			return
		}
		if key, value := decode(c.Row()); key != keys[index] || value != p.model[key] {
			p.t.Fatalf("row %d is %d %q, want %d", index, key, value, keys[index])
		}
	}
	if p.tree.Len() != len(keys) {
		p.t.Fatalf("the length is %d, want %d", p.tree.Len(), len(keys))
	}
	expect(p.tree.First(&c), 0)
	for i := range keys {
		if rank := c.Rank(); rank != i {
			p.t.Fatalf("row %d has rank %d", i, rank)
		}
		expect(c.Move(1), i+1)
	}
	p.tree.Seek(&c, p.prefix(1<<31), testKey(1<<31))
	for i := len(keys) - 1; i >= -1; i-- {
		expect(c.Move(-1), i)
	}
	for range 200 {
		key, jump := testKey(random.IntN(2*len(keys)+2)), random.IntN(301)-150
		index, _ := slices.BinarySearch(keys, key)
		p.tree.Seek(&c, p.prefix(key), key)
		if rank := c.Rank(); rank != index {
			p.t.Fatalf("key %d has rank %d, want %d", key, rank, index)
		}
		expect(c.Move(jump), index+jump)
		expect(p.tree.SeekRank(&c, index+jump), index+jump)
	}
}

func randomValue(random *rand.Rand) string {
	size := random.IntN(40)
	if random.IntN(20) == 0 {
		size = MaxInline - 6 + random.IntN(5)
	}
	return strings.Repeat(string(rune('a'+random.IntN(26))), size)
}

// Each round grows the tree and empties it again, in rising, falling or random order. Frozen
// copies and the bytes of old rows must stay as they were.
func TestTreeEqualsModel(t *testing.T) {
	testsize.Slow(t)
	for seed, size := range []int{1, 61, 200, 5000, 5000, 5000, 30_000, 30_000, 160_000} {
		if size > 30_000 && testing.Short() {
			continue
		}
		random := rand.New(rand.NewPCG(uint64(seed), 1))
		p := &pair{t: t, tree: New(), model: map[testKey]string{}, tieBits: []int{0, 7, 32}[seed%3]}
		var frozen []*pair
		rows := map[*Row]string{}
		for phase := range 4 {
			order := random.Perm(size)
			if kind := (seed + phase) % 3; kind > 0 {
				slices.Sort(order)
				if kind == 2 {
					slices.Reverse(order)
				}
			}
			for step, index := range order {
				key := testKey(2 * index)
				for random.IntN(8) == 0 {
					p.put(key, randomValue(random))
					p.remove(key - testKey(2*random.IntN(2)))
				}
				value := randomValue(random)
				if phase%2 == 1 {
					p.remove(key)
				} else {
					row := p.put(key, value)
					if step%97 == 0 {
						rows[&row] = value
					}
				}
				if step == size/2 || step == size*19/20 {
					frozen = append(frozen, &pair{
						t: t, tree: p.tree.Freeze(), model: maps.Clone(p.model), tieBits: p.tieBits,
					})
				}
			}
			p.check(random)
		}
		if p.tree.Len() != 0 || p.tree.height != 1 {
			t.Errorf("the emptied tree has %d rows and height %d", p.tree.Len(), p.tree.height)
		}
		for _, old := range frozen {
			old.check(random)
		}
		for row, want := range rows {
			if _, got := decode(*row); got != want {
				t.Fatalf("a stored row changed from %q to %q", want, got)
			}
		}
	}
}

func TestLeafOfLongestRows(t *testing.T) {
	p := &pair{t: t, tree: New(), model: map[testKey]string{}}
	for i := range 20 * leafRows {
		p.put(testKey(i%leafRows), strings.Repeat(string(rune('a'+i%26)), MaxInline-4))
	}
	p.check(rand.New(rand.NewPCG(1, 1)))
}

func bytesOf(b *branch) (bytes int) {
	for _, c := range b.children {
		if c.leaf != nil {
			bytes += 1024 + cap(c.leaf.page)
		} else {
			bytes += bytesOf(c.branch)
		}
	}
	return bytes
}

// The memory limit of the state relies on these bounds.
func TestMemoryFollowsRows(t *testing.T) {
	const rows, rowBytes = 100_000, 50
	random := rand.New(rand.NewPCG(1, 1))
	value := strings.Repeat("v", rowBytes-4)
	p := &pair{t: t, tree: New(), model: map[testKey]string{}}
	expect := func(state string, limit int) {
		t.Helper()
		if got := bytesOf(p.tree.root) / p.tree.Len(); got > limit {
			t.Errorf("%s: %d bytes per row, want at most %d", state, got, limit)
		}
	}
	for key := range testKey(rows) {
		p.put(key, value)
	}
	expect("filled in order", 75)
	for _, key := range random.Perm(rows) {
		p.put(testKey(key), value)
	}
	expect("overwritten", 90)
	for _, key := range random.Perm(rows)[:rows*9/10] {
		p.remove(testKey(key))
	}
	expect("mostly deleted", 140)
	for _, key := range random.Perm(rows) {
		p.put(testKey(key), value)
	}
	expect("filled at random", 95)
}
