package raftnode

import (
	"context"
	"errors"
	"time"

	"github.com/coordd/coordd/raftnode/internal/syncutil"
	"github.com/hashicorp/raft"
)

// Raft takes a snapshot after so many entries, and leaves so many behind it. Entries have up to
// 256 KiB, so the bytes count too.
const (
	// maxLogBytes behind the newest snapshot make another one worth taking, and more when the state
	// is larger than that: then it costs the disk no more than the log does.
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
			n.log.Warn("the log is not trimmed now", "error", err)
		}
	}
}

func (n *Node) logTooLong(most int64) bool {
	newest, _ := n.stores.NewestSnapshot()
	grown := n.stores.LogBytes(newest)
	if grown <= most {
		return false
	}
	snapshots, err := n.stores.Snapshots.List()
	return err != nil || len(snapshots) == 0 || grown > snapshots[0].Size
}

// trimLog takes a snapshot and leaves at most so many bytes of entries behind it.
func (n *Node) trimLog(trailing int64) error {
	usual := n.raft.ReloadableConfig()
	if entries, ok := n.stores.NewestEntries(trailing); ok && entries < usual.TrailingLogs {
		short := usual
		short.TrailingLogs = entries
		if err := n.raft.ReloadConfig(short); err != nil {
			return err
		}
		defer func() { _ = n.raft.ReloadConfig(usual) }() // it was valid before
	}
	err := syncutil.FutureError(n.raft.Snapshot(), n.raftEnded)
	if errors.Is(err, raft.ErrNothingNewToSnapshot) {
		return nil
	}
	return err
}
