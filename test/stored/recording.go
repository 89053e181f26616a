package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/coordd/coordd/internal/testkit"
	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/internal/testkit/process"
	"github.com/coordd/coordd/internal/testkit/releases"
	"github.com/coordd/coordd/transport/resp/wire"
)

// The files that belong to a data directory have its name and one of these suffixes.
const (
	recordingSuffix = ".json"
	usersSuffix     = ".users"
	backupSuffix    = ".backup"
)

// recording is what a release reported about the content of a data directory.
type recording struct {
	Time time.Time
	// Hash is the state hash at the log index Index.
	Index uint64
	Hash  string
	// Queries change nothing, so they get the same replies until a test writes.
	Queries []query
	Queues  []queue
}

// query is a command and the release's reply.
type query struct {
	User, Command string
	Reply         any
	// Restored is set if a restore or a recovery keeps what the command reads.
	Restored bool
}

// queue is a lock with a holder and a waiter.
type queue struct {
	// Release is the command that releases the lock, and Await returns the waiter's grant.
	Release, Await string
}

// changingFields are the fields of replies that depend on the time, or on a restart.
var changingFields = []string{
	"now_ms", "now_unix_ms", "remaining_ms", "held_ms", "deadline_ms", "position",
}

// plain converts a reply to values that survive JSON unchanged. It keeps only the code of an
// error, because texts for people may change.
func plain(reply wire.Value) any {
	switch reply.Type {
	case wire.Nil:
		return nil
	case wire.Error:
		return "-" + errorCode(reply)
	case wire.Integer, wire.Boolean:
		return strconv.FormatInt(reply.Integer, 10)
	case wire.Double:
		return fmt.Sprint(reply.Double)
	case wire.Map:
		fields := map[string]any{}
		for pair := range slices.Chunk(reply.Elements, 2) {
			if name := string(pair[0].Text); !slices.Contains(changingFields, name) {
				fields[name] = plain(pair[1])
			}
		}
		return fields
	case wire.Array, wire.Set:
		elements := []any{}
		for _, element := range reply.Elements {
			elements = append(elements, plain(element))
		}
		return elements
	}
	return string(reply.Text)
}

// record lets a release write the data directory dir, and the files that belong to it. The last
// element of dir names the log store.
func record(ctx context.Context, release releases.Release, binary, dir, logs string) error {
	group := process.NewGroup(logs)
	defer group.Close(0)
	users := []byte("operator " + operator + ":" + password + "\n")
	if err := os.WriteFile(dir+usersSuffix, users, 0o600); err != nil {
		return err
	}
	node, err := newNode(group, binary, dir, dir+usersSuffix)
	if err != nil {
		return err
	}
	node.Spec.Args = append(node.Spec.Args, "--log-store", filepath.Base(dir))
	w := &workload{ctx: ctx, node: node, version: release.MachineVersion}

	// The first half is left only in a snapshot, and the second only in the log.
	err = start(ctx, node,
		"--bootstrap-expect", "1", "--snapshot-entries", "16", "--trailing-entries", "1")
	if err != nil {
		return err
	}
	if err := w.write("snapshot:"); err != nil {
		return err
	}
	if err := awaitSnapshot(ctx, node); err != nil {
		return err
	}
	node.Stop()
	if err := start(ctx, node); err != nil {
		return err
	}
	if err := w.write("log:"); err != nil {
		return err
	}
	result, err := w.finish()
	if err != nil {
		return err
	}
	if hasBackup(release) {
		env := []string{"COORDD_USER=" + operator, "COORDD_PASSWORD=" + password}
		err := run(ctx, env, binary, "backup", "--endpoints", node.RedisAddr, dir+backupSuffix)
		if err != nil {
			return err
		}
	}
	node.Kill()
	text, err := json.MarshalIndent(result, "", "\t")
	if err != nil {
		return err
	}
	return os.WriteFile(dir+recordingSuffix, text, 0o600)
}

func hasBackup(release releases.Release) bool { return release.Name != "0.1" }

// awaitSnapshot writes until a snapshot covers all that was written before the call.
func awaitSnapshot(ctx context.Context, node *localcluster.Node) error {
	status, err := node.Status(ctx)
	if err != nil {
		return err
	}
	return testkit.Await(ctx, timeout, func() error {
		if _, err := send(ctx, node, operator, "INCR filler"); err != nil {
			return err
		}
		pattern := filepath.Join(node.DataDir, "raft", "snapshots", "*[0-9]")
		snapshots, _ := filepath.Glob(pattern)
		for _, path := range snapshots {
			var term, index uint64
			_, err := fmt.Sscanf(filepath.Base(path), "%d-%d-", &term, &index)
			if err == nil && index > status.AppliedIndex {
				return nil
			}
		}
		return fmt.Errorf("no snapshot is beyond index %d", status.AppliedIndex)
	})
}
