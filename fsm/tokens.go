package fsm

import "github.com/coordd/coordd/fsm/command"

// maxRaisedToken is the largest token floor plus its margin.
const maxRaisedToken = 1<<52 + 1_000_000

// LastToken returns a number that no granted token exceeds, and that all new tokens will exceed. It
// equals AppliedIndex unless the tokens were raised.
func (h *Machine) LastToken() command.Token {
	s := machineOf(h).read()
	defer s.close()
	return command.Token(s.tokenBase + s.index)
}

// raiseTokens only records the raise. The rules that give a name or a partition one owner per entry
// need all grants of an entry to have the same token.
func (e *effects) raiseTokens(op command.RaiseTokens) command.Reply {
	if op.Above > maxRaisedToken {
		return command.Errorf(command.CodeLimit, "tokens cannot be raised above %d",
			uint64(maxRaisedToken))
	}
	e.m.entry.raiseAbove = max(e.m.entry.raiseAbove, op.Above)
	return command.OK()
}

// applyTokenRaise must be the last step of an entry.
func (m *machine) applyTokenRaise() {
	if s := m.state; m.entry.raiseAbove > s.token() {
		s.tokenBase = uint64(m.entry.raiseAbove) - s.index
	}
}

func (v *view) readTokenInfo(command.TokenInfo) command.Reply {
	return command.Map(
		text("cluster_id"), text(v.s.clusterID),
		text("cluster_name"), text(v.s.clusterName),
		text("now_unix_ms"), command.Integer(v.s.unixMilliseconds(v.clock)),
		text("last_token"), command.Integer(int64(v.s.tokenBase+v.s.index)),
	)
}
