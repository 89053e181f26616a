package resp

import (
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport/resp/internal/stats"
	"github.com/coordd/coordd/transport/resp/wire"
)

// objectRows are the commands with which GUI clients inspect keys and memory.
func objectRows() []*row {
	const read, slow = "@keyspace @read @slow", "@slow"
	sub := subcommands("readonly", read, "generic")
	ofKey := func(name string, arity int, usage, summary string, finish finisher) *row {
		r := sub(name, arity, usage, summary, func(c *connection, argv [][]byte) {
			c.inspect(argv[2], sizeOf(argv), finish)
		})
		r.firstKey, r.lastKey, r.keyStep = 2, 2, 1
		return r
	}
	usage := sub("usage", -3, "key [SAMPLES count]", "Estimates the memory of a key in bytes.",
		(*connection).memoryUsage)
	usage.firstKey, usage.lastKey, usage.keyStep = 2, 2, 1
	const untracked = "coordd does not track key accesses"
	refused := func(*connection, command.Reply) answer { return answer{reply: errorf(untracked)} }
	return []*row{
		container(
			"object", "generic", slow, "Inspects how a key is stored.",
			ofKey("encoding", 3, "key", "Returns the encoding that Redis would choose.", encodingOfKey),
			ofKey("freq", 3, "key", "Refused: "+untracked+".", unlessAbsent(refused)),
			ofKey("idletime", 3, "key", "Refused: "+untracked+".", unlessAbsent(refused)),
			ofKey("refcount", 3, "key", "Returns 1: no value is shared.", unlessAbsent(
				func(*connection, command.Reply) answer { return answer{reply: command.Integer(1)} })),
		),
		container(
			"memory", "server", slow, "Inspects memory use.",
			sub("doctor", 2, "", "Returns a readable memory report.", func(c *connection, _ [][]byte) {
				c.replyText("coordd keeps everything in memory and evicts nothing. See INFO memory for " +
					"its current use, and docs/reference/resources.md for its limits.\n")
			}),
			sub("stats", 2, "", "Returns this node's memory statistics.", (*connection).memoryStats),
			usage,
		),
		{
			name: "randomkey", arity: 1, flags: "readonly", categories: read, group: "generic",
			summary: "Returns a random key.", handle: (*connection).randomKey,
		},
		{
			name: "lastsave", arity: 1, flags: "loading stale fast",
			categories: "@admin @fast @dangerous", group: "server",
			summary: "Returns the current time: every acknowledged write is on disk.",
			handle:  func(c *connection, _ [][]byte) { c.reply(command.Integer(time.Now().Unix())) },
		},
		container("module", "server", slow, "Inspects modules, of which there are none.",
			sub("list", 2, "", "Returns an empty list.", func(c *connection, _ [][]byte) {
				c.reply(command.Array())
			})),
	}
}

// inspect reads the type and the value of a key, and passes both to finish.
func (c *connection) inspect(key []byte, argumentBytes int, finish finisher) {
	if len(key) > command.MaxNameBytes {
		c.reply(command.Errorf(command.CodeLimit, "a key of %d bytes is too long; the limit is %d",
			len(key), command.MaxNameBytes))
		return
	}
	name := command.Name{Database: c.database, Key: string(key)}
	both := command.Transaction{Ops: []command.Op{command.Type{Name: name}, command.Get{Name: name}}}
	c.run(both, argumentBytes, func(c *connection, reply command.Reply) answer {
		if reply.Type != command.ReplyArray || len(reply.Elements) != 2 {
			return answer{reply: reply}
		}
		return finish(c, reply)
	})
}

// unlessAbsent replies nil if the key does not exist, and calls finish otherwise.
func unlessAbsent(finish finisher) finisher {
	return func(c *connection, reply command.Reply) answer {
		if string(reply.Elements[0].Text) == "none" {
			return answer{reply: command.Nil()}
		}
		return finish(c, reply)
	}
}

// embeddedBytes is the longest string that Redis encodes as embstr.
const embeddedBytes = 44

// encodings are the encodings that Redis uses for large values of each type.
var encodings = map[string]string{
	"hash": "hashtable", "list": "quicklist", "set": "hashtable", "zset": "skiplist",
}

func encodingOfKey(c *connection, reply command.Reply) answer {
	return unlessAbsent(func(_ *connection, reply command.Reply) answer {
		value := reply.Elements[1].Text
		encoding := encodings[string(reply.Elements[0].Text)]
		number, isNumber := wire.ParseInteger(value)
		switch {
		case encoding != "":
		case isNumber && strconv.FormatInt(number, 10) == string(value):
			encoding = "int"
		case len(value) <= embeddedBytes:
			encoding = "embstr"
		default:
			encoding = "raw"
		}
		return answer{reply: bulk(encoding)}
	})(c, reply)
}

func (c *connection) memoryStats([][]byte) {
	memory := stats.ReadMemory()
	names := 0
	for _, database := range c.server.node.Keyspaces() {
		names += database.Names
	}
	clients := c.server.Stats()
	fields := []struct {
		name  string
		value int64
	}{
		{"peak.allocated", int64(memory.Heap)},
		{"total.allocated", int64(memory.Objects)},
		{"clients.normal", clients.RequestBytes + clients.OutputBytes},
		{"keys.count", int64(names)},
		{"keys.bytes-per-key", int64(memory.Objects) / int64(max(names, 1))},
		{"allocator.resident", int64(memory.Total)},
	}
	var pairs []command.Reply
	for _, field := range fields {
		pairs = append(pairs, bulk(field.name), command.Integer(field.value))
	}
	c.reply(command.Map(pairs...))
}

// cursorBits is the width of a SCAN cursor.
const cursorBits = 53

// randomKey scans from a random cursor, and from the start if that finds nothing.
func (c *connection) randomKey([][]byte) {
	const count = 64 // a scan may visit expired keys
	from := func(cursor uint64) command.Op {
		return command.Scan{Database: c.database, Cursor: cursor, Count: count}
	}
	both := command.Transaction{Ops: []command.Op{from(rand.Uint64N(1 << cursorBits)), from(0)}}
	c.run(both, 0, func(_ *connection, reply command.Reply) answer {
		if reply.Type != command.ReplyArray {
			return answer{reply: reply}
		}
		for _, found := range reply.Elements {
			if len(found.Elements) == 2 && len(found.Elements[1].Elements) > 0 {
				return answer{reply: found.Elements[1].Elements[0]}
			}
		}
		return answer{reply: command.Nil()}
	})
}
