package resp

import (
	"strings"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/inspection"
)

// publishClient updates the identity that is recorded for the connection's locks. It does nothing
// until the connection has a lane.
func (c *connection) publishClient() {
	recorder := c.server.native.Recorder()
	if c.lane == 0 {
		return
	}
	c.about.mu.Lock()
	client := inspection.Client{
		Name: c.about.name, User: c.about.userName, Address: c.net.RemoteAddr().String(),
		Library: strings.TrimSpace(c.about.library + " " + c.about.libraryVersion),
	}.Clipped()
	c.about.mu.Unlock()
	if c.client == nil || *client != *c.client {
		c.client = client
		recorder.Origins.Connect(c.lane, client)
	}
}

func (c *connection) withdrawClient() {
	if c.client != nil {
		c.server.native.Recorder().Origins.Disconnect(c.lane)
	}
}

// countScriptConflict counts a failed call of a script that starts with SET NX on its first key,
// and returns OK if that succeeds.
func (c *connection) countScriptConflict(op command.Op, replies []command.Reply) {
	if confined, wrapped := op.(command.Confined); wrapped {
		op = confined.Op
	}
	script, isScript := op.(command.Script)
	if isScript && len(script.Keys) > 0 && len(replies) == 1 && !replies[0].IsError() &&
		replies[0].Type != command.ReplyStatus {
		c.server.native.Conflict(command.Name{Database: script.Database, Key: string(script.Keys[0])})
	}
}
