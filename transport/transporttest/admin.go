package transporttest

import (
	"context"
	"io"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
)

var errFixed = transport.Errorf(command.CodeGeneric, "the cluster of a test node cannot be changed")

// AddMember implements transport.Admin. It always fails.
func (n *Node) AddMember(context.Context, string, string, bool) error { return errFixed }

// RemoveMember implements transport.Admin. It always fails.
func (n *Node) RemoveMember(context.Context, string) error { return errFixed }

// MoveMember implements transport.Admin. It always fails.
func (n *Node) MoveMember(context.Context, string, string) error { return errFixed }

// TransferLeadership implements transport.Admin. It always fails.
func (n *Node) TransferLeadership(context.Context, string) error { return errFixed }

// FinalizeUpgrade implements transport.Admin. It always fails.
func (n *Node) FinalizeUpgrade(context.Context) error { return errFixed }

// Backup implements transport.Admin.
func (n *Node) Backup(context.Context) (io.WriterTo, error) { return n.machine.Snapshot(), nil }
