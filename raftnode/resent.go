package raftnode

import "github.com/coordd/coordd/fsm/command"

// IsResent implements transport.Node.
func (n *Node) IsResent(op command.Op) bool { return n.machine.IsResent(op) }
