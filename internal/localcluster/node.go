package localcluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/coordd/coordd/internal/process"
)

// Node is one server over all its processes: it keeps its addresses and its data over Kill and
// Start.
type Node struct {
	// Name is also the id of a coordd node.
	Name      string
	RedisAddr string
	// HTTPAddr is empty for a server that is not coordd.
	HTTPAddr string
	// VoteAddr is where the node is a server of its own; empty without [Plan.Votes].
	VoteAddr string
	DataDir  string

	// Group ends the processes.
	Group *process.Group
	// Spec is what is started, and Further are arguments that follow those of Spec.
	Spec    process.Spec
	Further []string
	// Asked replaces /status for a server that is not coordd.
	Asked func(context.Context, *Node) (Status, error)

	// Process is the present process or the last one; nil before the first start.
	Process *process.Process
}

const (
	startPatience = 30 * time.Second
	stopPatience  = 10 * time.Second
	pollInterval  = 20 * time.Millisecond
)

// Start starts the process, and does not wait until it is ready.
func (n *Node) Start() error {
	if n.Running() {
		return fmt.Errorf("%s already runs", n.Name)
	}
	spec := n.Spec
	spec.Args = slices.Concat(spec.Args, n.Further)
	child, err := n.Group.Start(spec)
	if err != nil {
		return err
	}
	n.Process = child
	return nil
}

// Replace stops the node in order and starts another program, or the same one with other further
// arguments, at its addresses and on its data.
func (n *Node) Replace(ctx context.Context, binary string, further ...string) error {
	n.Stop()
	n.Spec.Path, n.Further = binary, further
	if err := n.Start(); err != nil {
		return err
	}
	return n.WaitReady(ctx)
}

// Running says whether the process is there.
func (n *Node) Running() bool { return n.Process != nil && n.Process.Running() }

// PID is the id of the process.
func (n *Node) PID() int { return n.Process.PID() }

// Kill ends the process with SIGKILL.
func (n *Node) Kill() { n.Process.Kill() }

// Stop ends the process in order.
func (n *Node) Stop() { n.Process.Stop(stopPatience) }

// Status asks the node how it stands.
func (n *Node) Status(ctx context.Context) (Status, error) {
	ask := n.Asked
	if ask == nil {
		ask = func(ctx context.Context, n *Node) (Status, error) { return Ask(ctx, n.HTTPAddr, "", "") }
	}
	status, err := ask(ctx, n)
	if err != nil {
		return status, fmt.Errorf("%s: %w", n.Name, err)
	}
	return status, nil
}

// Metrics is the text of the node's /metrics.
func (n *Node) Metrics(ctx context.Context) (string, error) {
	body, err := get(ctx, n.HTTPAddr, "/metrics", "", "")
	return string(body), err
}

// WaitReady waits until the node can serve, for half a minute at most.
func (n *Node) WaitReady(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startPatience)
	defer cancel()
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	for {
		status, err := n.Status(ctx)
		switch {
		case err == nil && status.Ready:
			return nil
		case err == nil:
			err = errors.New(status.ReadyReason)
		}
		select {
		case <-n.Process.Exited():
			return fmt.Errorf("%w (while waiting until it is ready)", n.Process.Wait(ctx))
		case <-ctx.Done():
			return fmt.Errorf("%s is not ready (%w): %w; the end of its log (%s):\n%s",
				n.Name, context.Cause(ctx), err, n.Process.LogPath, n.Process.LogTail(12))
		case <-ticker.C:
		}
	}
}
