package recovery_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode"
	"github.com/coordd/coordd/raftnode/store"
	"github.com/coordd/coordd/transport/peer/memnet"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func set(key, value string, ttl time.Duration) command.Set {
	op := command.Set{Name: command.Name{Key: key}, Value: []byte(value)}
	if ttl > 0 {
		op.Expiry = command.Expiry{Mode: command.ExpiryRelative, Milliseconds: ttl.Milliseconds()}
	}
	return op
}

func get(key string) command.Get { return command.Get{Name: command.Name{Key: key}} }

func encode(now command.Instant, ops ...command.Op) []byte {
	entry := command.Entry{Term: 1, Now: now}
	for _, op := range ops {
		entry.Commands = append(entry.Commands, command.Command{Op: op})
	}
	return command.AppendEntry(nil, entry)
}

// formerState returns the state of a cluster that ran for an hour and then applied ops.
func formerState(ops ...command.Op) *fsm.Machine {
	machine := fsm.New()
	machine.Apply(500, 1, encode(command.Instant(time.Hour.Milliseconds()), ops...))
	return machine
}

// node is a node on real files with default settings. It must run in a synctest bubble.
type node struct{ *raftnode.Node }

// start opens a node and waits until it is the leader.
func start(dir string, kind store.Kind) (node, error) {
	opened, err := raftnode.Open(raftnode.Config{
		DataDir: dir, LogStore: kind, PeerAddress: "n0:7580", Network: memnet.New().Host("n0"),
		Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return node{}, err
	}
	n := node{opened}
	for end := time.Now().Add(10 * time.Second); time.Now().Before(end); {
		time.Sleep(100 * time.Millisecond)
		if _, err = n.do(get("any")); err == nil {
			return n, nil
		}
	}
	return node{}, errors.Join(fmt.Errorf("the node does not serve: %w", err), n.Err(), n.stop())
}

func (n node) stop() error { return n.Stop(context.Background()) }

func (n node) do(op command.Op) (command.Reply, error) {
	replies, err := n.Execute(context.Background(), n.OpenLane(), []command.Op{op})
	if err != nil {
		return command.Reply{}, err
	}
	if replies[0].IsError() {
		return replies[0], fmt.Errorf("%s", replies[0].Text)
	}
	return replies[0], nil
}

// holds returns an error unless key has the given value. An empty value means a missing key.
func (n node) holds(key, value string) error {
	reply, err := n.do(get(key))
	if err == nil && string(reply.Text) != value {
		err = fmt.Errorf("%s is %q, want %q", key, reply.Text, value)
	}
	return err
}
