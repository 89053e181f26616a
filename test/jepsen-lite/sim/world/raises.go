package world

import (
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

// raisedTokens counts the raises that changed the token base.
const raisedTokens = "tokens raised"

// raiseTokens is an operator who raises tokens during all faults. Some raises name a token that the
// cluster has passed, or is about to pass.
func (c *client) raiseTokens() {
	for c.rest(time.Second); !c.over(); c.rest(time.Second) {
		step := pick[int64](c.chance, -1000, 1, 5, 1000, 1<<32)
		above := command.Token(max(int64(c.world.record.lastToken())+step, 1))
		reply, outcome := c.ask(command.RaiseTokens{Above: above})
		if outcome != done || reply.IsError() {
			continue // after a bootstrap over lossy links, the machine version may not have risen yet
		}
		if last := c.world.record.lastToken(); last < above {
			c.world.violate(tokens, "a raise above %d succeeded, but tokens are at %d", above, last)
		}
	}
}

// lastToken returns the number that the tokens of all later entries must exceed.
func (r *record) lastToken() command.Token {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.base + command.Token(r.last)
}

// followRaises computes the base for the entries after index, without asking the state machine.
func (r *record) followRaises(index uint64, commands []command.Command, applied fsm.Applied) {
	for i, c := range commands {
		raise, ok := c.Op.(command.RaiseTokens)
		if !ok || applied.Replies[i].IsError() || applied.Replies[i].Type == command.ReplyAgain {
			continue
		}
		if raise.Above > r.base+command.Token(index) {
			r.base = raise.Above - command.Token(index)
			r.world.count(raisedTokens)
		}
	}
}
