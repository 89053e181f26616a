package redissyntax

import (
	"math"
	"strconv"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/longdouble"
	"github.com/coordd/coordd/fsm/internal/versions"
)

func init() { register(versions.Collections, hashTable) }

var hashTable = []Command{
	{"hset", -4, add | Fast | Hash, 1, 1, 1, "Sets fields of a hash.", parseHashSet("hset")},
	{"hmset", -4, add | Fast | Hash, 1, 1, 1, "Sets fields of a hash.", parseHashSet("hmset")},
	{"hsetnx", 4, add | Fast | Hash, 1, 1, 1, "Sets a field unless it exists.", parseHashSetNX},
	{"hget", 3, read | Hash, 1, 1, 1, "Returns a field.",
		parseMember(command.Hash, command.MemberValue)},
	{"hmget", -3, read | Hash, 1, 1, 1, "Returns several fields.",
		parseMembers(command.Hash, command.MemberValue)},
	{"hexists", 3, read | Hash, 1, 1, 1, "Returns whether a field exists.",
		parseMember(command.Hash, command.MemberExists)},
	{"hstrlen", 3, read | Hash, 1, 1, 1, "Returns the length of a field's value.",
		parseMember(command.Hash, command.MemberLength)},
	{"hlen", 2, read | Hash, 1, 1, 1, "Counts the fields of a hash.", parseSize(command.Hash)},
	{"hdel", -3, write | Hash, 1, 1, 1, "Deletes fields.", parseMemberRemove(command.Hash)},
	{"hgetall", 2, ReadOnly | Hash, 1, 1, 1, "Returns all fields with their values.",
		parseMemberList(command.Hash, command.MemberPairs)},
	{"hkeys", 2, ReadOnly | Hash, 1, 1, 1, "Returns the names of all fields.",
		parseMemberList(command.Hash, command.MemberNames)},
	{"hvals", 2, ReadOnly | Hash, 1, 1, 1, "Returns the values of all fields.",
		parseMemberList(command.Hash, command.MemberValues)},
	{"hincrby", 4, add | Fast | Hash, 1, 1, 1, "Adds to the integer in a field.",
		parseHashIncrement},
	{"hincrbyfloat", 4, add | Fast | Hash, 1, 1, 1, "Adds to the number in a field.",
		parseHashIncrementByFloat},
	{"hscan", -3, ReadOnly | Hash, 1, 1, 1, "Scans the fields of a hash.",
		parseMemberScan(command.Hash)},
	{"hrandfield", -2, ReadOnly | Hash, 1, 1, 1, "Returns random fields.",
		parseMemberRandom(command.Hash, "withvalues")},
}

func parseHashSet(name string) parser {
	reply := command.HashReplyAdded
	if name == "hmset" {
		reply = command.HashReplyStatus
	}
	return func(at scope, argv [][]byte) (command.Op, error) {
		if len(argv)%2 != 0 {
			return nil, errArity(name)
		}
		op := command.HashSet{Reply: reply}
		for i := 2; i < len(argv); i += 2 {
			op.Fields = append(op.Fields, command.FieldValue{Field: argv[i], Value: argv[i+1]})
		}
		return finishHashSet(at, argv[1], op)
	}
}

func parseHashSetNX(at scope, argv [][]byte) (command.Op, error) {
	pair := command.FieldValue{Field: argv[2], Value: argv[3]}
	return finishHashSet(at, argv[1],
		command.HashSet{Fields: []command.FieldValue{pair}, IfAbsent: true})
}

// finishHashSet adds the name and checks the limits.
func finishHashSet(at scope, key []byte, op command.HashSet) (command.Op, error) {
	var err error
	if op.Name, err = name(at, key); err != nil {
		return nil, err
	}
	if err = at.checkCount("fields", len(op.Fields)); err != nil {
		return nil, err
	}
	for _, pair := range op.Fields {
		for _, text := range [][]byte{pair.Field, pair.Value} {
			if err = checkValue(text); err != nil {
				return nil, err
			}
		}
	}
	return op, nil
}

func parseHashIncrement(at scope, argv [][]byte) (command.Op, error) {
	delta, err := parseInteger(argv[3])
	if err != nil {
		return nil, err
	}
	key, err := name(at, argv[1])
	if err != nil {
		return nil, err
	}
	return command.HashIncrement{Name: key, Field: argv[2], Delta: delta}, checkValue(argv[2])
}

func parseHashIncrementByFloat(at scope, argv [][]byte) (command.Op, error) {
	if _, ok := longdouble.Parse(string(argv[3])); !ok {
		return nil, errNotFloat
	}
	if delta, err := strconv.ParseFloat(string(argv[3]), 64); err == nil && math.IsInf(delta, 0) {
		return nil, problemf("value is NaN or Infinity")
	}
	key, err := name(at, argv[1])
	if err != nil {
		return nil, err
	}
	op := command.HashIncrementBy{Name: key, Field: argv[2], Delta: string(argv[3])}
	return op, checkValue(argv[2])
}
