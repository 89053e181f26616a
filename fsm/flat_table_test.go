package fsm

import (
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/fsm/internal/paged"
)

func prefixAgreesWithOrder[K any](t *testing.T, keys keyFormat[K], draw func() K) {
	t.Helper()
	ordered := 0
	for range 50_000 {
		a, b := draw(), draw()
		p, unique := keys.prefix(a)
		q, _ := keys.prefix(b)
		if unique && p == q && keys.compare(a, b) != 0 {
			t.Fatalf("%+v shares its unique prefix with %+v", a, b)
		}
		if p.High < q.High || p.High == q.High && p.Low < q.Low {
			if ordered++; keys.compare(a, b) >= 0 {
				t.Fatalf("%+v has a lower prefix than %+v", a, b)
			}
		}
	}
	if ordered < 10_000 {
		t.Errorf("prefixes order only %d pairs of type %T", ordered, draw())
	}
}

// The fields take values around each bit at which a prefix is cut. Different names share hashes.
func TestPrefixesAgreeWithKeyOrder(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	edges := []uint64{
		1, 1 << 8, 1 << 12, 1 << 16, 1 << 32, 1 << 43, 1 << 47, 1 << 48, 1 << 52, 1 << 63,
		math.MaxUint64,
	}
	words := []string{"", "\x00", "a", "abcd", "abcde", "\xff"}
	number := func() uint64 { return edges[random.IntN(len(edges))] - random.Uint64N(3) }
	word := func() string { return words[random.IntN(len(words))] }
	name := func() nameKey {
		return nameKey{[]uint8{0, 0, 1, command.MaxDatabases - 1}[random.IntN(4)], number(), word()}
	}
	id := func() command.Position {
		return command.Position{Index: number(), Offset: uint32(number())}
	}
	prefixAgreesWithOrder(t, nameKeys, name)
	prefixAgreesWithOrder(t, positionKeys, id)
	prefixAgreesWithOrder(t, numberKeys, number)
	prefixAgreesWithOrder(t, bucketKeys, func() uint32 { return uint32(number()) })
	prefixAgreesWithOrder(t, waiterKeys, func() waiterKey { return waiterKey{name(), id()} })
	prefixAgreesWithOrder(t, historyKeys, func() historyKey { return historyKey{name(), number()} })
	prefixAgreesWithOrder(t, resultKeys, func() resultKey { return resultKey{id(), number()} })
	prefixAgreesWithOrder(t, lossKeys, func() lossKey { return lossKey{id(), id()} })
	prefixAgreesWithOrder(t, ownerKeys, func() ownerKey {
		return ownerKey{id(), word(), name(), id()}
	})
	prefixAgreesWithOrder(t, belongingKeys, func() belongingKey {
		return belongingKey{id(), random.IntN(2) == 0, name(), id()}
	})
	prefixAgreesWithOrder(t, deadlineKeys, func() deadlineKey {
		class := deadlineClass(random.IntN(int(deadlinePool) + 1))
		return deadlineKey{command.Instant(number()), class, name(), id()}
	})
	prefixAgreesWithOrder(t, memberKeys, func() memberKey {
		return memberKey{number(), number(), word()}
	})
	prefixAgreesWithOrder(t, itemKeys, func() itemKey {
		return itemKey{number(), int64(number()) * int64(1-2*random.IntN(2))}
	})
	scores := []float64{math.NaN(), math.Inf(1), 0, math.SmallestNonzeroFloat64, 1, 1e12, 1e12 + 1}
	prefixAgreesWithOrder(t, scoreKeys, func() scoreKey {
		score := math.Copysign(scores[random.IntN(len(scores))], random.NormFloat64())
		return scoreKey{number(), score, word()}
	})
}

func encodedRows(table anyTable) (rows []string) {
	table.copyForSnapshot().each(func(row []byte) bool {
		rows = append(rows, string(row))
		return true
	})
	return rows
}

// Both kinds of table must give the same values, hash and snapshot, for rows on both sides of each
// size threshold, with rollbacks, and after a restore.
func TestFlatTableEqualsTableOfPointers(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	var flatJournal, plainJournal journal
	flat := newFlatTable(&flatJournal, 1, nameKeys, (*canonical.Coder).Text)
	code := func(c *canonical.Coder, k *nameKey, v *string) {
		codeNameKey(c, k)
		c.Text(v)
	}
	plain := newTable(&plainJournal, 1, compareNames, code)
	text := func(letters int) string {
		size := []int{0, 0, 0, 20, paged.MaxInline - 8, maxCopiedBytes - 8}[random.IntN(6)]
		return strings.Repeat(string(rune('a'+random.IntN(letters))), size+random.IntN(8))
	}
	for round := range 400 {
		for _, j := range []*journal{&flatJournal, &plainJournal} {
			j.applying = round%5 > 0
			j.begin()
		}
		for range 30 {
			key := keyOf(command.Name{Key: text(26)})
			for range 1 + random.IntN(3) {
				got, found := flat.get(key)
				want, exists := plain.get(key)
				if got != want || found != exists || flat.has(key) != exists {
					t.Fatalf("%.20q has %.20q, want %.20q", key.key, got, want)
				}
				if value := text(3); random.IntN(3) == 0 {
					flat.remove(key)
					plain.remove(key)
				} else if old, replaced := flat.put(key, value); old != got || replaced != found {
					t.Fatalf("put replaced %.20q, want %.20q", old, got)
				} else {
					plain.put(key, value)
				}
			}
		}
		for _, j := range []*journal{&flatJournal, &plainJournal} {
			if round%3 == 0 {
				j.rollBack()
			}
			j.keep()
			j.settleSum()
		}
		if flatJournal.sum != plainJournal.sum || flatJournal.bytes != plainJournal.bytes ||
			flatJournal.overhead != plainJournal.overhead {
			t.Fatalf("the totals differ in round %d", round)
		}
	}
	restored := newFlatTable(new(journal), 1, nameKeys, (*canonical.Coder).Text)
	rows := encodedRows(plain)
	for _, row := range rows {
		if !restored.readRow(&canonical.Coder{Bytes: []byte(row)}) {
			t.Fatalf("row %.20q was rejected", row)
		}
	}
	for _, row := range []string{rows[0], rows[len(rows)-1], ""} {
		if restored.readRow(&canonical.Coder{Bytes: []byte(row)}) {
			t.Errorf("row %.20q was accepted after the last one", row)
		}
	}
	for _, table := range []*flatTable[nameKey, string]{flat, restored} {
		if strings.Join(encodedRows(table), "|") != strings.Join(rows, "|") ||
			table.journal.sum != plainJournal.sum {
			t.Error("the snapshots differ")
		}
	}
}
