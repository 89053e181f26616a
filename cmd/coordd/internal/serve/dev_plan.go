package serve

import (
	"fmt"
	"io"
	"net"
	"path/filepath"
	"strconv"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/internal/options"
	"github.com/coordd/coordd/raftnode"
	"github.com/coordd/coordd/raftnode/store"
)

// reserveDevPorts binds the client ports of all nodes and chooses their other addresses.
func reserveDevPorts(flags *devFlags) (plans []plan, err error) {
	defer func() {
		if err != nil {
			closePlans(plans)
			plans = nil
		}
	}()
	layout, err := readDevLayout(flags.dataDir)
	if err != nil {
		return nil, err
	}
	if err := layout.check(flags.nodes.Value); err != nil {
		return nil, err
	}
	for i := range flags.nodes.Value {
		plans = append(plans, plan{node: raftnode.DefaultConfig(), allowFlush: true})
		p := &plans[i]
		p.allowedHosts = flags.allowedHosts.Values
		if p.redis, err = listen("--redis-port", devAddress(flags, flags.redisPort, i)); err != nil {
			return plans, err
		}
		if p.http, err = listen("--http-port", devAddress(flags, flags.httpPort, i)); err != nil {
			return plans, err
		}
		peer, err := layout.peerAddress(i, devAddress(flags, flags.peerPort, i))
		if err != nil {
			return plans, err
		}
		if p.node.PeerAddress, err = devReserve("--peer-port", peer, false); err != nil {
			return plans, err
		}
		gossip := devAddress(flags, flags.gossipPort, i)
		if p.node.GossipAddress, err = devReserve("--gossip-port", gossip, true); err != nil {
			return plans, err
		}
	}
	return plans, nil
}

// devAddress is the loopback address of the i-th node.
func devAddress(flags *devFlags, first options.Number, i int) string {
	number := 0
	if first.Value != 0 {
		number = first.Value + flags.offset.Value + i
	}
	return net.JoinHostPort("127.0.0.1", strconv.Itoa(number))
}

// devReserve checks an address that the node binds later, and chooses its port when that is 0.
func devReserve(flagName, address string, udp bool) (string, error) {
	address, err := resolvePortZero(address)
	if err != nil {
		return "", portError(flagName, address, err)
	}
	return address, probe(flagName, address, udp)
}

func closePlans(plans []plan) {
	for i := range plans {
		plans[i].close()
	}
}

// startDev starts the nodes. If one fails, it stops the others.
func startDev(flags *devFlags, plans []plan, dir string, logs io.Writer) (*devCluster, error) {
	logger, err := flags.logs.Logger(logs)
	if err == nil {
		err = writeDevLayout(flags.dataDir, plans)
	}
	if err != nil {
		closePlans(plans)
		return nil, err
	}
	cluster := &devCluster{}
	var gossip []string
	for _, p := range plans {
		gossip = append(gossip, p.node.GossipAddress)
	}
	for i, p := range plans {
		name := fmt.Sprintf("n%d", i+1)
		p.logger = logger.With("node", name)
		p.node.ClusterName, p.node.NodeID, p.node.DataDir = "dev", name, filepath.Join(dir, name)
		p.node.Version, p.node.LogStore = cli.ReadBuild().Version, store.Kind(flags.logStore.Value)
		p.node.Join, p.node.BootstrapExpect = gossip, len(plans)
		p.node.RedisAdvertise, p.node.HTTPAdvertise = p.redis.Addr().String(), p.http.Addr().String()
		p.node.RaftTimeout = flags.electionTimeout
		p.limitResources(flags.maxStateMemory.Value, len(plans))
		node, err := start(p)
		if err != nil {
			closePlans(plans[i+1:])
			_ = cluster.stop() // the start error matters more
			return nil, err
		}
		cluster.nodes = append(cluster.nodes, node)
	}
	return cluster, nil
}
