package fsm_test

import (
	"fmt"
	"hash"
	"hash/fnv"
	"math/rand/v2"
	"testing"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

// These are the results of release 0.15. They never change.
const (
	failureHistoriesHash = 0xbd10f76acd0e72c4
	failureEffortsHash   = 0xe3de94ddf34577c4
)

// The logs of TestPoolsKeepTheirRulesAtEachVersion are too short for failures. Like those, these
// share no code with other tests, because they must never change.
func TestFailuresReplayAsInVersion16(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	if got := hashFailureHistories(t, 30, false); got != failureHistoriesHash {
		t.Errorf("the states, replies and events have the hash %#016x, want %#016x",
			got, uint64(failureHistoriesHash))
	}
}

// The effort of a command decides whether the later ones in its entry are deferred. One further
// access to a table can therefore give a node another state than its peers of an older release.
func TestPoolCommandsHaveEffortsOfVersion16(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	if got := hashFailureHistories(t, 10, true); got != failureEffortsHash {
		t.Errorf("the efforts have the hash %#016x, want %#016x", got, uint64(failureEffortsHash))
	}
}

func hashFailureHistories(t *testing.T, histories uint64, efforts bool) uint64 {
	digest := fnv.New64a()
	for seed := range histories {
		h := failureHistory{
			t: t, machine: fsm.New(), source: rand.NewPCG(seed, 2), digest: digest, efforts: efforts,
		}
		h.apply(command.RaiseVersion{Version: 16})
		h.apply(command.PoolCreateWithPolicy{
			Create: command.PoolCreate{Pool: "p", Partitions: 12, Settings: command.PoolSettings{
				Debounce: 500, Drain: 3000, Moves: uint32(h.pick(3)),
			}},
			Policy: command.PoolPolicy{Warmup: h.pick(3) / 2 * 2000},
		})
		calm := uint64(10 + 20*h.pick(3))
		for range 200 {
			h.step(calm)
		}
	}
	return digest.Sum64()
}

type failureHistory struct {
	t       *testing.T
	machine *fsm.Machine
	source  *rand.PCG
	digest  hash.Hash64
	efforts bool // whether the digest includes the effort of each op
	index   uint64
	now     command.Instant
	outages int64
	members [5]command.PoolMember // zero while the process is dead
}

func (h *failureHistory) pick(n uint64) int64 { return int64(h.source.Uint64() % n) }

func (h *failureHistory) apply(ops ...command.Op) []command.Reply {
	if h.efforts && len(ops) > 1 { // The meter has only the last command of an entry.
		return append(h.apply(ops[0]), h.apply(ops[1:]...)...)
	}
	h.index++
	entry := command.Entry{Term: 1, Now: h.now}
	for _, op := range ops {
		entry.Commands = append(entry.Commands, command.Command{Op: op})
	}
	applied := h.machine.Apply(h.index, 1, command.AppendEntry(nil, entry))
	if applied.Fatal != nil {
		h.t.Fatal(applied.Fatal)
	}
	_, state := h.machine.Hash()
	fmt.Fprintln(h.digest, state)
	if h.efforts {
		fmt.Fprintln(h.digest, fsm.MeasuredEffort(h.machine))
	}
	for _, reply := range applied.Replies {
		h.hashReply(reply)
	}
	for _, event := range applied.Events {
		fmt.Fprintln(h.digest, event.Type, event.Holder, event.Reason, event.Actor, event.Why)
	}
	return applied.Replies
}

func (h *failureHistory) hashReply(reply command.Reply) {
	fmt.Fprintln(h.digest, reply.Integer, string(reply.Text))
	for _, element := range reply.Elements {
		h.hashReply(element)
	}
}

// step lets up to four seconds pass, and disturbs one worker with a chance of 10 in calm.
func (h *failureHistory) step(calm uint64) {
	h.now = h.now.Add(h.pick(9) * 500)
	ops := []command.Op{command.Expire{}}
	for _, member := range h.members {
		if !member.Session.IsZero() {
			ops = append(ops, command.SessionKeepAlive{Session: member.Session})
		}
	}
	h.apply(ops...)
	member := &h.members[h.pick(uint64(len(h.members)))]
	if member.Session.IsZero() {
		h.apply(command.SessionOpen{TTLMilliseconds: 10_000})
		*member = command.PoolMember{
			Pool: "p", Worker: fmt.Sprint("w", h.pick(8)), Session: command.SessionID{Index: h.index},
		}
		if h.apply(command.PoolJoinStarting{
			Member: *member, Weight: 1, Grace: h.pick(2) * 15_000,
		})[0].IsError() {
			*member = command.PoolMember{}
		}
		return
	}
	h.disturb(member, h.pick(calm))
	h.apply(command.PoolInfo{Pool: "p"})
}

func (h *failureHistory) disturb(member *command.PoolMember, how int64) {
	switch partition := uint32(h.pick(3)); how {
	case 0, 1:
		*member = command.PoolMember{}
	case 2:
		h.apply(command.PoolCondition{Member: *member, Number: h.index, Crashed: true},
			command.SessionClose{Session: member.Session})
		*member = command.PoolMember{}
	case 3:
		h.apply(command.PoolLeave{Member: *member, Restart: h.pick(2) * 6000})
		*member = command.PoolMember{}
	case 4:
		h.apply(command.PoolCondition{Member: *member, Number: h.index, Unhealthy: "why"})
	case 5:
		h.apply(command.PoolPark{Pool: "p", Partition: partition, Reason: fmt.Sprint(h.index)},
			command.PoolPin{Pool: "p", Partition: 5, Worker: member.Worker[:2*h.pick(2)]})
	case 6:
		h.apply(command.PoolResume{Pool: "p", Partition: partition})
	case 7:
		h.outages += h.pick(2) * 20_000
		h.apply(command.Outages{TotalMilliseconds: h.outages})
	default:
		h.serve(*member)
	}
}

// serve reports a start and good health, and releases what is draining.
func (h *failureHistory) serve(member command.PoolMember) {
	replies := h.apply(command.PoolStarted{Member: member},
		command.PoolCondition{Member: member, Number: h.index}, command.PoolAssignment{Member: member})
	owned, _ := replies[2].Lookup("owned")
	draining, _ := replies[2].Lookup("draining")
	release := command.PoolAcknowledge{Member: member}
	for _, partition := range draining.Elements {
		for i := 0; i < len(owned.Elements); i += 2 {
			if owned.Elements[i].Integer == partition.Integer {
				release.Releases = append(release.Releases, command.Release{
					Partition: uint32(partition.Integer), Token: command.Token(owned.Elements[i+1].Integer),
				})
			}
		}
	}
	h.apply(release)
}
