package native

import (
	"strconv"

	"github.com/coordd/coordd/fsm/command"
)

// poolMember reads name, worker and session of a worker's command.
func poolMember(name string, argv [][]byte) (*options, command.PoolMember) {
	o := poolOptions(name, argv, 6)
	member := command.PoolMember{Pool: string(argv[1]), Worker: o.worker(argv[2], 1)}
	if !is(argv[3], "session") {
		o.fail(errorf("%s: SESSION id secret comes behind the worker; see HELP %s", name, name))
		return o, member
	}
	who, refusal := parseCredentials(argv[4], argv[5])
	o.check(refusal)
	member.Session, member.SecretHash = who.Session, who.Secret
	return o, member
}

// parseJoinPool parses POOL.JOIN.
func parseJoinPool(r request) (Call, *command.Reply) {
	o, member := poolMember("POOL.JOIN", r.argv)
	op := command.PoolJoin{Member: member}
	if len(o.left) == 1 && o.flag("started") {
		return Call{Op: command.PoolStarted{Member: member}}, o.problem()
	}
	weight, starting := uint64(1), false
	var number Numbering
	for o.more() {
		switch {
		case o.flag("starting"):
			starting = true
		case number.option(o):
		case o.number("weight", 1, command.MaxWeight, &weight):
		case o.text("zone", "a zone", command.MaxZoneBytes, &op.Zone):
		case o.text("address", "an address", command.MaxAddressBytes, &op.Address):
		case o.milliseconds("grace", "GRACE", 0, command.MaxGrace, &op.Grace):
		case o.values("takeover", 2, func(values [][]byte) {
			old, refusal := parseCredentials(values[0], values[1])
			o.check(refusal)
			op.Old, op.OldSecretHash = old.Session, old.Secret
		}):
		default:
			o.unknown()
		}
	}
	op.Weight = uint32(weight)
	number.check(o, command.Credentials{Session: member.Session})
	var join command.Op = op
	if starting {
		join = command.PoolJoinStarting(op)
	}
	if number.Number != 0 {
		join = command.PoolJoinNumbered{
			Join: op, Starting: starting, Number: number.Number, LowWater: number.LowWater,
		}
	}
	return Call{Op: join}, o.problem()
}

// LeavePool reads POOL.LEAVE.
func LeavePool(argv [][]byte) (command.Op, *command.Reply) {
	o, member := poolMember("POOL.LEAVE", argv)
	op := command.PoolLeave{Member: member}
	for o.more() {
		if !o.milliseconds("restart", "RESTART", 1, command.MaxGrace, &op.Restart) {
			o.unknown()
		}
	}
	return op, o.problem()
}

// AcknowledgePartitions reads POOL.ACK.
func AcknowledgePartitions(argv [][]byte) (command.Op, *command.Reply) {
	o, member := poolMember("POOL.ACK", argv)
	return command.PoolAcknowledge{Member: member, Releases: o.partitionTokens()}, o.problem()
}

// partitionTokens reads the remaining arguments as pairs of a partition and its token.
func (o *options) partitionTokens() []command.Release {
	pairs := o.left
	if len(pairs)%2 != 0 || len(pairs)/2 > command.MaxReleases {
		o.fail(errorf("%s takes pairs of a partition and its token, %d at most", o.command,
			command.MaxReleases))
	}
	return o.tokenPairs(pairs)
}

// tokenPairs parses an even number of arguments as pairs of a partition and its token.
func (o *options) tokenPairs(pairs [][]byte) (list []command.Release) {
	for ; len(pairs) > 0 && !o.failed; pairs = pairs[2:] {
		partition := o.partition(pairs[0])
		token, err := strconv.ParseUint(string(pairs[1]), 10, 64)
		if err != nil || token == 0 {
			o.fail(errorf("%q is not a fencing token; give the number that POOL.ASSIGNMENT answered", clipped(pairs[1])))
		}
		list = append(list, command.Release{Partition: partition, Token: command.Token(token)})
	}
	return list
}

// Assignment reads POOL.ASSIGNMENT.
func Assignment(argv [][]byte) (command.Op, *command.Reply) {
	o, member := poolMember("POOL.ASSIGNMENT", argv)
	return command.PoolAssignment{Member: member}, o.problem()
}
