package native

import (
	"slices"
	"strconv"

	"github.com/coordd/coordd/fsm/command"
)

// poolPolicy takes one of the settings of a pool's policy, and adds it to those that were given.
func (o *options) poolPolicy(to *command.PoolPolicy, given *command.PolicyField) bool {
	var tolerance uint64
	field := command.PolicyField(0)
	switch {
	case o.milliseconds("warmup", "WARMUP", 0, command.MaxWarmup, &to.Warmup):
		field = command.PolicyWarmup
	case o.values("balance", 1, func(values [][]byte) { to.Balance = o.balanceRule(values[0]) }):
		field = command.PolicyBalance
	case o.milliseconds("report", "REPORT", 0, command.MaxReport, &to.Report):
		field = command.PolicyReport
		if to.Report != 0 && to.Report < command.MinReport {
			o.fail(errorf("%s: REPORT is 0 or at least %d ms", o.command, command.MinReport))
		}
	case o.number("tolerance", 1, command.MaxTolerance, &tolerance):
		to.Tolerance, field = uint32(tolerance), command.PolicyTolerance
	}
	*given |= field
	return field != 0
}

func (o *options) balanceRule(argument []byte) command.PoolBalance {
	rule := slices.IndexFunc(command.PoolBalanceRules, func(word string) bool {
		return is(argument, word)
	})
	if rule < 0 {
		o.fail(errorf("%s: BALANCE is count or load, not %q", o.command, clipped(argument)))
		return command.BalanceCount
	}
	return command.PoolBalance(rule)
}

// readyPartitions reads POOL.READY.
func readyPartitions(argv [][]byte) (command.Op, *command.Reply) {
	o, member := poolMember("POOL.READY", argv)
	return command.PoolReady{Member: member, Partitions: o.partitionTokens()}, o.problem()
}

// reportLoads reads POOL.REPORT.
func reportLoads(argv [][]byte) (command.Op, *command.Reply) {
	o, member := poolMember("POOL.REPORT", argv)
	pairs := o.left
	if len(pairs)%2 != 0 || len(pairs)/2 > command.MaxReleases {
		o.fail(errorf("POOL.REPORT takes at most %d pairs of a partition and its load",
			command.MaxReleases))
	}
	return command.PoolReport{Member: member, Loads: o.loadPairs(pairs)}, o.problem()
}

// loadPairs parses an even number of arguments as pairs of a partition and its load.
func (o *options) loadPairs(pairs [][]byte) (loads []command.PartitionLoad) {
	for ; len(pairs) > 0 && !o.failed; pairs = pairs[2:] {
		partition := o.partition(pairs[0])
		load, err := strconv.ParseUint(string(pairs[1]), 10, 64)
		if err != nil || load > command.MaxPartitionLoad {
			o.fail(errorf("%q is not a load; give a whole number from 0 to %d", clipped(pairs[1]),
				uint64(command.MaxPartitionLoad)))
		}
		loads = append(loads, command.PartitionLoad{Partition: partition, Load: load})
	}
	return loads
}

// parseOwner parses POOL.OWNER, which returns the fields of POOL.EXPLAIN that routing needs.
func parseOwner(r request) (Call, *command.Reply) {
	op, refusal := keyOfPool("POOL.OWNER", r.argv)
	return Call{Op: op, answer: func(explanation command.Reply) command.Reply {
		var fields []command.Reply
		for _, name := range []string{
			"pool", "incarnation", "version", "partition", "owner", "address", "token", "state",
		} {
			value, _ := explanation.Lookup(name)
			fields = append(fields, text(name), value)
		}
		parked := command.Integer(numberIn(explanation, "parked"))
		return command.Map(append(fields, text("parked"), parked)...)
	}}, refusal
}
