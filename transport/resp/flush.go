package resp

import (
	"strconv"
	"strings"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/native"
)

func flushRows() []*row {
	one := func(name, what string) *row {
		return &row{
			name: name, arity: -1, forOperators: true, flags: "write noscript",
			group: "server", usage: "[ASYNC|SYNC]",
			categories: "@keyspace @write @slow @dangerous",
			summary:    "Deletes the keys of " + what + "; for operators, with --allow-flush.",
			handle:     (*connection).flushKeys,
			parse: func(*connection, uint8, [][]byte) (command.Op, command.Reply, bool) {
				return nil, errorf("%s is refused in a transaction", strings.ToUpper(name)), false
			},
		}
	}
	return []*row{one("flushall", "all databases"), one("flushdb", "the selected database")}
}

// flushKeys deletes keys as DEL does, a page at a time. Native locks stay, and tokens keep rising.
func (c *connection) flushKeys(argv [][]byte) {
	name := strings.ToUpper(string(argv[0]))
	switch {
	case !c.server.config.AllowFlush:
		c.reply(errorf("%s is refused: it would end the locks of all clients at once; delete keys "+
			"with DEL, or start a test cluster with --allow-flush", name))
		return
	case !c.user.UsesAll():
		c.reply(native.NotOperator(name))
		return
	case len(argv) > 2 || len(argv) == 2 && !is(argv[1], "async") && !is(argv[1], "sync"):
		c.reply(errorf("syntax error"))
		return
	}
	c.carryOut()
	if c.unanswered {
		return
	}
	reply := command.OK()
	for database := range uint8(command.MaxDatabases) {
		if !reply.IsError() && (name == "FLUSHALL" || database == c.database) {
			reply = c.flushDatabase(database)
		}
	}
	if c.tracker != nil {
		c.sendOwnInvalidations()
	}
	c.endWait(reply)
}

func (c *connection) flushDatabase(database uint8) command.Reply {
	for scan := (command.Scan{Database: database, Count: maxBatchOps}); ; {
		replies, err := c.execute([]command.Op{scan})
		if err != nil {
			return native.Refusal(err)
		}
		if replies[0].IsError() {
			return replies[0]
		}
		// One DEL of many keys would be refused as a whole if one of them is a native lock.
		var deletes []command.Op
		for _, key := range replies[0].Elements[1].Elements {
			name := command.Name{Database: database, Key: string(key.Text)}
			deletes = append(deletes, command.Delete{Names: []command.Name{name}})
		}
		if len(deletes) > 0 {
			if _, err := c.execute(deletes); err != nil {
				return native.Refusal(err)
			}
		}
		scan.Cursor, _ = strconv.ParseUint(string(replies[0].Elements[0].Text), 10, 64)
		if scan.Cursor == 0 {
			return command.OK()
		}
	}
}
