package identity

import (
	"context"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/transport/peer"
	"github.com/coordd/coordd/transport/peer/memnet"
)

// No other node runs, so every address that may be another member's is silent.
func TestOwnNameOnLoopbackIsNotAwaited(t *testing.T) {
	hosts := map[string][]string{
		"both": {"127.0.1.1", "192.0.2.1"}, "only": {"127.0.1.1"},
		"service": {"::1", "192.0.2.1", "192.0.2.2"},
	}
	lookup := func(_ context.Context, host string) ([]string, error) {
		if net.ParseIP(host) != nil {
			return []string{host}, nil
		}
		return hosts[host], nil
	}
	for _, test := range []struct {
		own, entry string
		want       []string
	}{
		{"192.0.2.1:1", "both:1", nil},
		{"192.0.2.1:1", "only:1", nil},
		{"only:1", "only:1", nil},
		{"192.0.2.1:1", "service:1", []string{"192.0.2.2:1 (service:1)"}},
		{"192.0.2.1:1", "only:11", []string{"127.0.1.1:11 (only:11)"}},
		{"192.0.2.1:1", "127.0.1.1:1", []string{"127.0.1.1:1"}},
		{"192.0.2.1:1", "unknown:1", []string{"unknown:1"}},
		{"127.0.0.1:1", "only:1", []string{"127.0.1.1:1 (only:1)"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			port, err := peer.Listen(peer.Config{
				Identity: func() peer.Identity {
					return peer.Identity{ClusterName: "test", NodeID: "a", Address: test.own}
				},
				ListenAddress: "a:1", Network: memnet.New().Host("a"),
				Authorizer: peer.NewRoster(), Handler: unusedHandler{},
			})
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = port.Close() }()
			c := &Cluster{listed: &listedPeers{port: port, lookup: lookup}, config: Config{
				Self: func() peer.Target { return peer.Target{Address: test.own} },
				Join: []string{test.entry}, RequestTimeout: time.Second,
			}}
			if silent := c.findSilent(t.Context()); !slices.Equal(silent, test.want) {
				t.Errorf("the node at %s waits for %q of %s, want %q",
					test.own, silent, test.entry, test.want)
			}
		})
	}
}

func TestOneFamilyAnswers(t *testing.T) {
	addresses := []string{"10.0.0.1:1", "[fd00::1]:1", "10.0.0.2:1", "[fd00::2]:1"}
	for answers := range 1 << len(addresses) {
		answered := make([]bool, len(addresses))
		for i := range answered {
			answered[i] = answers>>i&1 == 1
		}
		want := answered[0] && answered[2] || answered[1] && answered[3]
		if got := oneFamilyAnswers(addresses, answered); got != want {
			t.Errorf("%v: got %t", answered, got)
		}
	}
	if oneFamilyAnswers(addresses[:1], []bool{false}) {
		t.Error("a family without addresses counts")
	}
}
