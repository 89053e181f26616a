package poolcmd

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/endpoint"
	"github.com/coordd/coordd/cmd/coordd/internal/remote"
	"github.com/coordd/coordd/cmd/coordd/internal/table"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/options"
	"github.com/coordd/coordd/transport/resp/wire"
)

// Command describes coordd pool.
var Command = options.Command{
	Name:    "pool",
	Summary: "manage pools of partitions that workers share",
	Usage: []string{
		"[ls] [flags]", "show POOL [--table] [--worker ID] [--wide] [flags]",
		"explain POOL KEY [flags]",
		"create POOL [--partitions N] [--zones RULE] [--debounce D] [--drain D] [--moves N] [flags]",
		"alter POOL [--zones RULE] [--debounce D] [--drain D] [--moves N] [flags]",
		"drain POOL WORKER --reason TEXT [--timeout D] [flags]",
		"evict POOL WORKER --reason TEXT [--now] [flags]",
		"pin POOL PARTITION WORKER|--off [flags]",
		"delete POOL [--incarnation ID] [flags]",
		"park POOL PARTITION --reason TEXT [flags]", "resume POOL PARTITION [flags]",
		"work POOL [flags] -- COMMAND [ARGUMENT…]",
	},
	Details: `A pool has a fixed number of partitions. A key always maps to the same partition. A
partition has at most one owner at a time, and its own fencing token. Partitions move
automatically as workers join and leave; these commands inspect a pool and override that.

The actions are:
  ls       list the pools
  show     show the workers of a pool and their partitions
  explain  show which worker serves a key, and why
  create   create a pool
  alter    change the settings of a pool
  drain    make a worker hand over its partitions and leave, and wait for that
  evict    do the same without waiting
  pin      assign a partition to a worker whenever that worker is a member
  park     take a partition out of service
  resume   put a parked partition back into service
  delete   delete a pool that has no workers
  work     run a program in any language as a worker

coordd pool ACTION --help describes one action. If users are configured, alter, drain, evict, pin,
park, resume and delete require an operator.

A leaving worker may wait for two warm-ups before it hands its partitions over. With --warmup 30s,
give it about 120 seconds: terminationGracePeriodSeconds in Kubernetes, TimeoutStopSec in systemd.`,
	Actions: poolActionHelp,
	Examples: []options.Example{
		{Line: "coordd pool create orders", Says: "create a pool with 4096 partitions"},
		{Line: "coordd pool alter orders --warmup 30s --balance load",
			Says: "warm up before a move, and balance by load"},
		{Line: "coordd pool show orders", Says: "each worker's share, and which partitions are moving"},
		{Line: "coordd pool explain orders customer-4711", Says: "which worker serves a key, and why"},
		{
			Line: "coordd pool drain orders worker-3 --reason 'kernel update'",
			Says: "empty a worker before it is stopped",
		},
		{Line: "coordd pool evict orders worker-3 --reason 'host is down' --now",
			Says: "do not wait for a worker that is unreachable"},
		{Line: "coordd pool pin orders 17 worker-1", Says: "put a hot partition on a machine of its own"},
		{Line: "coordd pool park orders 17 --reason 'bad record'",
			Says: "keep a partition from crashing its owners"},
		{Line: "coordd pool resume orders 17", Says: "serve it again after the repair"},
	},
}

// Actions are the words that coordd pool takes first.
var Actions = []string{
	"ls", "show", "explain", "create", "alter", "drain", "evict", "pin", "park", "resume", "delete",
	"work",
}

// poolRequest is what the command line of pool asks for.
type poolRequest struct {
	*remote.Query
	conn        *endpoint.Conn
	settings    poolSettings
	reason      options.Text
	incarnation options.Text
	worker      options.Text
	timeout     options.Duration
	now, off    bool
	table, wide bool
}

// poolSettings are the flags of create and alter.
type poolSettings struct {
	partitions options.Number
	zones      options.Choice
	debounce   options.Duration
	drain      options.Duration
	moves      options.Number
	policy     poolPolicy
}

func (s *poolSettings) declare(set *options.Set) {
	s.partitions = options.Number{
		Value: command.DefaultPartitions, AtLeast: 1, AtMost: command.MaxPoolPartitions,
	}
	s.zones = options.Choice{Of: command.PoolZoneRules}
	s.debounce = options.Duration{AtMost: command.MaxDebounce * time.Millisecond}
	s.drain = options.Duration{
		AtLeast: command.MinDrain * time.Millisecond, AtMost: command.MaxDrain * time.Millisecond,
	}
	s.moves = options.Number{AtMost: command.MaxPoolPartitions}
	set.Var(&s.partitions, "partitions",
		"create: number of partitions, which cannot be changed later; choose at least 20 per worker")
	set.Var(&s.zones, "zones", "create, alter: apart picks a partition's next owner in another "+
		"zone, and even gives each zone an equal share; ignored by default")
	set.Var(&s.debounce, "debounce",
		"create, alter: delay between a join and the first move; 1s by default")
	set.Var(&s.drain, "drain",
		"create, alter: how long a hand-over may take before it is overdue; 30s by default")
	set.Var(&s.moves, "moves", "create, alter: how many partitions are handed over at the same "+
		"time; by default a sixteenth of them, but at least 32")
	set.WithoutVariables("partitions", "zones", "debounce", "drain", "moves")
	s.policy.declare(set)
}

// words are the options of POOL.CREATE and POOL.ALTER that were given.
func (s *poolSettings) words(set *options.Set) (words []string) {
	add := func(flag, option, value string) {
		if set.Given(flag) {
			words = append(words, option, value)
		}
	}
	add("partitions", "PARTITIONS", s.partitions.String())
	add("zones", "ZONES", s.zones.Value)
	add("debounce", "DEBOUNCE", fmt.Sprint(s.debounce.Value.Milliseconds()))
	add("drain", "DRAIN", fmt.Sprint(s.drain.Value.Milliseconds()))
	add("moves", "MOVES", s.moves.String())
	return append(words, s.policy.words(set)...)
}

// Run runs coordd pool.
func Run(ctx context.Context, env *cli.Env, arguments []string) error {
	if len(arguments) > 0 && arguments[0] == "work" {
		return runPoolWork(env, arguments[1:])
	}
	r := &poolRequest{
		Query: remote.NewQuery(env, Command), incarnation: options.Text{Placeholder: "ID"},
	}
	r.settings.declare(r.Set)
	r.reason = options.Text{Placeholder: "TEXT"}
	r.timeout = options.Duration{Value: time.Minute, AtLeast: time.Second, AtMost: time.Hour}
	r.Var(&r.reason, "reason", "drain, evict, park: required; recorded in the log")
	r.Var(&r.timeout, "timeout",
		"drain: how long to wait until the worker has left; the hand-over goes on after that")
	r.Var(&r.incarnation, "incarnation",
		"delete: only if the pool still has this ID, which coordd pool show prints; a pool that is "+
			"deleted and created again gets a new one")
	r.BoolVar(&r.now, "now", false,
		"evict: reassign its partitions at once; only fencing tokens prevent conflicts")
	r.BoolVar(&r.off, "off", false, "pin: unpin the partition")
	r.BoolVar(&r.table, "table", false, "show: list every partition with its owner and token")
	r.worker = options.Text{Placeholder: "ID"}
	r.Var(&r.worker, "worker", "show: list the partitions that this worker owns")
	r.BoolVar(&r.wide, "wide", false,
		"show: also zones, weights, sessions and addresses of workers, and earlier deaths")
	r.WithoutVariables("reason", "timeout", "incarnation", "now", "off", "table", "worker", "wide")
	const most = 4
	words, done, err := r.Operands(arguments, 0, most, "")
	if done || err != nil {
		return err
	}
	action := "ls"
	if len(words) > 0 {
		action, words = words[0], words[1:]
	}
	return r.run(ctx, action, words)
}

// poolAction is one of the first words: what must follow it, and what it does.
type poolAction struct {
	operands []string // names of the words that follow
	flags    []string // flags that belong to it alone or to it among others
	do       func(ctx context.Context, words []string) error
}

func (r *poolRequest) actions() map[string]poolAction {
	changeable := append([]string{"zones", "debounce", "drain", "moves"}, poolPolicyFlags...)
	return map[string]poolAction{
		"ls": {do: r.list},
		"show": {
			operands: []string{"POOL"}, flags: []string{"table", "worker", "wide"}, do: r.showPool,
		},
		"explain": {operands: []string{"POOL", "KEY"}, do: r.explain},
		"create": {
			operands: []string{"POOL"}, flags: append([]string{"partitions"}, changeable...), do: r.create,
		},
		"alter": {
			operands: []string{"POOL"}, flags: append([]string{"partitions"}, changeable...), do: r.alter,
		},
		"drain": {
			operands: []string{"POOL", "WORKER"}, flags: []string{"reason", "timeout"}, do: r.drain,
		},
		"evict":  {operands: []string{"POOL", "WORKER"}, flags: []string{"reason", "now"}, do: r.evict},
		"pin":    {operands: []string{"POOL", "PARTITION", "WORKER"}, flags: []string{"off"}, do: r.pin},
		"park":   {operands: []string{"POOL", "PARTITION"}, flags: []string{"reason"}, do: r.park},
		"resume": {operands: []string{"POOL", "PARTITION"}, do: r.resume},
		"delete": {operands: []string{"POOL"}, flags: []string{"incarnation"}, do: r.delete},
		"work":   {operands: []string{"POOL"}}, // for completion; runPoolWork runs it
	}
}

// run checks the words and flags of an action, connects, and does it.
func (r *poolRequest) run(ctx context.Context, name string, words []string) error {
	actions := r.actions()
	action, known := actions[name]
	if !known {
		return cli.UnknownWord("action", name, Actions, "coordd pool --help")
	}
	if action.do == nil {
		return errPoolWorkUsage()
	}
	wanted := len(action.operands)
	if name == "pin" && r.off {
		wanted--
	}
	if len(words) != wanted {
		return options.Usagef("the form is coordd pool %s; see coordd pool %s --help",
			cli.UsageOf(name, action.operands[:wanted]), name)
	}
	for _, other := range actions {
		for _, flag := range other.flags {
			if r.Given(flag) && !slices.Contains(action.flags, flag) {
				return options.Usagef(
					"--%s does not belong to coordd pool %[2]s; see coordd pool %[2]s --help", flag, name)
			}
		}
	}
	if slices.Contains(action.flags, "reason") && r.reason.Value == "" {
		return options.Usagef("give a reason with --reason: it is recorded in the log")
	}
	if name == "alter" && r.Given("partitions") {
		return options.Usagef("the number of partitions never changes, because that would remap every " +
			"key; create another pool and migrate to it")
	}
	conn, err := r.Remote.Dial(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	r.conn = conn
	return action.do(ctx, words)
}

// do sends one command about pools. An answer that is an error is one here.
func (r *poolRequest) do(ctx context.Context, words ...string) (wire.Value, error) {
	answer, err := r.conn.Do(ctx, words...)
	if err != nil {
		return wire.Value{}, err
	}
	if refusal := answer.Err(); refusal != nil {
		return wire.Value{}, remote.ReplyFailure(refusal)
	}
	return answer, nil
}

// Complete asks for the names of pools, or of the workers of one, that may follow these words of
// coordd pool.
func Complete(ctx context.Context, env *cli.Env, before []string) (names []string) {
	r := &poolRequest{Query: remote.NewQuery(env, Command)}
	operands := r.actions()[before[0]].operands
	if len(before) > len(operands) {
		return nil
	}
	wanted := operands[len(before)-1]
	if _, err := r.Parse(nil, env.Getenv); err != nil || wanted != "POOL" && wanted != "WORKER" {
		return nil
	}
	conn, err := r.Remote.Dial(ctx)
	if err != nil {
		return nil
	}
	defer func() { _ = conn.Close() }()
	r.conn = conn
	if names, err = r.namesFor(ctx, wanted, before); err != nil {
		return nil // no names are no failure
	}
	return slices.DeleteFunc(names, func(name string) bool { return table.Printable(name) != name })
}
