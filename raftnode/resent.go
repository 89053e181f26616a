package raftnode

import "github.com/coordd/coordd/fsm/command"

// IsResent implements transport.ResendDetector.
func (n *Node) IsResent(op command.Op) bool { return n.machine.IsResent(op) }
