package fsm_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

// poolHistoryHashes has, by machine version, the result of poolHistories in the build that
// introduced the version. Add a line for each new version. A released one never changes.
var poolHistoryHashes = map[uint32]uint64{
	11: 0x6eec9a449acee2eb,
	12: 0x24b6fe2f6ff1c3ec,
	13: 0xc134c90766d7dbeb,
	14: 0xa327468fe3ec72ab,
	15: 0x41d9982b5e2396bd,
	16: 0x043378face3e0c16,
	17: 0xc09b6e9b29446ff5,
}

// Builds share a cluster during an upgrade, so a rule must neither apply before its version nor be
// missing in it. The golden logs have too few pool commands to show that.
func TestPoolsKeepTheirRulesAtEachVersion(t *testing.T) {
	testsize.Slow(t)
	for version := uint32(11); version <= fsm.NewestVersion; version++ {
		if got, want := poolHistories(t, version), poolHistoryHashes[version]; got != want {
			t.Errorf("version %d has the hash %#016x, want %#016x", version, got, want)
		}
	}
}

// poolHistories applies fixed random logs and sums their state hashes. It shares no code with other
// tests, because the logs must never change.
func poolHistories(t *testing.T, version uint32) (sum uint64) {
	for seed := range uint64(200) {
		h := poolHistory{t: t, machine: fsm.New(), source: rand.NewPCG(seed, 1)}
		h.apply(command.RaiseVersion{Version: version})
		h.apply(command.PoolCreateWithPolicy{
			Create: command.PoolCreate{
				Pool: "p", Partitions: 12, Settings: command.PoolSettings{Debounce: 500, Drain: 1000},
			},
			Policy: command.PoolPolicy{Warmup: h.pick(2) * 2000},
		})
		for range 50 {
			h.step()
		}
		_, hash := h.machine.Hash()
		sum += hash
	}
	return sum
}

type poolHistory struct {
	t        *testing.T
	machine  *fsm.Machine
	source   *rand.PCG
	index    uint64
	now      command.Instant
	sessions [5]command.SessionID // by worker
}

func (h *poolHistory) pick(n uint64) int64 { return int64(h.source.Uint64() % n) }

func (h *poolHistory) apply(op command.Op) {
	h.index++
	entry := command.Entry{Term: 1, Now: h.now, Commands: []command.Command{{Op: op}}}
	if applied := h.machine.Apply(h.index, 1, command.AppendEntry(nil, entry)); applied.Fatal != nil {
		h.t.Fatal(applied.Fatal)
	}
}

func (h *poolHistory) step() {
	h.now = h.now.Add(h.pick(8) * 100)
	h.apply(command.Expire{})
	worker := h.pick(uint64(len(h.sessions)))
	old := h.sessions[worker]
	member := command.PoolMember{Pool: "p", Worker: fmt.Sprint("w", worker), Session: old}
	switch h.pick(10) {
	case 0, 1, 2:
		h.apply(command.SessionOpen{TTLMilliseconds: 60_000})
		member.Session = command.SessionID{Index: h.index}
		h.sessions[worker] = member.Session
		h.apply(command.PoolJoinStarting{Member: member, Weight: 1, Grace: h.pick(2) * 1500, Old: old})
	case 3, 4, 5:
		h.apply(command.PoolStarted{Member: member})
	case 6, 7:
		h.apply(command.PoolLeave{Member: member})
	case 8:
		h.apply(command.PoolLeave{Member: member, Restart: 6000})
	default:
		h.apply(command.SessionClose{Session: old})
	}
}
