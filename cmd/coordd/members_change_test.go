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
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/resp"
	"github.com/coordd/coordd/transport/transporttest"
)

const (
	staying = "52d9cd16-0000-4000-8000-000000000001"
	leaving = "61aa0b7c-0000-4000-8000-000000000002"
)

// forgetfulLeader loses the answer to the first request, which it carries out or not.
type forgetfulLeader struct {
	*transporttest.Node
	obeys   bool
	asked   int
	members []transport.Member
}

func (l *forgetfulLeader) Status() transport.Status {
	return transport.Status{NodeID: staying, Role: transport.RoleLeader, Members: l.members}
}

func (l *forgetfulLeader) RemoveMember(_ context.Context, nodeID string) error {
	l.asked++
	if l.asked > 1 || l.obeys {
		if nodeID != leaving {
			return transport.Errorf(command.CodeGeneric, "no member has the id %s", nodeID)
		}
		l.members = l.members[:1]
	}
	if l.asked == 1 {
		return transport.Errorf(command.CodeUnknownOutcome, "the leader went away")
	}
	return nil
}

func (l *forgetfulLeader) AddMember(context.Context, string, string, bool) error { return nil }

func (l *forgetfulLeader) TransferLeadership(context.Context, string) error { return nil }

// A removal whose answer is lost is followed up: repeated if it was not made, else reported.
func TestRemovalOutlivesALostAnswer(t *testing.T) {
	for _, obeys := range []bool{true, false} {
		leader := &forgetfulLeader{
			Node: transporttest.NewFrozenNode(), obeys: obeys,
			members: []transport.Member{{NodeID: staying}, {NodeID: leaving}},
		}
		_, address := openDoor(t, resp.Config{Node: leader, Admin: leader})
		var out, complaints strings.Builder
		code := run(t.Context(), []string{
			"members", "remove", short(leaving), "--endpoints", address,
		}, strings.NewReader(""), &out, &complaints, func(string) string { return "" })
		if code != cli.ExitOK || out.String() != "removed "+leaving+"\n" {
			t.Errorf("obeys %v: exit code %d, %s%s", obeys, code, &out, &complaints)
		}
		if want := map[bool]int{true: 1, false: 2}[obeys]; leader.asked != want {
			t.Errorf("obeys %v: asked %d times, want %d", obeys, leader.asked, want)
		}
	}
}

// slowToHear is a removed node that goes on for a while.
type slowToHear struct{ *transporttest.Node }

func (slowToHear) Status() transport.Status {
	return transport.Status{NodeID: leaving, Members: []transport.Member{{NodeID: leaving}}}
}

// Once a removal is reported, nobody is told by the removed node that it is still a member.
func TestARemovalIsReportedWhenTheNodeHasStopped(t *testing.T) {
	removed, removedAt := openDoor(t, resp.Config{Node: slowToHear{transporttest.NewFrozenNode()}})
	leader := &forgetfulLeader{
		Node: transporttest.NewFrozenNode(), asked: 1,
		members: []transport.Member{{NodeID: staying}, {NodeID: leaving, RedisAddress: removedAt}},
	}
	_, leaderAt := openDoor(t, resp.Config{Node: leader, Admin: leader})
	var stopped atomic.Bool
	time.AfterFunc(2*changePause, func() {
		stopped.Store(true)
		_ = removed.Shutdown(context.Background())
	})
	var out, complaints strings.Builder
	code := run(t.Context(), []string{"members", "remove", leaving, "--endpoints", leaderAt},
		strings.NewReader(""), &out, &complaints, func(string) string { return "" })
	if code != cli.ExitOK || complaints.String() != "" || !stopped.Load() {
		t.Errorf("exit code %d, removed node stopped: %v, %s%s", code, stopped.Load(), &out, &complaints)
	}
}

// openDoor serves what a test stands for on a port of its own.
func openDoor(t *testing.T, config resp.Config) (door *resp.Server, address string) {
	t.Helper()
	door, err := resp.NewServer(config)
	if err != nil {
		t.Fatal(err)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = door.Serve(listener) }()
	t.Cleanup(func() { _ = door.Shutdown(context.Background()) })
	return door, listener.Addr().String()
}

// Only ids that status shortens may be given in part.
func TestFullID(t *testing.T) {
	twin := "52d9cd16-1000-4000-8000-000000000003"
	members := []transport.Member{
		{NodeID: "n10"}, {NodeID: staying}, {NodeID: leaving}, {NodeID: twin},
	}
	for wanted, want := range map[string]string{
		"n1": "n1", "n10": "n10", "61aa": "61aa", "61aa0b7c": leaving, "61aa0b7c-00": leaving,
		staying: staying, "52d9cd16-1": twin, "52d9cd16": "",
	} {
		got, err := fullID(members, wanted)
		if got != want || (err != nil) != (want == "") {
			t.Errorf("%s: %q, %v; want %q", wanted, got, err, want)
		}
	}
}
