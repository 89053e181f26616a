package upgrade

import (
	"errors"
	"testing"

	"github.com/coordd/coordd/raftnode/internal/peers"
	"github.com/coordd/coordd/transport/peer"
)

func TestCheckFloor(t *testing.T) {
	const silent = 0
	voters := []peer.NodeID{"a", "b", "c"} // the other members have no vote
	for name, c := range map[string]struct {
		agreed           []byte
		allowed, certain bool
	}{
		"all agree":               {agreed: []byte{16, 17, 16}, allowed: true},
		"one voter is silent":     {agreed: []byte{16, 16, silent}, allowed: true},
		"most members are silent": {agreed: []byte{16, 16, silent, silent, silent}, allowed: true},
		"most voters are silent":  {agreed: []byte{16, silent, silent, 16, 16}},
		"a voter objects":         {agreed: []byte{16, 16, 15}, certain: true},
		"a non-voter objects":     {agreed: []byte{16, 16, 16, 15}, certain: true},
	} {
		var replies []peers.Reply[[]byte]
		for i, version := range c.agreed {
			from := peer.Target{NodeID: peer.NodeID(rune('a' + i))}
			reply := peers.Reply[[]byte]{From: from, Value: []byte{version}}
			if version == silent {
				reply.Value, reply.Err = nil, errors.New("timeout")
			}
			replies = append(replies, reply)
		}
		held := checkFloor(replies, voters)
		if (held.why == "") != c.allowed || held.certain != c.certain {
			t.Errorf("%s: %+v", name, held)
		}
	}
}
