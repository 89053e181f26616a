package fsm

import (
	"math/rand/v2"
	"strconv"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
	"github.com/coordd/coordd/fsm/redissyntax"
	"github.com/coordd/coordd/internal/lua"
	"github.com/coordd/coordd/internal/testkit/swarm"
)

// swarmWorkload does what nodes and their leader do: it turns generated Redis requests into
// entries and reads. Native commands, pools and housekeeping come from the scenario.
type swarmWorkload struct {
	*scenario
	generator *swarm.Generator
	programs  map[string][]byte
	node      command.Request    // the last request of the node's session
	pops      []command.WaiterID // that are not finished
	deferred  []command.Command  // that were answered "again"

	// The seed's rates, in percent.
	native, nativeBursts, jobs, blocking, restricted, expires, probes int
}

func newSwarmWorkload(seed uint64) *swarmWorkload {
	s := newScenario(rand.New(rand.NewPCG(seed, 1<<32)).IntN)
	oneOf := func(values ...int) int { return values[s.pick(len(values))] }
	w := &swarmWorkload{
		scenario: s, programs: map[string][]byte{},
		generator: swarm.New(swarm.Config{Seed: seed, Now: func() int64 {
			return int64(s.now) + s.machine.ClockOffset()
		}}),
		native: oneOf(0, 0, 20, 70), nativeBursts: oneOf(0, 0, 0, 2), blocking: oneOf(0, 80),
		jobs:       oneOf(0, 0, 30, 80),
		restricted: oneOf(0, 0, 10), expires: oneOf(0, 10, 50), probes: oneOf(0, 100, 100),
	}
	version := NewestVersion
	if w.chance(20) {
		version = versions.Capacity // until next raises it
	}
	s.seal(command.SessionOpen{TTLMilliseconds: 3_600_000}, command.RaiseVersion{Version: version},
		command.Setting{Key: MemoryLimitSetting, Value: strconv.Itoa(oneOf(0, 0, 0, 20_000, 1<<20))})
	w.node.Session, s.sessions = s.sessions[0], nil
	return w
}

func (w *swarmWorkload) chance(percent int) bool { return w.pick(100) < percent }

// next returns the commands of the next entry, and the reads to run beside it.
func (w *swarmWorkload) next(requests []swarm.Request) (log []command.Command, reads []command.Op) {
	w.now += []command.Instant{0, 0, 1, 20, 200, 700}[w.pick(6)]
	log, w.deferred = w.deferred, nil
	if len(log) == 0 {
		w.node.LowWater = w.node.Number
	}
	add := func(op command.Op) {
		w.node.Number++
		log = append(log, command.Command{Request: w.node, Lane: uint64(w.pick(8)), Op: op})
	}
	for _, request := range requests {
		op := w.parseRequest(request)
		if op == nil {
			continue
		}
		if op.ReadOnly() && len(reads) < 4 {
			reads = append(reads, op)
		}
		add(w.wrap(op))
	}
	for w.chance(w.native) {
		c := w.command()
		log = append(log, c)
		if c.Op.ReadOnly() {
			reads = append(reads, c.Op)
		}
	}
	for w.chance(w.jobs) {
		add(w.jobOp())
	}
	if w.chance(w.nativeBursts) {
		fill := thresholdFills[[]string{"readers", "waiters", "locks of a session"}[w.pick(3)]]
		by := w.by()
		for i := range w.generator.Size() {
			add(fill(strconv.Itoa(i), by))
		}
	}
	if len(w.pops) > 0 && w.chance(30) {
		add(command.PopFinish{Waiter: last(w.scenario, w.pops), Discard: w.chance(50)})
	}
	if w.machine.Version() < NewestVersion && w.chance(2) {
		log = append(log, command.Command{Op: command.RaiseVersion{Version: NewestVersion}})
	}
	if w.machine.HasWork() && w.chance(w.expires) {
		log = append(log, command.Command{Op: command.Expire{}})
	}
	return log[:min(len(log), command.MaxCommandsPerEntry)], reads
}

// observe notes the pops that wait, and some of the commands that must be proposed again.
func (w *swarmWorkload) observe(commands []command.Command, applied Applied) {
	for i, reply := range applied.Replies {
		switch c := commands[i]; {
		case reply.Type == command.ReplyAgain && len(w.deferred) < 4 && w.chance(50):
			w.deferred = append(w.deferred, c)
		case reply.Type == command.ReplyMap && c.Op.Kind() == command.KindPopWait:
			w.pops = append(w.pops, command.WaiterID{Index: applied.Index, Offset: uint32(i)})
		}
	}
}

func (w *swarmWorkload) wrap(op command.Op) command.Op {
	blocks := false
	switch op := op.(type) {
	case command.ListPop:
		blocks = op.Reply == command.PopNamed
	case command.SortedPop:
		blocks = op.Reply == command.PopNamed
	case command.ListMove:
		blocks = true
	}
	switch {
	case blocks && w.chance(w.blocking):
		return command.PopWait{Op: op}
	case !op.ReadOnly() && w.chance(w.restricted):
		return command.Restricted{Op: op, Full: w.chance(50), ReleasesOnly: w.chance(30)}
	}
	return op
}

// parseRequest returns nil for a request that a node would refuse.
func (w *swarmWorkload) parseRequest(request swarm.Request) command.Op {
	if !request.Transaction {
		return w.parse(request.Database, request.Commands[0])
	}
	var transaction command.Transaction
	for _, words := range request.Commands {
		if op := w.parse(request.Database, words); op != nil {
			transaction.Ops = append(transaction.Ops, op)
		}
	}
	return transaction
}

func (w *swarmWorkload) parse(database uint8, words []string) command.Op {
	argv := bytesOf(words...)
	if words[0] != "EVAL" && words[0] != "EVAL_RO" {
		op, _, _ := redissyntax.Parse(database, argv)
		return op
	}
	if w.programs[words[1]] == nil {
		program, _, err := lua.CompileFlags(argv[1])
		if err != nil {
			panic(err)
		}
		w.programs[words[1]] = program.Encode()
	}
	keys, _ := strconv.Atoi(words[2])
	return command.Script{
		Program: w.programs[words[1]], Database: database, ReadsOnly: words[0] == "EVAL_RO",
		Keys: argv[3 : 3+keys], Arguments: argv[3+keys:],
	}
}

// withProbes reads the tokens of the contended members after each command, because members have no
// events. Some seeds have no probes, since a read in the log also carries out an expiry.
func (w *swarmWorkload) withProbes(commands []command.Command) (probed []command.Command) {
	if len(commands) == 1 || len(commands) > 64 || !w.chance(w.probes) {
		return commands
	}
	keys, members := w.generator.Contended()
	for _, c := range commands {
		probed = append(probed, c)
		for _, key := range keys {
			for _, member := range members {
				fence := command.Fence{Name: name(key), HasValue: true, Value: []byte(member)}
				probed = append(probed, command.Command{Lane: probeLane, Op: fence})
			}
		}
	}
	return probed
}

const probeLane = 1 << 20
