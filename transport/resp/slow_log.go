package resp

import (
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport/resp/internal/stats"
	"github.com/coordd/coordd/transport/resp/wire"
)

func slowLogRows() []*row {
	const categories, group = "@admin @slow @dangerous", "server"
	sub := subcommands("admin loading stale", categories, group)
	return []*row{container(
		"slowlog", group, categories, "Inspects the slow requests of this node.",
		sub("get", -2, "[count]", "Lists the latest entries, 10 by default; -1 means all.",
			(*connection).slowLogGet),
		sub("len", 2, "", "Counts the entries.", func(c *connection, _ [][]byte) {
			c.reply(command.Integer(int64(len(c.server.slowLog.Latest(-1)))))
		}),
		sub("reset", 2, "", "Removes all entries.", func(c *connection, _ [][]byte) {
			c.server.slowLog.Reset()
			c.reply(command.OK())
		}),
	)}
}

func (c *connection) slowLogGet(argv [][]byte) {
	count := int64(10)
	switch len(argv) {
	case 2:
	case 3:
		var ok bool
		if count, ok = wire.ParseInteger(argv[2]); !ok || count < -1 {
			c.reply(errorf("count should be greater than or equal to -1"))
			return
		}
	default:
		c.reply(errorf("wrong number of arguments for 'slowlog|get' command"))
		return
	}
	var entries []command.Reply
	for _, entry := range c.server.slowLog.Latest(count) {
		entries = append(entries, command.Array(
			command.Integer(entry.ID), command.Integer(entry.At.Unix()),
			command.Integer(entry.Duration.Microseconds()), bulks(entry.Arguments),
			bulk(entry.Address), bulk(entry.Client),
		))
	}
	c.reply(command.Array(entries...))
}

// recordSlow logs a slow request. The slot has only the raw request, so that is parsed again.
func (c *connection) recordSlow(s *slot, latency time.Duration) {
	now := time.Now()
	c.server.latency.Add(now, latency)
	if !c.server.slowLog.Admit(now) {
		return
	}
	argv, err := wire.ParseRequest(s.request)
	if err != nil {
		return
	}
	c.about.mu.Lock()
	name := c.about.name
	c.about.mu.Unlock()
	c.server.slowLog.Add(stats.SlowEntry{
		At: now, Duration: latency, Arguments: stats.Truncate(s.row.withoutSecrets(argv)),
		Address: c.net.RemoteAddr().String(), Client: name,
	})
}
