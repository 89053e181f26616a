package resp

import (
	"math"
	"strconv"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/redissyntax"
	"github.com/coordd/coordd/internal/native"
)

// blockingRows are the commands that wait for an element. Inside a transaction they do not wait.
func blockingRows() []*row {
	one := func(
		name string, arity, last int, group, usage, summary string, parse blockingParser,
	) *row {
		r := &row{
			name: name, arity: arity, flags: "write noscript blocking", group: group,
			categories: "@write @" + map[string]string{"list": "list", "sorted-set": "sortedset"}[group] +
				" @slow @blocking",
			firstKey: 1, lastKey: last, keyStep: 1, usage: usage, summary: summary,
		}
		if last == 0 {
			r.firstKey, r.keyStep = 0, 0
			r.keys = func(argv [][]byte) ([][]byte, error) { return keysAfterCount(argv, 2) }
		}
		r.parse = func(_ *connection, db uint8, argv [][]byte) (command.Op, command.Reply, bool) {
			op, _, reply, ok := parse(db, argv)
			return op, reply, ok
		}
		r.handle = func(c *connection, argv [][]byte) { c.pop(parse, argv) }
		return r
	}
	const keys = "key [key ...] timeout"
	return []*row{
		one("blpop", -3, -2, "list", keys, "Waits for an item at the head of a list.",
			popFirst(command.ListPop{End: command.Head, Count: 1, Reply: command.PopNamedOne})),
		one("brpop", -3, -2, "list", keys, "Waits for an item at the tail of a list.",
			popFirst(command.ListPop{End: command.Tail, Count: 1, Reply: command.PopNamedOne})),
		one("blmove", 6, 2, "list", "source destination LEFT|RIGHT LEFT|RIGHT timeout",
			"Waits for an item and moves it to another list.", timeoutLast("lmove")),
		one("brpoplpush", 4, 2, "list", "source destination timeout",
			"Waits for the last item of a list and moves it to the head of another.",
			timeoutLast("rpoplpush")),
		one("blmpop", -5, 0, "list", "timeout numkeys key [key ...] LEFT|RIGHT [COUNT count]",
			"Waits for items of any of several lists.", timeoutFirst("lmpop")),
		one("bzpopmin", -3, -2, "sorted-set", keys, "Waits for the member with the lowest score.",
			popFirst(command.SortedPop{Count: 1, Reply: command.PopNamedOne})),
		one("bzpopmax", -3, -2, "sorted-set", keys, "Waits for the member with the highest score.",
			popFirst(command.SortedPop{Max: true, Count: 1, Reply: command.PopNamedOne})),
		one("bzmpop", -5, 0, "sorted-set", "timeout numkeys key [key ...] MIN|MAX [COUNT count]",
			"Waits for members of any of several sorted sets.", timeoutFirst("zmpop")),
	}
}

// blockingParser parses a blocking command into the op to retry and its timeout.
type blockingParser func(
	database uint8,
	argv [][]byte,
) (op command.Op, timeout time.Duration, reply command.Reply, ok bool)

// popFirst parses key [key ...] timeout.
func popFirst(op command.Op) blockingParser {
	return func(db uint8, argv [][]byte) (command.Op, time.Duration, command.Reply, bool) {
		timeout, reply, ok := parseTimeout(argv[len(argv)-1])
		if !ok {
			return nil, 0, reply, false
		}
		names, reply, ok := redissyntax.ParseNames(db, argv[1:len(argv)-1])
		switch op := op.(type) {
		case command.ListPop:
			op.Names = names
			return op, timeout, reply, ok
		case command.SortedPop:
			op.Names = names
			return op, timeout, reply, ok
		}
		return nil, 0, reply, false
	}
}

// timeoutLast and timeoutFirst parse the arguments of a non-blocking command plus a timeout.
func timeoutLast(word string) blockingParser {
	return func(db uint8, argv [][]byte) (command.Op, time.Duration, command.Reply, bool) {
		return withTimeout(db, word, argv[len(argv)-1], argv[1:len(argv)-1])
	}
}

func timeoutFirst(word string) blockingParser {
	return func(db uint8, argv [][]byte) (command.Op, time.Duration, command.Reply, bool) {
		return withTimeout(db, word, argv[1], argv[2:])
	}
}

func withTimeout(
	database uint8,
	word string,
	timeout []byte,
	arguments [][]byte,
) (command.Op, time.Duration, command.Reply, bool) {
	duration, reply, ok := parseTimeout(timeout)
	if !ok {
		return nil, 0, reply, false
	}
	op, reply, ok := redissyntax.Parse(database, append([][]byte{[]byte(word)}, arguments...))
	return op, duration, reply, ok
}

// parseTimeout parses a decimal number of seconds. 0 means no timeout.
func parseTimeout(text []byte) (timeout time.Duration, reply command.Reply, ok bool) {
	seconds, err := strconv.ParseFloat(string(text), 64)
	switch {
	case err != nil || math.IsNaN(seconds) || math.IsInf(seconds, 0):
		return 0, errorf("timeout is not a float or out of range"), false
	case seconds < 0:
		return 0, errorf("timeout is negative"), false
	case seconds > math.MaxInt64/float64(time.Second):
		return 0, errorf("timeout is out of range"), false
	}
	timeout = time.Duration(seconds * float64(time.Second))
	if seconds > 0 {
		timeout = max(timeout, time.Millisecond)
	}
	return timeout, reply, true
}

// pop blocks the client until an element is available.
func (c *connection) pop(parse blockingParser, argv [][]byte) {
	op, timeout, reply, ok := parse(c.database, argv)
	switch {
	case !ok:
		c.reply(reply)
	case c.carriesKeepalives:
		c.reply(errorf("%s is refused on a connection that has sent SESSION.RENEW: while it waits no "+
			"keepalive could pass and the session would end; wait on a connection of its own", argv[0]))
	default:
		names, _ := command.NamesOf(op)
		if move, is := op.(command.ListMove); is {
			names = []command.Name{move.From}
		}
		c.waitForPop(&native.Pop{Op: op, Names: names, Timeout: timeout})
	}
}

// keysAfterCount returns the keys that follow their count, which is argv[index].
func keysAfterCount(argv [][]byte, index int) ([][]byte, error) {
	count, err := strconv.Atoi(string(argv[index]))
	if err != nil || count < 1 || count > len(argv)-index-1 {
		return nil, errNumberOfNames
	}
	return argv[index+1 : index+1+count], nil
}
