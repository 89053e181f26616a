package membership

import (
	"fmt"
	"strings"
	"testing"

	"github.com/coordd/coordd/transport/peer"
	"github.com/hashicorp/raft"
)

func target(id string) peer.Target {
	return peer.Target{NodeID: peer.NodeID(id), Address: id + ":1"}
}

// servers has the voters a and b, and the non-voter n.
var servers = Servers{
	{ID: "a", Address: "a:1"}, {ID: "b", Address: "b:1"},
	{ID: "n", Address: "n:1", Suffrage: raft.Nonvoter},
}

// replacing is servers while the node new is about to replace b.
var replacing = append(servers[:3:3],
	raft.Server{ID: "new", Address: raft.ServerAddress(interimAddress("b:1"))})

// wantResult checks the text of an error, or else that of the results.
func wantResult(t *testing.T, name, want string, err error, results ...any) {
	t.Helper()
	if got := fmt.Sprint(results...); err == nil && got != want {
		t.Errorf("%s: got %s, want %s", name, got, want)
	} else if err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("%s: got the error %q, want %s", name, err, want)
	}
}

func TestPlanAdd(t *testing.T) {
	for name, c := range map[string]struct {
		node  peer.Target
		voter bool
		want  string // add and promote
	}{
		"new voter":          {target("c"), true, "true true"},
		"new non-voter":      {target("c"), false, "true false"},
		"promotion":          {target("n"), true, "false true"},
		"repeated voter":     {target("b"), true, "false false"},
		"repeated non-voter": {target("n"), false, "false false"},
		"demotion":           {target("b"), false, "is a voter"},
		"another address":    {peer.Target{NodeID: "b", Address: "c:1"}, true, "members move"},
	} {
		add, promote, err := servers.planAdd(c.node, c.voter)
		wantResult(t, name, c.want, err, add, promote)
	}
}

func TestPlanRemove(t *testing.T) {
	for name, c := range map[string]struct {
		servers  Servers
		id, want string
	}{
		"voter":      {servers, "b", fmt.Sprint([]peer.Target{target("a")})},
		"non-voter":  {servers, "n", "[]"},
		"no member":  {servers, "c", "no member has"},
		"only voter": {servers[1:], "b", "only voter"},
	} {
		remaining, err := c.servers.planRemove(c.id)
		wantResult(t, name, c.want, err, remaining)
	}
}

func TestPlanMove(t *testing.T) {
	swapping := Servers{{ID: "a", Address: raft.ServerAddress(peer.Respell("b:1"))}, servers[1]}
	for name, c := range map[string]struct {
		servers           Servers
		id, address, want string
	}{
		"vacant address":      {servers, "a", "c:1", "c:1"},
		"start of a swap":     {servers, "a", "b:1", peer.Respell("b:1")},
		"repeated swap":       {swapping, "a", "b:1", "still has that address"},
		"removed member":      {servers, "c", "c:1", "not a member"},
		"pending replacement": {replacing, "new", "b:1", "has not been removed"},
	} {
		moved, err := c.servers.planMove(c.id, c.address)
		wantResult(t, name, c.want, err, moved.Address)
	}
}

func TestReplaces(t *testing.T) {
	for name, c := range map[string]struct {
		servers Servers
		there   peer.Identity
		want    bool
	}{
		"new node":      {servers, peer.Identity{NodeID: "new", ClusterID: "x", Address: "b:1"}, true},
		"added":         {replacing, peer.Identity{NodeID: "new", ClusterID: "x", Address: "b:1"}, true},
		"the member":    {servers, peer.Identity{NodeID: "b", ClusterID: "x", Address: "b:1"}, false},
		"other member":  {servers, peer.Identity{NodeID: "n", ClusterID: "x", Address: "b:1"}, false},
		"other cluster": {servers, peer.Identity{NodeID: "new", ClusterID: "y", Address: "b:1"}, false},
		"other address": {servers, peer.Identity{NodeID: "new", ClusterID: "x", Address: "c:1"}, false},
	} {
		if got := c.servers.replaces(servers[1], c.there, "x", "b:1"); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestIsCopy(t *testing.T) {
	for name, c := range map[string]struct {
		self  peer.Target
		other string
		want  bool
	}{
		"voter at its address":     {target("a"), "c:1", false},
		"the same address":         {target("a"), "a:1", true},
		"voter at another address": {peer.Target{NodeID: "a", Address: "c:1"}, "a:1", true},
		"non-voter":                {target("n"), "c:1", true},
	} {
		if got := servers.isCopy(c.self, c.other); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestWantsMove(t *testing.T) {
	for name, c := range map[string]struct {
		own     raft.Server
		reached string
		want    bool
	}{
		"unchanged": {servers[0], "a:1", false},
		"no member": {raft.Server{}, "a:1", false},
		"moved":     {servers[0], "c:1", true},
	} {
		if got := wantsMove(c.own, c.reached); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
