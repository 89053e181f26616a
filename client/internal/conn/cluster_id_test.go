package conn

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/coordd/coordd/transport/resp/wire"
)

// serveIdentity answers every request on socket with the INFO text of a node. cluster is its ID,
// followed by a space and its predecessors if it has any.
func serveIdentity(socket net.Conn, cluster string) {
	defer func() { _ = socket.Close() }()
	id, predecessors, _ := strings.Cut(cluster, " ")
	info := wire.AppendBulk(nil, "cluster_id:"+id+"\r\npredecessors:"+predecessors+"\r\n")
	requests := wire.NewReplies(socket, wire.ReplyLimits{}) // a request is an array
	for {
		if _, err := requests.Read(); err != nil {
			return
		}
		if _, err := socket.Write(info); err != nil {
			return
		}
	}
}

func TestClientStaysWithItsCluster(t *testing.T) {
	var clusters map[string]string // by endpoint; an endpoint without one is down
	var changes []string
	config := testConfig("a", "b")
	config.ClusterChanged = func(from, to string) { changes = append(changes, from+" to "+to) }
	config.Dialer = func(_ context.Context, endpoint string) (net.Conn, error) {
		if clusters[endpoint] == "" {
			return nil, errors.New("connection refused")
		}
		ours, theirs := net.Pipe()
		go serveIdentity(theirs, clusters[endpoint])
		return ours, nil
	}
	m := NewManager(t.Context(), config)
	for _, step := range []struct{ name, a, b, want string }{
		{"the first cluster is accepted", "one", "one", "a"},
		{"a second cluster is skipped", "two", "one", "b"},
		{"also while the first is down", "two", "", ""},
		{"a successor is accepted", "restored one", "one", "a"},
		{"a replaced cluster is never used again", "one", "one", ""},
		{"a new cluster at every endpoint is accepted", "new", "new", "a"},
	} {
		clusters = map[string]string{"a": step.a, "b": step.b}
		m.endpoints.targets.Choose("a")
		got := ""
		opened, err := m.Open(t.Context(), nil)
		if err == nil {
			got = opened.endpoint
			opened.Close()
		} else if !errors.Is(err, ErrOtherCluster) {
			t.Errorf("%s: %v", step.name, err)
		}
		if got != step.want {
			t.Errorf("%s: connected to %q, want %q", step.name, got, step.want)
		}
	}
	if want := []string{"one to restored", "restored to new"}; !slices.Equal(changes, want) {
		t.Errorf("reported changes: %q, want %q", changes, want)
	}
}
