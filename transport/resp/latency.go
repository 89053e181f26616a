package resp

import (
	"fmt"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport/resp/internal/stats"
)

// latencyEvent is the only LATENCY event: the duration of requests.
const latencyEvent = "command"

func latencyRows() []*row {
	const categories, group = "@admin @slow @dangerous", "server"
	sub := subcommands("admin noscript loading stale", categories, group)
	return []*row{container(
		"latency", group, categories, "Inspects the request latency of this node.",
		sub("doctor", 2, "", "Returns a readable latency report.", (*connection).latencyDoctor),
		sub("histogram", -2, "[command ...]", "Returns the latency distribution of commands.",
			(*connection).latencyHistogram),
		sub("history", 3, "event", "Lists the highest latency of each second with a slow request.",
			(*connection).latencyHistory),
		sub("latest", 2, "", "Returns the latest and the highest latency of slow requests.",
			(*connection).latencyLatest),
		sub("reset", -2, "[event ...]", "Clears the history.", func(c *connection, argv [][]byte) {
			events := int64(0)
			if (len(argv) == 2 || hasOption(argv[2:], latencyEvent)) && c.server.latency.Reset() {
				events = 1
			}
			c.reply(command.Integer(events))
		}),
	)}
}

func (c *connection) latencyHistory(argv [][]byte) {
	var history []command.Reply
	if is(argv[2], latencyEvent) {
		samples, _ := c.server.latency.Samples()
		for _, sample := range samples {
			history = append(history,
				command.Array(command.Integer(sample.Second), command.Integer(sample.Max.Milliseconds())))
		}
	}
	c.reply(command.Array(history...))
}

func (c *connection) latencyLatest([][]byte) {
	samples, highest := c.server.latency.Samples()
	if len(samples) == 0 {
		c.reply(command.Array())
		return
	}
	latest := samples[len(samples)-1]
	c.reply(command.Array(command.Array(
		bulk(latencyEvent), command.Integer(latest.Second),
		command.Integer(latest.Max.Milliseconds()), command.Integer(highest.Milliseconds()),
	)))
}

func (c *connection) latencyDoctor([][]byte) {
	samples, highest := c.server.latency.Samples()
	if len(samples) == 0 {
		c.replyText(fmt.Sprintf("No request has taken %s or more at this node.\n", stats.SlowThreshold))
		return
	}
	c.replyText(fmt.Sprintf("Requests took %s or more in %d seconds, the slowest %s. SLOWLOG GET "+
		"lists them. Writes wait for the disks of a quorum: check the disk and network metrics of "+
		"the nodes.\n", stats.SlowThreshold, len(samples), highest.Round(time.Millisecond)))
}
