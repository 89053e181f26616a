package ring

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cespare/xxhash/v2"
	"pgregory.net/rapid"

	"github.com/coordd/coordd/internal/testkit/testsize"
)

func tableOfWorkers(t *testing.T, workers, partitions int) *Table {
	t.Helper()
	var ids []string
	for i := range workers {
		ids = append(ids, fmt.Sprint("worker-", i))
	}
	table, err := New(Equal(ids...), WithPartitions(partitions))
	if err != nil {
		t.Fatal(err)
	}
	return table
}

// zipfRates returns each partition's fraction of the requests for 100,000 keys.
func zipfRates(partitions int, s float64) []float64 {
	rates, total := make([]float64, partitions), 0.0
	for key := range 100_000 {
		rate := math.Pow(float64(10+key), -s)
		rates[Partition(fmt.Sprint("key-", key), partitions)] += rate
		total += rate
	}
	for p := range rates {
		rates[p] /= total
	}
	return rates
}

func steadyLoads(values ...uint64) (loads []Load) {
	for _, value := range values {
		loads = append(loads, Load{}.Add(value).Add(value).Add(value))
	}
	return loads
}

// busiest returns the highest rate of a member, as a multiple of its share.
func busiest(table *Table, rates []float64) (most float64) {
	for slot := range table.Members() {
		sum := 0.0
		for p := range table.PartitionsOf(slot) {
			sum += rates[p]
		}
		most = max(most, sum/table.Shares()[slot])
	}
	return most
}

func countMoves(from, to *Table) int {
	moves, _ := Diff(from, to)
	return len(moves)
}

// poisson draws the number of requests in an interval.
func poisson(random *rand.Rand, mean float64) (n uint64) {
	if mean > 30 {
		return uint64(max(0, mean+math.Sqrt(mean)*random.NormFloat64()+0.5))
	}
	for elapsed := random.ExpFloat64(); elapsed < mean; elapsed += random.ExpFloat64() {
		n++
	}
	return n
}

// sampleAndBalance runs rounds of random traffic, and returns the table and the number of moves.
func sampleAndBalance(
	table *Table, loads []Load, rates []float64, requests float64, rounds int, random *rand.Rand,
) (_ *Table, moves int) {
	for range rounds {
		for p := range loads {
			loads[p] = loads[p].Add(6 * poisson(random, rates[p]*requests))
		}
		next := table.Balance(loads, BalanceOptions{Tolerance: 10})
		table, moves = next, moves+countMoves(table, next)
	}
	return table, moves
}

func TestBalanceLevelsZipfLoadAndThenRests(t *testing.T) {
	sizes := []struct{ workers, partitions int }{{8, 256}, {8, 4096}, {50, 1024}, {50, 4096}}
	for _, c := range sizes {
		for _, s := range []float64{1.01, 1.2} {
			rates, random := zipfRates(c.partitions, s), rand.New(rand.NewPCG(1, 2))
			start, loads := tableOfWorkers(t, c.workers, c.partitions), make([]Load, c.partitions)
			requests := 10_000 * float64(c.workers)
			table, moves := sampleAndBalance(start, loads, rates, requests, 50, random)
			_, later := sampleAndBalance(table, loads, rates, requests, 200, random)
			bound := max(1, slices.Max(rates)*float64(c.workers))
			t.Logf("%+v, s=%v: %.3f to %.3f (at best %.3f) in %d moves, then %d", c, s,
				busiest(start, rates), busiest(table, rates), bound, moves, later)
			if busiest(table, rates) > 1.1*bound || moves > c.partitions/6 || later > 0 {
				t.Error("the load is not level, or too many partitions moved")
			}
		}
	}
}

func TestBalanceIgnoresRandomFluctuation(t *testing.T) {
	rates := slices.Repeat([]float64{1.0 / 1000}, 1000)
	for _, requests := range []float64{3, 100, 1000, 10_000} {
		table, loads := tableOfWorkers(t, 50, 1000), make([]Load, 1000)
		_, moves := sampleAndBalance(table, loads, rates, requests, 500, rand.New(rand.NewPCG(3, 4)))
		if moves > 0 {
			t.Errorf("%v even requests per interval moved %d partitions", requests, moves)
		}
	}
}

func TestBalanceFollowsLastingChangeButNotBurst(t *testing.T) {
	table := tableOfWorkers(t, 4, 64)
	for burst, wantMoves := range map[int]bool{1: false, 3: false, 12: true} {
		loads, moved := steadyLoads(slices.Repeat([]uint64{100}, 64)...), false
		for round := range 30 {
			for p := range loads {
				if p == 0 && round < burst {
					loads[p] = loads[p].Add(900)
				} else {
					loads[p] = loads[p].Add(100)
				}
			}
			moved = moved || table.Balance(loads, BalanceOptions{Tolerance: 10}) != table
		}
		if moved != wantMoves {
			t.Errorf("a burst of %d samples: moved is %t", burst, moved)
		}
	}
}

func TestBalanceSeparatesHotPartitionsUnlessPinned(t *testing.T) {
	table := tableOfWorkers(t, 4, 400)
	own := slices.Collect(table.PartitionsOf(0))
	values := slices.Repeat([]uint64{10}, 400)
	values[own[0]], values[own[1]] = 1500, 1500
	options := BalanceOptions{Tolerance: 10, MaxMoves: 400}
	next := table.Balance(steadyLoads(values...), options)
	if next.OwnerOf(own[0]) == next.OwnerOf(own[1]) {
		t.Error("both hot partitions have the same owner")
	}
	options.Pins = []Pin{{own[0], "worker-0"}, {own[1], "worker-0"}}
	next = table.Balance(steadyLoads(values...), options)
	if next.OwnerOf(own[0]) != 0 || next.OwnerOf(own[1]) != 0 || next.Held(0) > 12 {
		t.Errorf("the owner of both pinned partitions has %d", next.Held(0))
	}
}

// A member that cannot get near its share does not give away small partitions for a negligible gain
// whenever another member is relieved.
func TestBalanceLeavesOwnerOfHotPartitionAlone(t *testing.T) {
	table := tableOfWorkers(t, 4, 400)
	values := make([]uint64, 400)
	for slot, load := range []uint64{2, 30, 10, 10} {
		for p := range table.PartitionsOf(slot) {
			values[p] = load
		}
	}
	values[slices.Collect(table.PartitionsOf(0))[0]] = 3000
	next := table.Balance(steadyLoads(values...), BalanceOptions{Tolerance: 10, MaxMoves: 400})
	if next.Held(0) != 100 || next.Held(1) == 100 {
		t.Errorf("the members hold %d and %d partitions", next.Held(0), next.Held(1))
	}
}

func TestBalanceWaitsForSamplesOfEveryPartition(t *testing.T) {
	table := tableOfWorkers(t, 2, 8)
	values := make([]uint64, 8)
	for p := range table.PartitionsOf(0) {
		values[p] = 100
	}
	loads := steadyLoads(values...)
	if moves := countMoves(table, table.Balance(loads, BalanceOptions{})); moves != 2 {
		t.Errorf("%d moves, want 2", moves)
	}
	loads[3] = Load{}.Add(values[3]).Add(values[3])
	for _, incomplete := range [][]Load{loads, nil} {
		if table.Balance(incomplete, BalanceOptions{}) != table {
			t.Error("partitions moved without enough samples")
		}
	}
}

func TestNextScaledKeepsTheBalance(t *testing.T) {
	rates, random := zipfRates(1024, 1.2), rand.New(rand.NewPCG(1, 2))
	table := tableOfWorkers(t, 50, 1024)
	table, _ = sampleAndBalance(table, make([]Load, 1024), rates, 1e6, 9, random)
	var members []Member
	for _, m := range table.Members() {
		members = append(members, m)
	}
	if same, _ := table.NextScaled(members); !same.Equal(table) {
		t.Errorf("the same members moved %d partitions", countMoves(table, same))
	}
	if left, _ := table.NextScaled(members[1:]); countMoves(table, left) != table.Held(0) {
		t.Errorf("a member with %d partitions left, and %d moved",
			table.Held(0), countMoves(table, left))
	}
	joined, _ := table.NextScaled(append(members, Member{ID: "x", Weight: 1}))
	slot, _ := joined.Slot("x")
	if got := joined.Held(slot); got < 20 || got > 21 || countMoves(table, joined) != got {
		t.Errorf("a new member got %d partitions, and %d moved", got, countMoves(table, joined))
	}
}

// Whatever the members and loads are, tables stay valid, the busiest member does not get busier,
// and moves end.
func TestBalanceConverges(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		partitions := rapid.IntRange(1, 80).Draw(t, "partitions")
		zones := Zones(rapid.IntRange(0, 2).Draw(t, "zones"))
		table, _ := Empty(WithPartitions(partitions), WithZones(zones))
		values := rapid.SliceOfN(rapid.Uint64Range(0, MaxLoad), partitions, partitions).Draw(t, "loads")
		rates := make([]float64, partitions)
		for p, value := range values {
			rates[p] = float64(value)
		}
		for range 3 {
			var members []Member
			ids := rapid.SliceOfNDistinct(rapid.IntRange(0, 9), 1, 8, rapid.ID)
			for _, id := range ids.Draw(t, "ids") {
				weight := rapid.SampledFrom([]uint32{1, 1, 3, MaxWeight}).Draw(t, "weight")
				members = append(members, Member{fmt.Sprint(id), fmt.Sprint(id % 3), weight})
			}
			table, _ = table.NextScaled(members)
			before := busiest(table, rates)
			for round, previous := 0, (*Table)(nil); table != previous; round++ {
				previous, table = table, table.Balance(steadyLoads(values...), BalanceOptions{Tolerance: 10})
				encoded, _ := table.AppendBinary(nil)
				if decoded, err := Decode(encoded); err != nil || !decoded.Equal(table) || round > 50 {
					t.Fatalf("round %d: %v", round, err)
				}
			}
			if after := busiest(table, rates); after > max(before, 1.1)*1.1 {
				t.Fatalf("the busiest member went from %v to %v", before, after)
			}
		}
	})
}

// Replicas on all processors must make the same decisions, although they use floating point.
func TestBalanceGoldenVector(t *testing.T) {
	table, loads := tableOfWorkers(t, 7, 300), make([]Load, 300)
	var all bytes.Buffer
	for round := range uint64(12) {
		for p := range loads {
			loads[p] = loads[p].Add(MaxLoad/uint64(7+p) + mix(round<<16+uint64(p))%1e9)
		}
		table = table.Balance(loads, BalanceOptions{Tolerance: 4})
		if round == 8 {
			table, _ = table.NextScaled(Equal("worker-1", "worker-2", "worker-3", "worker-9"))
		}
		encoded, _ := table.AppendBinary(nil)
		fmt.Fprintf(&all, "%v %v", encoded, loads)
	}
	if got := xxhash.Sum64(all.Bytes()); got != 0x1818382ee6f5315e {
		t.Errorf("the digest is %#x", got)
	}
}

// Balance runs inside the state machine, so its largest case must stay short.
func BenchmarkBalanceLargestTable(b *testing.B) {
	var ids []string
	for i := range 1024 {
		ids = append(ids, fmt.Sprint(i))
	}
	table, _ := Empty(WithPartitions(MaxPartitions))
	table, _ = table.Next(Equal(ids...))
	values := make([]uint64, MaxPartitions)
	for p := range values {
		values[p] = 1000 + mix(uint64(p))%1000*uint64(1+table.OwnerOf(p)%2)
	}
	loads := steadyLoads(values...)
	for _, tolerance := range []int{1, 10, 200} {
		b.Run(fmt.Sprint("tolerance ", tolerance), func(b *testing.B) {
			for b.Loop() {
				table.Balance(loads, BalanceOptions{Tolerance: tolerance})
			}
		})
	}
}

// With few requests per report, and reports that cut bursts at random points, estimates are noisy.
// Once the pool is level, they may move something only in the rare run that leaves a worker right
// at the tolerance.
func TestBalanceRestsUnderNoisyReports(t *testing.T) {
	testsize.Slow(t)
	const partitions, requests = 4096, 1000 // per worker and report
	for _, workers := range []int{8, 50} {
		for _, s := range []float64{1.01, 1.2} {
			rates, restless, worst := zipfRates(partitions, s), 0, 0.0
			for seed := range uint64(10) {
				random := rand.New(rand.NewPCG(seed, 2))
				table, loads := tableOfWorkers(t, workers, partitions), make([]Load, partitions)
				early, later := make([]float64, workers), 0
				for round := range 90 {
					length := make([]float64, workers) // of each worker's interval
					for w := range length {
						delay := min(0.03*random.ExpFloat64(), 0.5)
						length[w], early[w] = 1+delay-early[w], delay
					}
					for p := range loads {
						mean := rates[p] * float64(requests*workers) * length[table.OwnerOf(p)]
						loads[p] = loads[p].Add(6 * poisson(random, mean))
					}
					next := table.Balance(loads, BalanceOptions{Tolerance: 10})
					if round >= 30 {
						later += countMoves(table, next)
					}
					table = next
				}
				restless += min(later, 1)
				worst = max(worst, busiest(table, rates)/max(1, slices.Max(rates)*float64(workers)))
			}
			t.Logf("%d workers, s=%v: %d of 10 runs moved later; the busiest has %.3f",
				workers, s, restless, worst)
			if restless > 1 || worst > 1.1 {
				t.Error("partitions moved under steady load, or the load is not level")
			}
		}
	}
}
