package raftnode

import (
	"context"
	"errors"
	"time"

	"github.com/coordd/coordd/raftnode/internal/syncutil"
	"github.com/hashicorp/raft"
)

// Raft takes a snapshot and truncates the log by numbers of entries. Entries can be large, so their
// size counts too.
const (
	// maxLogBytes after the newest snapshot trigger another one. A larger state raises the limit,
	// so that snapshots write no more than the log does.
	maxLogBytes = 256 << 20
	// maxTrailingBytes is what stays in the log for followers that lag.
	maxTrailingBytes = 64 << 20
	trimInterval     = time.Second
)

// keepLogShort has Raft take a snapshot whenever the log has grown by too many bytes.
func (n *Node) keepLogShort(ctx context.Context) {
	for syncutil.Sleep(ctx, trimInterval); ctx.Err() == nil; syncutil.Sleep(ctx, trimInterval) {
		if !n.logTooLong(maxLogBytes) {
			continue
		}
		if err := n.trimLog(maxTrailingBytes); err != nil && ctx.Err() == nil {
			n.log.Warn("the log could not be truncated", "error", err)
		}
	}
}

func (n *Node) logTooLong(limit int64) bool {
	newest, _ := n.stores.NewestSnapshot()
	grown := n.stores.LogBytes(newest)
	if grown <= limit {
		return false
	}
	snapshots, err := n.stores.Snapshots.List()
	return err != nil || len(snapshots) == 0 || grown > snapshots[0].Size
}

// trimLog takes a snapshot and keeps at most trailing bytes of the entries that it covers.
func (n *Node) trimLog(trailing int64) error {
	usual := n.config.TrailingLogs
	if entries, ok := n.stores.NewestEntries(trailing); ok && entries < usual {
		n.reloadRaft(func(c *raft.ReloadableConfig) { c.TrailingLogs = entries })
		defer n.reloadRaft(func(c *raft.ReloadableConfig) { c.TrailingLogs = usual })
	}
	err := syncutil.FutureError(n.raft.Snapshot(), n.raftEnded)
	if errors.Is(err, raft.ErrNothingNewToSnapshot) {
		return nil
	}
	return err
}
