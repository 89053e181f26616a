package fsm

import (
	"cmp"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/fsm/internal/table"
)

// maxRaisedToken is the largest token floor plus its margin.
const maxRaisedToken = 1<<52 + 1_000_000

// maxTokenBases is how many raises the state records. It is part of machine version 14.
const maxTokenBases = 64

// newTokenBaseTable maps the log index of each recent raise to the token base that it has set.
func newTokenBaseTable(j *table.Journal) *table.Map[uint64, uint64] {
	return table.NewMap(j, 56, cmp.Compare[uint64], func(c *canonical.Coder, index, base *uint64) {
		c.Uint(index)
		c.Uint(base)
	})
}

// lastTokenAt returns what LastToken was after the entry at index. The result is too low if the
// preceding raise is no longer recorded, so the tokens of later entries always exceed it.
func (s *state) lastTokenAt(index uint64) command.Token {
	last := index
	for raisedAt, base := range s.tokenBases.All {
		if raisedAt <= index {
			last = base + index
		}
	}
	return command.Token(last)
}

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
		s.tokenBases.Put(s.index, s.tokenBase)
		if s.tokenBases.Len() > maxTokenBases {
			oldest, _, _ := s.tokenBases.First()
			s.tokenBases.Remove(oldest)
		}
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
