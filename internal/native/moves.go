package native

import (
	"strconv"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/redissyntax"
)

func parseMoveCreate(r request) (Call, *command.Reply) {
	database, err := strconv.ParseUint(string(r.argv[3]), 10, 8)
	if err != nil || database >= command.MaxDatabases {
		return Call{}, refuse("%q is not a database from 0 to %d",
			clipped(r.argv[3]), command.MaxDatabases-1)
	}
	op := command.MoveCreate{
		Move: string(r.argv[1]), Redis: string(r.argv[2]), Database: uint8(database),
	}
	for _, prefix := range r.argv[4:] {
		op.Prefixes = append(op.Prefixes, string(prefix))
	}
	return Call{Op: op}, nil
}

func parseMoveInfo(argv [][]byte) (command.Op, *command.Reply) {
	switch len(argv) {
	case 1:
		return command.MoveInfo{}, nil
	case 2:
		return command.MoveInfo{Move: string(argv[1])}, nil
	}
	return nil, new(errOption("MOVE.INFO", argv[2]))
}

func parseMoveBegin(argv [][]byte) (command.Op, *command.Reply) {
	return command.MoveBegin{Move: string(argv[1])}, nil
}

func parseMovePut(r request) (Call, *command.Reply) {
	attempt, refusal := parsePositive("an attempt", r.argv[2])
	if refusal != nil {
		return Call{}, refusal
	}
	ttl, refusal := parseMilliseconds("MOVE.PUT", r.argv[3], 0, 1<<62)
	if refusal != nil {
		return Call{}, refusal
	}
	inner, reply, ok := redissyntax.Parse(r.database, r.argv[4:])
	switch {
	case !ok:
		return Call{}, &reply
	case !command.Puttable(inner.Kind()):
		return Call{}, refuse("MOVE.PUT takes DEL, SET, HSET, RPUSH, SADD or ZADD, not %q",
			clipped(r.argv[4]))
	case inner.Kind() != command.KindDelete && r.service.Full():
		return Call{}, new(r.service.RefuseFull())
	}
	op := command.MovePut{Move: string(r.argv[1]), Attempt: attempt, TTLMilliseconds: ttl, Op: inner}
	return Call{Op: op}, nil
}

func parseMoveFlip(argv [][]byte) (command.Op, *command.Reply) {
	attempt, refusal := parsePositive("an attempt", argv[2])
	if refusal != nil {
		return nil, refusal
	}
	token, refusal := parsePositive("a fencing token", argv[3])
	if refusal != nil {
		return nil, refusal
	}
	for _, side := range []command.MoveSide{command.SideRedis, command.SideCoordd} {
		if is(argv[4], side.String()) {
			return command.MoveFlip{
				Move: string(argv[1]), Attempt: attempt, Hold: command.Token(token), Side: side,
			}, nil
		}
	}
	return nil, refuse("the side is redis or coordd, not %q", clipped(argv[4]))
}

func parseMoveStage(r request) (Call, *command.Reply) {
	attempt, refusal := parsePositive("an attempt", r.argv[2])
	if refusal != nil {
		return Call{}, refusal
	}
	op := command.MoveStage{Move: string(r.argv[1]), Attempt: attempt}
	for _, prefix := range r.argv[3:] {
		op.Prefixes = append(op.Prefixes, string(prefix))
	}
	return Call{Op: op}, nil
}

func parseMoveTake(argv [][]byte) (command.Op, *command.Reply) {
	attempt, refusal := parsePositive("an attempt", argv[2])
	if refusal != nil {
		return nil, refusal
	}
	token, refusal := parsePositive("a fencing token", argv[3])
	op := command.MoveTake{Move: string(argv[1]), Attempt: attempt, Hold: command.Token(token)}
	return op, refusal
}

func parseMoveDelete(argv [][]byte) (command.Op, *command.Reply) {
	attempt, refusal := parsePositive("an attempt", argv[2])
	return command.MoveDelete{Move: string(argv[1]), Attempt: attempt}, refusal
}

func parsePositive(what string, argument []byte) (uint64, *command.Reply) {
	n, err := strconv.ParseUint(string(argument), 10, 63)
	if err != nil || n == 0 {
		return 0, refuse("%q is not %s", clipped(argument), what)
	}
	return n, nil
}

// movedKey returns the key of MOVE.PUT.
func movedKey(argv [][]byte) [][]byte { return firstArgument(argv[min(4, len(argv)):]) }
