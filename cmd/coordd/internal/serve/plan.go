package serve

import (
	"cmp"
	"net"
	"slices"
	"strings"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/internal/options"
	"github.com/coordd/coordd/raftnode"
	"github.com/coordd/coordd/raftnode/store"
	"github.com/coordd/coordd/transport/peer"
)

// check rejects invalid combinations of settings before anything is opened. Every error is an
// *options.ConfigError.
func (f *serveFlags) check() error {
	switch {
	case f.dataDir == "":
		return options.Configf("--data-dir is missing: name a directory for this node, such as " +
			"/var/lib/coordd")
	case f.bootstrapExpect.Value > 1 && len(f.join.Values) == 0:
		return options.Configf("--bootstrap-expect %d needs --join with the addresses of other nodes",
			f.bootstrapExpect.Value)
	case (f.tlsCert == "") != (f.tlsKey == ""):
		return options.Configf("--tls-cert and --tls-key must be set together")
	case f.tlsClientCA != "" && f.tlsCert == "":
		return options.Configf("--tls-client-ca needs TLS: give --tls-cert and --tls-key too")
	case f.peerTLSSet() != 0 && f.peerTLSSet() != 3:
		return options.Configf("--peer-tls-cert, --peer-tls-key and --peer-tls-ca must be set together")
	case f.gossipAddr.Value == off && len(f.gossipKeys) > 0:
		return options.Configf("--gossip-key has no effect with --gossip-addr off")
	}
	for _, port := range f.ports(access{}) {
		if err := port.checkAdvertised(); err != nil {
			return err
		}
	}
	return nil
}

// peerTLSSet returns how many of the three peer TLS files are set.
func (f *serveFlags) peerTLSSet() (count int) {
	for _, file := range []string{f.peerTLSCert, f.peerTLSKey, f.peerCA} {
		if file != "" {
			count++
		}
	}
	return count
}

// port is a port of the node, with its listening and advertised addresses.
type port struct {
	name, listen, advertise string
	udp                     bool
	// remedy names the settings that make it safe to listen beyond loopback, and protected is whether
	// they are set.
	remedy    string
	protected bool
}

// ports lists the ports. It takes the loaded users, because an empty users file protects nothing.
func (f *serveFlags) ports(auth access) []port {
	clientRemedy := "--operator NAME:PASSWORD, --users-file FILE or --tls-client-ca FILE"
	if f.usersFile != "" {
		clientRemedy = "operator NAME:PASSWORD in " + f.usersFile +
			", which names no user, or --tls-client-ca FILE"
	}
	authenticated := auth.requiresAuth()
	return []port{
		{"redis", f.redisAddr.Value, f.advertiseRedisAddr.Value, false, clientRemedy, authenticated},
		{
			"redlock", f.redlockAddr.Value, cmp.Or(f.advertiseRedisAddr.Value, f.redisAddr.Value),
			false, clientRemedy, authenticated,
		},
		{"http", f.httpAddr.Value, f.advertiseHTTPAddr.Value, false, clientRemedy, authenticated},
		{
			"peer", f.peerAddr.Value, f.advertisePeerAddr.Value, false,
			"--peer-tls-cert, --peer-tls-key and --peer-tls-ca", f.peerTLSSet() == 3,
		},
		{
			"gossip", f.gossipAddr.Value, f.advertiseGossipAddr.Value, true,
			"--gossip-key BASE64", len(f.gossipKeys) > 0,
		},
	}
}

// flag returns the flag that sets the port's address.
func (p port) flag() string {
	if p.name == "redlock" {
		return "--redlock-endpoints"
	}
	return "--" + p.name + "-addr"
}

// checkAdvertised rejects a wildcard address without an advertised address. A guess could pick a
// network that peers cannot reach, and they would keep that address.
func (p port) checkAdvertised() error {
	if p.listen == off || p.advertise != "" {
		return nil
	}
	host, number, err := net.SplitHostPort(p.listen)
	if err != nil {
		return options.Configf("%s %s: %v", p.flag(), p.listen, err)
	}
	if address := net.ParseIP(host); host == "" || address != nil && address.IsUnspecified() {
		return options.Configf("%s %s listens on every address of this machine; choose the one to "+
			"advertise with --advertise-%s-addr HOST:%s",
			p.flag(), p.listen, p.name, number)
	}
	return nil
}

// checkExposure rejects ports that other machines could use without authentication.
func (f *serveFlags) checkExposure(auth access) error {
	if f.insecure {
		return nil
	}
	for _, port := range f.ports(auth) {
		if port.listen != off && !port.protected && !isLoopback(port.listen) {
			return options.Configf("%s %s can be reached from other machines without authentication: set "+
				"%s, or use --insecure if the network is trusted",
				port.flag(), port.listen, port.remedy)
		}
	}
	return nil
}

// isLoopback reports whether only this machine can reach an address. Any host name but localhost
// counts as external, whatever it currently resolves to.
func isLoopback(address string) bool {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return false
	}
	ip := net.ParseIP(host)
	return strings.EqualFold(host, "localhost") || ip != nil && ip.IsLoopback()
}

// nodeConfig returns the node's configuration. redis and http are the bound addresses, which are
// advertised unless a flag overrides them.
func (f *serveFlags) nodeConfig(redis, http string) (raftnode.Config, error) {
	config := raftnode.DefaultConfig()
	config.ClusterName, config.NodeID, config.DataDir = f.clusterName, f.nodeID, f.dataDir
	config.Version = cli.ReadBuild().Version
	config.Join, config.BootstrapExpect = f.join.Values, f.bootstrapExpect.Value
	config.TokenFloor, config.Zone, config.AutoReplace = f.tokenFloor, f.zone, f.autoReplace
	config.PeerAddress, config.PeerAdvertise = f.peerAddr.Value, f.advertisePeerAddr.Value
	if f.gossipAddr.Value != off {
		config.GossipAddress, config.GossipAdvertise = f.gossipAddr.Value, f.advertiseGossipAddr.Value
	}
	config.RedisAdvertise = cmp.Or(f.advertiseRedisAddr.Value, redis)
	config.HTTPAdvertise = cmp.Or(f.advertiseHTTPAddr.Value, http)
	config.LogStore, config.RaftTimeout = store.Kind(f.logStore.Value), f.electionTimeout.Value
	config.MachineVersion = uint32(f.machineVersion.Value)
	config.FinalizeAfter = cmp.Or(f.finalizeAfter.Value, -1) // 0 would be the default there
	config.SnapshotThreshold = uint64(f.snapshotEntries.Value)
	config.TrailingLogs = uint64(f.trailingEntries.Value)
	config.SnapshotInterval = 0 // derived from the threshold
	if f.peerTLSSet() == 3 {
		config.TLS = &peer.TLS{CertFile: f.peerTLSCert, KeyFile: f.peerTLSKey, CAFile: f.peerCA}
	}
	if len(f.gossipKeys) > 0 {
		config.GossipKey, config.GossipKeysAccepted = f.gossipKeys[0], f.gossipKeys[1:]
	}
	if err := config.Validate(); err != nil {
		return config, options.Configf("%v", err)
	}
	return config, nil
}

// sameOwners converts --same-owner to the prefixes of resp.Config.
func (f *serveFlags) sameOwners() []string {
	prefixes := slices.Clone(f.sameOwner.Values)
	if slices.Contains(prefixes, "*") {
		prefixes = append(prefixes, "") // matches every name
	}
	return prefixes
}
