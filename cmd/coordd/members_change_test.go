package main

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/native"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/resp"
	"github.com/coordd/coordd/transport/transporttest"
)

const (
	staying = "52d9cd16-0000-4000-8000-000000000001"
	leaving = "61aa0b7c-0000-4000-8000-000000000002"
)

// lossyLeader loses the reply to the first request, after applying it or not.
type lossyLeader struct {
	*transporttest.Node
	applies  bool
	requests int
	members  []transport.Member
}

func (l *lossyLeader) Status() transport.Status {
	return transport.Status{NodeID: staying, Role: transport.RoleLeader, Members: l.members}
}

func (l *lossyLeader) RemoveMember(_ context.Context, nodeID string) error {
	l.requests++
	if l.requests > 1 || l.applies {
		if nodeID != leaving {
			return transport.Errorf(command.CodeGeneric, "no member has the id %s", nodeID)
		}
		l.members = l.members[:1]
	}
	if l.requests == 1 {
		return transport.Errorf(command.CodeUnknownOutcome, "the leader went away")
	}
	return nil
}

func (l *lossyLeader) AddMember(context.Context, string, string, bool) error { return nil }

func (l *lossyLeader) TransferLeadership(context.Context, string) error { return nil }

// A removal whose reply is lost is repeated only if it was not applied.
func TestRemovalSurvivesLostReply(t *testing.T) {
	for _, applies := range []bool{true, false} {
		leader := &lossyLeader{
			Node: transporttest.NewFrozenNode(), applies: applies,
			members: []transport.Member{{NodeID: staying}, {NodeID: leaving}},
		}
		_, address := startServer(t, native.Config{Node: leader, Admin: leader})
		var out, stderr strings.Builder
		code := run(t.Context(), []string{
			"members", "remove", leaving[:8], "--endpoints", address,
		}, strings.NewReader(""), &out, &stderr, func(string) string { return "" })
		if code != cli.ExitOK || out.String() != "removed "+leaving+"\n" {
			t.Errorf("applies %v: exit code %d, %s%s", applies, code, &out, &stderr)
		}
		if want := map[bool]int{true: 1, false: 2}[applies]; leader.requests != want {
			t.Errorf("applies %v: %d requests, want %d", applies, leader.requests, want)
		}
	}
}

// lingeringNode is a removed node that has not stopped yet.
type lingeringNode struct{ *transporttest.Node }

func (lingeringNode) Status() transport.Status {
	return transport.Status{NodeID: leaving, Members: []transport.Member{{NodeID: leaving}}}
}

// Once a removal is reported, the removed node cannot list itself as a member any more.
func TestRemovalWaitsForNodeToStop(t *testing.T) {
	t.Parallel()
	removed, removedAt := startServer(t, native.Config{
		Node: lingeringNode{transporttest.NewFrozenNode()},
	})
	leader := &lossyLeader{
		Node: transporttest.NewFrozenNode(), requests: 1,
		members: []transport.Member{{NodeID: staying}, {NodeID: leaving, RedisAddress: removedAt}},
	}
	_, leaderAt := startServer(t, native.Config{Node: leader, Admin: leader})
	var stopped atomic.Bool
	time.AfterFunc(2*200*time.Millisecond, func() {
		stopped.Store(true)
		_ = removed.Shutdown(context.Background())
	})
	var out, stderr strings.Builder
	code := run(t.Context(), []string{"members", "remove", leaving, "--endpoints", leaderAt},
		strings.NewReader(""), &out, &stderr, func(string) string { return "" })
	if code != cli.ExitOK || stderr.String() != "" || !stopped.Load() {
		t.Errorf("exit code %d, removed node stopped: %v, %s%s", code, stopped.Load(), &out, &stderr)
	}
}

// startServer runs a Redis server on a free port until the test ends.
func startServer(t *testing.T, config native.Config) (server *resp.Server, address string) {
	t.Helper()
	service, err := native.New(config)
	if err != nil {
		t.Fatal(err)
	}
	server, err = resp.NewServer(resp.Config{Native: service})
	if err != nil {
		t.Fatal(err)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(func() { _ = server.Shutdown(context.Background()) })
	return server, listener.Addr().String()
}
