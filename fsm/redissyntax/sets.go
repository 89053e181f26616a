package redissyntax

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

func init() { register(versions.Collections, setTable) }

var setTable = []Command{
	{"sadd", -3, add | Fast | Set, 1, 1, 1, "Adds members to a set.", parseSetAdd},
	{"srem", -3, write | Set, 1, 1, 1, "Removes members.", parseMemberRemove(command.MemberSet)},
	{"sismember", 3, read | Set, 1, 1, 1, "Returns whether a member exists.",
		parseMember(command.MemberSet, command.MemberExists)},
	{"smismember", -3, read | Set, 1, 1, 1, "Returns which members exist.",
		parseMembers(command.MemberSet, command.MemberExists)},
	{"scard", 2, read | Set, 1, 1, 1, "Counts the members of a set.", parseSize(command.MemberSet)},
	{"smembers", 2, ReadOnly | Set, 1, 1, 1, "Returns all members.",
		parseMemberList(command.MemberSet, command.MemberNames)},
	{"sscan", -3, ReadOnly | Set, 1, 1, 1, "Scans the members of a set.",
		parseMemberScan(command.MemberSet)},
	{"srandmember", -2, ReadOnly | Set, 1, 1, 1, "Returns random members.",
		parseMemberRandom(command.MemberSet, "")},
	{"spop", -2, write | Set, 1, 1, 1, "Pops random members.", parseSetPop},
	{"smove", 4, write | Set, 1, 2, 1, "Moves a member to another set.", parseSetMove},
	{"sinter", -2, ReadOnly | Set, 1, -1, 1, "Returns the members that all sets have.",
		parseCombine(command.Intersection)},
	{"sunion", -2, ReadOnly | Set, 1, -1, 1, "Returns the members of any of the sets.",
		parseCombine(command.Union)},
	{"sdiff", -2, ReadOnly | Set, 1, -1, 1, "Returns the members that only the first set has.",
		parseCombine(command.Difference)},
	{"sintercard", -3, ReadOnly | Set | Counted, 0, 0, 0, "Counts the members that all sets have.",
		parseIntersectionSize},
	{"sinterstore", -3, add | Set, 1, -1, 1, "Stores the members that all sets have.",
		parseCombineStore(command.Intersection)},
	{"sunionstore", -3, add | Set, 1, -1, 1, "Stores the members of any of the sets.",
		parseCombineStore(command.Union)},
	{"sdiffstore", -3, add | Set, 1, -1, 1, "Stores the members that only the first set has.",
		parseCombineStore(command.Difference)},
}

func parseSetAdd(at scope, argv [][]byte) (command.Op, error) {
	key, err := name(at, argv[1])
	if err != nil {
		return nil, err
	}
	members, err := at.elements("members", argv[2:])
	return command.SetAdd{Name: key, Members: members}, err
}

func parseSetPop(at scope, argv [][]byte) (command.Op, error) {
	key, err := name(at, argv[1])
	op := command.SetPop{Name: key, Count: 1, Many: len(argv) > 2}
	switch {
	case err != nil:
		return nil, err
	case len(argv) > 3:
		return nil, errSyntax
	case op.Many:
		op.Count, err = parseAmount(argv[2])
	}
	return op, err
}

func parseSetMove(at scope, argv [][]byte) (command.Op, error) {
	keys, err := names(at, argv[1:3])
	if err != nil {
		return nil, err
	}
	return command.SetMove{From: keys[0], To: keys[1], Member: argv[3]}, checkValue(argv[3])
}

func parseCombine(how command.Combination) parser {
	return func(at scope, argv [][]byte) (command.Op, error) {
		keys, err := names(at, argv[1:])
		return command.SetCombine{Names: keys, How: how}, err
	}
}

func parseCombineStore(how command.Combination) parser {
	return func(at scope, argv [][]byte) (command.Op, error) {
		keys, err := names(at, argv[1:])
		if err != nil {
			return nil, err
		}
		return command.SetStore{To: keys[0], Names: keys[1:], How: how}, nil
	}
}

// parseIntersectionSize parses SINTERCARD numkeys key [key ...] [LIMIT n].
func parseIntersectionSize(at scope, argv [][]byte) (command.Op, error) {
	if count, err := parseInteger(argv[1]); err == nil && count > int64(len(argv)-2) {
		return nil, problemf("Number of keys can't be greater than number of args")
	}
	keys, rest, err := countedNames(at, argv[1:])
	op := command.SetCombine{Names: keys, Counted: true}
	switch {
	case err != nil:
		return nil, err
	case len(rest) == 0:
		return op, nil
	case len(rest) < 2 || lower(rest[0]) != "limit":
		return nil, errSyntax
	}
	op.Limit, err = parseInteger(rest[1])
	switch {
	case err != nil || op.Limit < 0:
		return nil, problemf("LIMIT can't be negative")
	case len(rest) > 2:
		return nil, errSyntax
	}
	return op, nil
}
