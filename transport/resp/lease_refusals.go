package resp

import (
	"iter"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport/resp/wire"
)

var leaseRefusals = prometheus.NewDesc("coordd_lease_refusals_total",
	"Requests refused by a limit, on any port, for a key that has a TTL or a native hold.",
	[]string{"limit"}, nil)

// reportRefusal passes an error reply to [native.Service.ReportRefusal]. For EXEC, results are the
// replies of its commands.
func (c *connection) reportRefusal(s *slot, results []command.Reply) {
	if s.row == nil {
		return
	}
	q := s.transaction
	if q == nil || s.row.name != "exec" {
		if !s.answer.reply.IsError() {
			return
		}
		keys := func(yield func(command.Name) bool) {
			if argv, err := wire.ParseRequest(s.request); err == nil {
				c.keysIn(s.database, queuedCommand{s.row, argv})(yield)
			}
		}
		limited := c.server.native.ReportRefusal(c.caller(), s.row.fullName(), s.answer.reply, keys)
		if limited && q != nil {
			q.limited = s.answer.reply
		}
		return
	}
	for _, replies := range [][]command.Reply{{q.limited, s.answer.reply}, results} {
		for _, reply := range replies {
			if reply.IsError() && c.server.native.ReportRefusal(c.caller(), "exec", reply,
				c.keysIn(s.database, q.commands...)) {
				return
			}
		}
	}
}

// reportOversized reports the request that caused a protocol error, if it was too large.
func (c *connection) reportOversized(problem error) {
	argv := c.requests.Oversized()
	if len(argv) == 0 {
		return
	}
	r := findByName(argv[0])
	if r == nil {
		return
	}
	commands := []queuedCommand{{r, argv}}
	if c.queue != nil {
		commands = slices.Concat(commands, c.queue.commands)
	}
	refusal := command.Errorf(command.CodeLimit,
		"the request has too many arguments or bytes, and its connection was closed: %s", problem)
	c.server.native.ReportRefusal(c.caller(), r.name, refusal, c.keysIn(c.database, commands...))
}

// keysIn yields the stored names of the commands' keys. The arguments may be incomplete.
func (c *connection) keysIn(database uint8, commands ...queuedCommand) iter.Seq[command.Name] {
	return func(yield func(command.Name) bool) {
		for _, each := range commands {
			var keys [][]byte
			switch r, argv := each.row, each.argv; {
			case r.name == "select" && len(argv) == 2:
				if chosen, _, ok := parseDatabase(argv[1]); ok {
					database = chosen
				}
			case r.group == "scripting" && r.keys != nil && len(argv) > 3:
				// scriptKeys returns no keys for a script with too many arguments.
				count, _ := wire.ParseInteger(argv[2])
				keys = argv[3:][:min(max(count, 0), int64(len(argv)-3))]
			case r.keys == nil || r.fits(len(argv)):
				keys, _ = r.keysOf(argv)
			}
			for _, key := range keys {
				if !yield(command.Name{Database: database, Key: string(endpointKey(c.endpoint, key))}) {
					return
				}
			}
		}
	}
}
