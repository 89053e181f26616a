package serve

import (
	"context"
	"fmt"
	"net"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/embedded"
	"github.com/coordd/coordd/internal/freeport"
	"github.com/coordd/coordd/internal/options"
	"github.com/coordd/coordd/internal/ports"
	"github.com/coordd/coordd/raftnode"
)

// chooseDevPorts returns a configuration for each node, with addresses that are free.
func chooseDevPorts(flags *devFlags) (configs []embedded.Config, _ error) {
	layout, err := readDevLayout(flags.dataDir)
	if err != nil {
		return nil, err
	}
	if err := layout.check(flags.nodes.Value); err != nil {
		return nil, err
	}
	for i := range flags.nodes.Value {
		peer, err := layout.peerAddress(i, devAddress(flags, flags.peerPort, i))
		choose := func(flagName, address string, udp bool) string {
			if err == nil {
				address, err = devReserve(flagName, address, udp)
			}
			return address
		}
		config := flags.common
		config.RedisAddr = choose("--redis-port", devAddress(flags, flags.redisPort, i), false)
		config.HTTPAddr = choose("--http-port", devAddress(flags, flags.httpPort, i), false)
		config.PeerAddr = choose("--peer-port", peer, false)
		config.GossipAddr = choose("--gossip-port", devAddress(flags, flags.gossipPort, i), true)
		if err != nil {
			return nil, err
		}
		configs = append(configs, config)
	}
	return configs, checkDistinct(configs)
}

// checkDistinct rejects port ranges that overlap.
func checkDistinct(configs []embedded.Config) error {
	used := map[string]bool{}
	for _, c := range configs {
		for _, address := range []string{c.RedisAddr, c.HTTPAddr, c.PeerAddr, c.GossipAddr} {
			if used[address] {
				return fmt.Errorf("%s would be used twice; keep the port flags at least %d apart",
					address, len(configs))
			}
			used[address] = true
		}
	}
	return nil
}

// devAddress is the loopback address of the i-th node.
func devAddress(flags *devFlags, first options.Number, i int) string {
	number := 0
	if first.Value != 0 {
		number = first.Value + flags.offset.Value + i
	}
	return net.JoinHostPort("127.0.0.1", strconv.Itoa(number))
}

// devReserve checks an address that the node binds later. It chooses the port if that is 0, because
// every node of a new cluster lists the others.
func devReserve(flagName, address string, udp bool) (string, error) {
	if strings.HasSuffix(address, ":0") {
		return freeport.Address()
	}
	return address, ports.Probe(flagName, address, udp)
}

// startDev starts the nodes. If one fails, it stops the others.
func startDev(
	ctx context.Context, flags *devFlags, configs []embedded.Config, dir string, env *cli.Env,
) (*devCluster, error) {
	logger, err := flags.logs.Logger(env)
	if err != nil {
		return nil, err
	}
	if err := writeDevLayout(flags.dataDir, configs); err != nil {
		return nil, err
	}
	cluster := &devCluster{}
	var gossip []string
	for _, config := range configs {
		gossip = append(gossip, config.GossipAddr)
	}
	for i, config := range configs {
		name := fmt.Sprintf("n%d", i+1)
		config.ClusterName, config.NodeID, config.DataDir = "dev", name, filepath.Join(dir, name)
		config.Join, config.BootstrapExpect = gossip, len(configs)
		config.AllowFlush, config.ResourceShare = true, 1/float64(len(configs))
		config.Logger = logger.With("node", name)
		config.Configure = func(config *raftnode.Config) error {
			config.DedicatedProcess = true
			return installFailpoints(config)
		}
		node, err := embedded.StartNode(ctx, config)
		if err != nil {
			_ = cluster.stop() // the start error matters more
			return nil, startError(err)
		}
		cluster.nodes = append(cluster.nodes, node)
	}
	return cluster, nil
}
