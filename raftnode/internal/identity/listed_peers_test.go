package identity

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/coordd/coordd/raftnode/internal/bootstrap"
	"github.com/coordd/coordd/transport/peer"
	"github.com/coordd/coordd/transport/peer/memnet"
)

func TestJoinUsesEveryAddressOfAName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network, hosts := memnet.New(), []string{"a", "b", "c"}
		var ports []*peer.Port
		for _, host := range hosts {
			port, err := peer.Listen(peer.Config{
				Identity: func() peer.Identity {
					return peer.Identity{ClusterName: "test", NodeID: peer.NodeID(host), Address: host + ":1"}
				},
				ListenAddress: host + ":1", Network: network.Host(host),
				Authorizer: peer.NewRoster(), Handler: unusedHandler{},
			})
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = port.Close() }()
			ports = append(ports, port)
		}
		listed := &listedPeers{port: ports[0], lookup: func(context.Context, string) ([]string, error) {
			return hosts, nil
		}}
		static := bootstrap.NewStatic(listed, "a:1", []string{"service:1"})
		go static.Run(t.Context())
		static.AwaitFirst()
		var seen []peer.NodeID
		for _, sighting := range static.Seen() {
			seen = append(seen, sighting.NodeID)
		}
		if !slices.Equal(seen, []peer.NodeID{"b", "c"}) {
			t.Errorf("seen: %v", seen)
		}
		if left := listed.Addresses(t.Context(), "service:1"); slices.Contains(left, "a:1") {
			t.Errorf("the node keeps dialing itself: %v", left)
		}
	})
}

func TestListedPeerThatDoesNotAnswerIsLoggedOncePerMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memnet.New().Host("a")
		port, err := peer.Listen(peer.Config{
			Identity: func() peer.Identity {
				return peer.Identity{ClusterName: "test", NodeID: "a", Address: "a:1"}
			},
			ListenAddress: "a:1", Network: network, Authorizer: peer.NewRoster(), Handler: unusedHandler{},
		})
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = port.Close() }()
		var log strings.Builder
		listed := newListedPeers(port, network, hclog.New(&hclog.LoggerOptions{Output: &log}))
		ctx, cancel := context.WithTimeout(t.Context(), 170*time.Second)
		defer cancel()
		bootstrap.NewStatic(loggingPeers{listed}, "", []string{"a:1", "b:1"}).Run(ctx)
		if text := log.String(); strings.Count(text, "address=b:1 error=") != 3 ||
			strings.Count(text, "[INFO]") != 3 {
			t.Errorf("want three notes about b:1:\n%s", text)
		}
	})
}

type unusedHandler struct{ peer.Handler }
