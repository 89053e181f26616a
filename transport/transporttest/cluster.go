package transporttest

import (
	"context"

	"github.com/coordd/coordd/transport"
)

var (
	_ transport.Surveyor = (*Node)(nil)
	_ transport.Active   = (*Node)(nil)
)

// Survey implements transport.Surveyor. The other members exist only by name and never respond.
func (n *Node) Survey(context.Context) []transport.Health {
	status := n.Status()
	all := make([]transport.Health, len(status.Members))
	for i, member := range status.Members {
		all[i] = transport.Health{Member: member, Problem: "it does not respond"}
		if member.Self {
			all[i] = status.Own()
		}
	}
	return all
}

// Activity implements transport.Active.
func (n *Node) Activity() []transport.Second { return n.activity.Last() }
