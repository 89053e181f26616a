package transporttest

import (
	"context"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
)

// Survey implements transport.Node. The other members exist only by name and never respond.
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

// Activity implements transport.Node.
func (n *Node) Activity() []transport.Second { return n.activity.Last() }

// Connected implements transport.Node. The node is never cut off.
func (n *Node) Connected() context.Context { return context.Background() }

// Answer implements transport.Node.
func (n *Node) Answer(answer func(question []byte) []byte) { n.answer.Store(&answer) }

// Ask implements transport.Node. Only this node responds.
func (n *Node) Ask(_ context.Context, question []byte) ([][]byte, error) {
	if answer := n.answer.Load(); answer != nil {
		return [][]byte{(*answer)(question)}, nil
	}
	return nil, nil
}

// Users implements transport.Node.
func (n *Node) Users() ([]command.User, uint64) { return n.machine.Users() }

// WatchUsers implements transport.Node. It never calls back: the one server of this node makes
// every change of users itself, and then reads them.
func (n *Node) WatchUsers(func(starting bool)) {}

// AwaitUsers implements transport.Node.
func (n *Node) AwaitUsers(context.Context) error { return nil }

// ReportUsers implements transport.Node.
func (n *Node) ReportUsers(transport.UsersReport) {}

// AskUsers implements transport.Node. No other member has users of its own.
func (n *Node) AskUsers(context.Context) (map[string]transport.UsersReport, bool) {
	return nil, true
}
