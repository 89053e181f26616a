package redissyntax

import (
	"strings"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

func init() { register(versions.Collections, listTable) }

var listTable = []Command{
	{"lpush", -3, add | Fast | List, 1, 1, 1, "Adds items to the head of a list.",
		parsePush(command.Head, false)},
	{"rpush", -3, add | Fast | List, 1, 1, 1, "Adds items to the tail of a list.",
		parsePush(command.Tail, false)},
	{"lpushx", -3, add | Fast | List, 1, 1, 1, "Adds items to the head of a list that exists.",
		parsePush(command.Head, true)},
	{"rpushx", -3, add | Fast | List, 1, 1, 1, "Adds items to the tail of a list that exists.",
		parsePush(command.Tail, true)},
	{"lpop", -2, write | List, 1, 1, 1, "Pops items from the head of a list.",
		parsePop("lpop", command.Head)},
	{"rpop", -2, write | List, 1, 1, 1, "Pops items from the tail of a list.",
		parsePop("rpop", command.Tail)},
	{"lmpop", -4, Write | List | Counted, 0, 0, 0,
		"Pops items from the first list that is not empty.", parseMultiPop},
	{"lmove", 5, add | List, 1, 2, 1, "Moves an item from one list to another.", parseMove},
	{"rpoplpush", 3, add | List, 1, 2, 1, "Moves the last item of a list to the head of another.",
		parseTailToHead},
	{"llen", 2, read | List, 1, 1, 1, "Counts the items of a list.", parseSize(command.List)},
	{"lindex", 3, ReadOnly | List, 1, 1, 1, "Returns an item.", parseIndex},
	{"lrange", 4, ReadOnly | List, 1, 1, 1, "Returns a range of items.", parseItems},
	{"lpos", -3, ReadOnly | List, 1, 1, 1, "Finds items by their value.", parsePosition},
	{"lset", 4, add | List, 1, 1, 1, "Replaces an item.", parseListSet},
	{"linsert", 5, add | List, 1, 1, 1, "Adds an item next to another.", parseInsert},
	{"lrem", 4, Write | List, 1, 1, 1, "Removes items by their value.", parseListRemove},
	{"ltrim", 4, Write | List, 1, 1, 1, "Keeps a range of items.", parseTrim},
}

var (
	errPositive = problemf("value is out of range, must be positive")
	errBeyond   = problemf("value is out of range, value must between -9223372036854775807 and " +
		"9223372036854775807")
)

// parseAmount parses a non-negative number of elements.
func parseAmount(text []byte) (int64, error) {
	count, err := parseInteger(text)
	if err != nil || count < 0 {
		return 0, errPositive
	}
	return count, nil
}

func parsePush(end command.End, ifPresent bool) parser {
	return func(at scope, argv [][]byte) (command.Op, error) {
		key, err := name(at, argv[1])
		if err != nil {
			return nil, err
		}
		items, err := at.elements("items", argv[2:])
		return command.ListPush{Name: key, Items: items, End: end, IfPresent: ifPresent}, err
	}
}

func parsePop(word string, end command.End) parser {
	return func(at scope, argv [][]byte) (command.Op, error) {
		if len(argv) > 3 {
			return nil, errArity(word)
		}
		key, err := name(at, argv[1])
		op := command.ListPop{Names: []command.Name{key}, End: end, Count: 1}
		if err == nil && len(argv) == 3 {
			op.Reply = command.PopMany
			op.Count, err = parseAmount(argv[2])
		}
		return op, err
	}
}

// parseMultiPop parses LMPOP numkeys key [key ...] LEFT | RIGHT [COUNT n].
func parseMultiPop(at scope, argv [][]byte) (command.Op, error) {
	keys, right, count, err := parsePopFrom(at, argv[1:], "left", "right")
	if err != nil {
		return nil, err
	}
	op := command.ListPop{Names: keys, End: command.Head, Count: count, Reply: command.PopNamed}
	if right {
		op.End = command.Tail
	}
	return op, nil
}

// parsePopFrom parses numkeys key [key ...] FIRST | LAST [COUNT n], given the keywords for the two
// ends.
func parsePopFrom(
	at scope,
	argv [][]byte,
	first, last string,
) (keys []command.Name, isLast bool, count int64, err error) {
	keys, rest, err := countedNames(at, argv)
	switch {
	case err != nil:
		return nil, false, 0, err
	case len(rest) != 1 && (len(rest) < 3 || lower(rest[1]) != "count"):
		return nil, false, 0, errSyntax
	}
	count = 1
	if len(rest) > 1 {
		if count, err = parseInteger(rest[2]); err != nil || count < 1 {
			err = problemf("count should be greater than 0")
		}
	}
	word := lower(rest[0])
	switch {
	case word != first && word != last:
		return nil, false, 0, reworded(errSyntax, err)
	case err != nil:
		return nil, false, 0, err
	case len(rest) > 3:
		return nil, false, 0, errSyntax
	}
	return keys, word == last, count, nil
}

// countedNames parses numkeys and the keys, and returns the remaining arguments.
func countedNames(
	at scope,
	argv [][]byte,
) (keys []command.Name, rest [][]byte, err error) {
	count, err := parseInteger(argv[0])
	switch {
	case err != nil || count < 1:
		return nil, nil, problemf("numkeys should be greater than 0")
	case count > int64(len(argv)-1):
		return nil, nil, errSyntax
	}
	keys, err = names(at, argv[1:1+count])
	return keys, argv[1+count:], err
}

func parseEnd(word []byte) (command.End, error) {
	switch lower(word) {
	case "left":
		return command.Head, nil
	case "right":
		return command.Tail, nil
	}
	return 0, errSyntax
}

func parseMove(at scope, argv [][]byte) (command.Op, error) {
	from, err := parseEnd(argv[3])
	if err != nil {
		return nil, err
	}
	to, err := parseEnd(argv[4])
	if err != nil {
		return nil, err
	}
	return move(at, argv, from, to)
}

func parseTailToHead(at scope, argv [][]byte) (command.Op, error) {
	return move(at, argv, command.Tail, command.Head)
}

func move(at scope, argv [][]byte, from, to command.End) (command.Op, error) {
	keys, err := names(at, argv[1:3])
	if err != nil {
		return nil, err
	}
	return command.ListMove{From: keys[0], To: keys[1], FromEnd: from, ToEnd: to}, nil
}

func parseIndex(at scope, argv [][]byte) (command.Op, error) {
	index, err := parseInteger(argv[2])
	if err != nil {
		return nil, err
	}
	key, err := name(at, argv[1])
	return command.ListRange{Name: key, Start: index, One: true}, err
}

// parseIndexRange parses a key and two indexes.
func parseIndexRange(
	at scope,
	argv [][]byte,
) (key command.Name, start, end int64, err error) {
	if start, err = parseInteger(argv[2]); err != nil {
		return key, 0, 0, err
	}
	if end, err = parseInteger(argv[3]); err != nil {
		return key, 0, 0, err
	}
	key, err = name(at, argv[1])
	return key, start, end, err
}

func parseItems(at scope, argv [][]byte) (command.Op, error) {
	key, start, end, err := parseIndexRange(at, argv)
	return command.ListRange{Name: key, Start: start, End: end}, err
}

func parseTrim(at scope, argv [][]byte) (command.Op, error) {
	key, start, end, err := parseIndexRange(at, argv)
	return command.ListTrim{Name: key, Start: start, End: end}, err
}

// parsePosition parses LPOS key value [RANK n] [COUNT n] [MAXLEN n].
func parsePosition(at scope, argv [][]byte) (command.Op, error) {
	op := command.ListPosition{Value: argv[2], Rank: 1}
	for i := 3; i < len(argv); i += 2 {
		if i+1 == len(argv) {
			return nil, errSyntax
		}
		if err := takePositionOption(&op, lower(argv[i]), argv[i+1]); err != nil {
			return nil, err
		}
	}
	var err error
	if op.Name, err = name(at, argv[1]); err != nil {
		return nil, err
	}
	return op, checkValue(op.Value)
}

func takePositionOption(op *command.ListPosition, option string, text []byte) error {
	number, err := parseInteger(text)
	switch {
	case option != "rank" && option != "count" && option != "maxlen":
		return errSyntax
	case err != nil && option != "rank":
		return reworded(errNegative(option), err)
	case err != nil:
		return err
	case option == "rank" && number == 0:
		return problemf("RANK can't be zero: use 1 to start from the first match, 2 from the " +
			"second ... or use negative to start from the end of the list")
	case option == "rank" && number == -1<<63:
		return errBeyond
	case option == "rank":
		op.Rank = number
	case number < 0:
		return errNegative(option)
	case option == "count":
		op.Many, op.Count = true, number
	default:
		op.Within = number
	}
	return nil
}

// errNegative returns Redis' error for a value that is not a non-negative integer.
func errNegative(option string) error {
	return problemf("%s can't be negative", strings.ToUpper(option))
}

func parseListSet(at scope, argv [][]byte) (command.Op, error) {
	index, err := parseInteger(argv[2])
	if err != nil {
		return nil, err
	}
	key, err := name(at, argv[1])
	if err != nil {
		return nil, err
	}
	return command.ListSet{Name: key, Index: index, Value: argv[3]}, checkValue(argv[3])
}

func parseInsert(at scope, argv [][]byte) (command.Op, error) {
	op := command.ListInsert{Pivot: argv[3], Value: argv[4]}
	switch lower(argv[2]) {
	case "after":
		op.After = true
	case "before":
	default:
		return nil, errSyntax
	}
	var err error
	if op.Name, err = name(at, argv[1]); err != nil {
		return nil, err
	}
	_, err = at.elements("items", argv[3:])
	return op, err
}

func parseListRemove(at scope, argv [][]byte) (command.Op, error) {
	count, err := parseInteger(argv[2])
	if err != nil {
		return nil, err
	}
	key, err := name(at, argv[1])
	if err != nil {
		return nil, err
	}
	return command.ListRemove{Name: key, Count: count, Value: argv[3]}, checkValue(argv[3])
}
