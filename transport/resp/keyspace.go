package resp

import (
	"time"

	"github.com/coordd/coordd/fsm/command"
)

const (
	// classesSetting stores notify-keyspace-events. It is replicated, because a client may set it on
	// one node and subscribe on another.
	classesSetting = "redis:notify-keyspace-events"
	// settingTimeout limits how long CONFIG SET waits until CONFIG GET on this node shows the value.
	settingTimeout = time.Second
)

// configSet handles CONFIG SET. Only notify-keyspace-events can be changed at run time.
func (c *connection) configSet(argv [][]byte) {
	value := eventClasses("")
	for i := 2; i < len(argv); i += 2 {
		if !is(argv[i], "notify-keyspace-events") {
			c.reply(errorf("CONFIG SET is refused: coordd is configured by its flags, environment " +
				"and config file; only notify-keyspace-events can be set"))
			return
		}
		if i+1 == len(argv) {
			c.reply(errorf("wrong number of arguments for 'config|set' command"))
			return
		}
		classes, ok := parseClasses(string(argv[i+1]))
		if !ok {
			c.reply(errorf("CONFIG SET failed (possibly related to argument " +
				"'notify-keyspace-events') - Invalid event class character. Use 'Ag$lshzxeKEtd'."))
			return
		}
		value = classes
	}
	op := command.Setting{Key: classesSetting, Value: string(value)}
	c.run(op, sizeOf(argv), func(c *connection, reply command.Reply) answer {
		deadline := time.Now().Add(settingTimeout)
		for !reply.IsError() && c.server.keyspaceClasses() != value && time.Now().Before(deadline) &&
			c.ctx.Err() == nil {
			time.Sleep(time.Millisecond)
		}
		return answer{reply: reply}
	})
}

// keyspaceClasses returns this node's value of notify-keyspace-events.
func (s *Server) keyspaceClasses() eventClasses {
	return eventClasses(s.node.Setting(classesSetting))
}
