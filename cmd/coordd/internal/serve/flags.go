package serve

import (
	"log/slog"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/internal/options"
	"github.com/coordd/coordd/internal/usersfile"
	"github.com/coordd/coordd/raftnode"
	"github.com/coordd/coordd/raftnode/store"
)

// off is the value of an address flag that disables its port.
const off = "off"

// serveFlags are the settings of coordd serve, from flags, environment and config file.
type serveFlags struct {
	config   string
	warnings []string // about the config file and the environment

	clusterName, nodeID string
	dataDir             string
	bootstrapExpect     options.Number
	tokenFloor          uint64
	join                options.List
	zone                string
	autoReplace         bool

	redisAddr, advertiseRedisAddr   options.Text
	httpAddr, advertiseHTTPAddr     options.Text
	peerAddr, advertisePeerAddr     options.Text
	gossipAddr, advertiseGossipAddr options.Text

	redlockAddr   options.Text
	shutdownDelay options.Duration

	users, operators                options.List
	usersFile                       string
	tlsCert, tlsKey, tlsClientCA    string
	peerTLSCert, peerTLSKey, peerCA string
	gossipKeys                      gossipKeys
	insecure, sentinelAuth          bool
	allowedHosts                    options.List
	sameOwner                       options.List
	allowFlush, replicaRole         bool
	maxStateMemory                  options.Text
	maxStateBytes                   byteSize

	logStore                         options.Choice
	electionTimeout                  options.Duration
	snapshotEntries, trailingEntries options.Number
	machineVersion                   options.Number
	finalizeAfter                    options.Duration
	logs                             cli.LogFlags
	asJSON                           bool
}

// declareServe adds the flags of serve to a set.
func declareServe(set *options.Set) *serveFlags {
	f := &serveFlags{}
	set.Environment = true
	set.StringVar(&f.config, "config", "",
		"TOML file with settings named like these flags; flags and environment override it")
	set.NotInFile("config", "json")
	set.Variable("json", "")
	f.declareCluster(set)
	f.declareAddresses(set)
	f.declareSecurity(set)
	f.declareEngine(set)
	set.BoolVar(&f.asJSON, "json", false, "print the addresses and readiness to stdout as JSON lines")
	groupServeFlags(set)
	return f
}

func (f *serveFlags) declareCluster(set *options.Set) {
	f.bootstrapExpect = options.Number{AtMost: 9}
	f.join = options.List{Check: options.CheckAddress, Placeholder: "HOST:PORT,…"}
	set.StringVar(&f.clusterName, "cluster-name", raftnode.DefaultClusterName,
		"name of the cluster; nodes with another name are rejected")
	set.StringVar(&f.nodeID, "node-id", "",
		"ID of this node, for an empty data directory; random by default")
	set.StringVar(&f.dataDir, "data-dir", "",
		"directory for this node's data; required, and must not be shared")
	set.Var(&f.join, "join", "gossip addresses of other nodes to contact at startup; with "+
		"--gossip-addr off, their peer addresses")
	set.StringVar(&f.zone, "zone", "", "failure domain of this node, such as its availability "+
		"zone; coordd status warns when the quorum depends on one")
	set.BoolVar(&f.autoReplace, "auto-replace", false,
		"replace a member when an empty node starts at its peer address; set it on every node")
	set.Uint64Var(&f.tokenFloor, "token-floor", 0, "highest token that guards have stored from a "+
		"previous cluster; a new cluster starts a million above it; set it on every initial node")
	set.Var(&f.bootstrapExpect, "bootstrap-expect", "bootstrap a new cluster once exactly this many "+
		"empty nodes see each other; without it, wait to be added")
}

func (f *serveFlags) declareAddresses(set *options.Set) {
	listen := func(target *options.Text, name, address, what string, check func(string) error) {
		*target = options.Text{Value: address, Placeholder: "HOST:PORT", Check: check}
		set.Var(target, name, what)
	}
	listen(&f.redisAddr, "redis-addr", "127.0.0.1:7379",
		"address of the Redis port, for Redis clients, the Go client and the command line",
		options.CheckAddress)
	listen(&f.httpAddr, "http-addr", "127.0.0.1:7480",
		"address of the HTTP API, the console, health checks and metrics, or off", checkAddressOrOff)
	listen(&f.peerAddr, "peer-addr", "127.0.0.1:7580",
		"address of the peer port, which carries Raft traffic between nodes",
		options.CheckAddress)
	listen(&f.gossipAddr, "gossip-addr", "127.0.0.1:7680",
		"address for discovering nodes and detecting failures (TCP and UDP), or off", checkAddressOrOff)
	listen(&f.redlockAddr, "redlock-endpoints", off,
		"address of an extra Redis port for Redlock clients that list every node, or off",
		checkAddressOrOff)
	f.shutdownDelay = options.Duration{AtMost: time.Hour}
	set.Var(&f.shutdownDelay, "shutdown-delay", "how long a stopping node reports that it is not "+
		"ready before it closes its ports, so that load balancers stop sending it clients")
	listen(&f.advertiseRedisAddr, "advertise-redis-addr", "",
		"address to advertise instead of --redis-addr", options.CheckAddress)
	listen(&f.advertiseHTTPAddr, "advertise-http-addr", "",
		"address to advertise instead of --http-addr", options.CheckAddress)
	listen(&f.advertisePeerAddr, "advertise-peer-addr", "",
		"address to advertise instead of --peer-addr", options.CheckAddress)
	listen(&f.advertiseGossipAddr, "advertise-gossip-addr", "",
		"address to advertise instead of --gossip-addr", options.CheckAddress)
}

func (f *serveFlags) declareSecurity(set *options.Set) {
	f.users = options.List{
		Check: usersfile.CheckFlag, Whole: true, Hidden: true, Placeholder: "NAME:PASSWORD",
	}
	f.operators = options.List{
		Check: usersfile.CheckFlag, Whole: true, Hidden: true, Placeholder: "NAME:PASSWORD",
	}
	set.Var(&f.users, "user", "a user that may use locks; may be repeated. Prefer --users-file, "+
		"because other users of the machine can see arguments")
	set.Var(&f.operators, "operator",
		"a user that may also force-unlock, take backups and change the cluster; may be repeated")
	// COORDD_USER is taken: it holds the client's user name.
	set.Variable("user", "COORDD_SERVE_USER")
	set.Variable("operator", "COORDD_SERVE_OPERATOR")
	set.StringVar(&f.usersFile, "users-file", "",
		"file with users, their permissions and their quotas; a user is a line \"user "+
			"NAME:PASSWORD\", or the same with operator or reader")
	set.StringVar(&f.tlsCert, "tls-cert", "", "certificate of the Redis and HTTP ports (PEM)")
	set.StringVar(&f.tlsKey, "tls-key", "", "private key of --tls-cert")
	set.StringVar(&f.tlsClientCA, "tls-client-ca", "",
		"require client certificates signed by these CAs (PEM)")
	set.StringVar(&f.peerTLSCert, "peer-tls-cert", "",
		"certificate of this node for the peer port (PEM)")
	set.StringVar(&f.peerTLSKey, "peer-tls-key", "", "private key of --peer-tls-cert")
	set.StringVar(&f.peerCA, "peer-tls-ca", "",
		"CAs that sign the peer certificates (PEM); they must sign nothing else")
	set.Var(&f.gossipKeys, "gossip-key",
		"32 random bytes in base64 that encrypt gossip; further keys are also accepted, for key rotation")
	set.BoolVar(&f.insecure, "insecure", false,
		"listen beyond loopback without users or certificates, in a trusted network")
	declareAllowedHosts(set, &f.allowedHosts)
	set.BoolVar(&f.sentinelAuth, "sentinel-auth", false,
		"require a password from Sentinel clients too; otherwise any client can list the nodes")
}

func (f *serveFlags) declareEngine(set *options.Set) {
	f.logStore = options.Choice{
		Value: string(store.WAL), Of: []string{string(store.Bolt), string(store.WAL)},
	}
	f.electionTimeout = options.Duration{
		Value: raftnode.DefaultRaftTimeout, AtLeast: 50 * time.Millisecond, AtMost: time.Minute,
	}
	f.snapshotEntries = options.Number{AtMost: 1 << 30}
	f.trailingEntries = options.Number{AtMost: 1 << 30}
	set.Var(&f.logStore, "log-store",
		"storage engine of the Raft log; an existing data directory keeps its engine")
	set.Var(&f.electionTimeout, "election-timeout",
		"how long a follower waits for its leader before it starts an election; it must exceed the "+
			"slowest normal fsync")
	set.Var(&f.snapshotEntries, "snapshot-entries", "log entries between snapshots; 0 means 8192")
	set.Var(&f.trailingEntries, "trailing-entries", "log entries kept after a snapshot; 0 means 8192")
	set.Var(&f.maxStateBytes, "max-state-bytes", "snapshot size at which this node rejects requests "+
		"that add to the state, such as 100MiB; 0 means no limit")
	declareMaxStateMemory(set, &f.maxStateMemory)
	set.Bool("no-bulk-backoff", false, "deprecated; has no effect")
	f.machineVersion = options.Number{AtMost: int(fsm.NewestVersion)}
	set.Var(&f.machineVersion, "machine-version",
		"highest machine version that this node accepts; 0 means the newest it supports")
	f.finalizeAfter = options.Duration{
		Value: raftnode.DefaultFinalizeAfter, AtMost: 10 * 365 * 24 * time.Hour,
	}
	set.Var(&f.finalizeAfter, "finalize-after", "how long this node runs before an upgrade is "+
		"finalized without coordd upgrade finalize; until then it can be rolled back")
	f.sameOwner = options.List{Placeholder: "PREFIX,…"}
	set.Var(&f.sameOwner, "same-owner",
		"key prefixes for which a repeated SET NX with the same value returns OK, so that retries "+
			"succeed; * means all keys")
	set.BoolVar(&f.allowFlush, "allow-flush", false,
		"let operators delete all Redis keys with FLUSHDB and FLUSHALL; for test clusters")
	set.BoolVar(&f.replicaRole, "redis-replica-role", false,
		"report followers as replicas in INFO, ROLE and HELLO, for clients that look for one master")
	f.logs.Declare(set, "info")
}

func checkAddressOrOff(text string) error {
	if text == off {
		return nil
	}
	return options.CheckAddress(text)
}

func (f *serveFlags) userSources() usersfile.Sources {
	return usersfile.Sources{Users: f.users.Values, Operators: f.operators.Values, File: f.usersFile}
}

// warn logs the settings that are valid but probably not what the operator intended.
func (f *serveFlags) warn(logger *slog.Logger) {
	for _, warning := range f.warnings {
		logger.Warn(warning)
	}
	f.userSources().Warn(logger)
}
