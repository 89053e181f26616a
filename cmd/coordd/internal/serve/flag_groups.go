package serve

import "github.com/coordd/coordd/internal/options"

// groupServeFlags arranges the flags by topic, for --help and docs/reference/settings.md. A flag
// that is not listed here appears among the general flags.
func groupServeFlags(set *options.Set) {
	set.Group("Node and cluster",
		"config FILE", "data-dir DIR", "cluster-name NAME", "bootstrap-expect", "join",
		"node-id ID", "zone NAME", "auto-replace", "token-floor TOKEN", "machine-version",
		"finalize-after")
	set.Group("Network",
		"redis-addr", "http-addr", "peer-addr", "gossip-addr", "advertise-redis-addr",
		"advertise-http-addr", "advertise-peer-addr", "advertise-gossip-addr", "shutdown-delay")
	set.Group("Users", "users-file FILE", "user", "operator", "insecure",
		"http-allowed-hosts", "sentinel-auth")
	set.Group("TLS and encryption",
		"tls-cert FILE", "tls-key FILE", "tls-client-ca FILE",
		"peer-tls-cert FILE", "peer-tls-key FILE", "peer-tls-ca FILE", "gossip-key")
	set.Group("Redis compatibility",
		"same-owner", "redlock-endpoints", "redis-replica-role", "allow-flush")
	set.Group("Memory limits", "max-state-memory", "max-state-bytes BYTES")
	set.Group("Raft and storage",
		"election-timeout", "log-store", "snapshot-entries", "trailing-entries")
	set.Group("Logging and output", "log-level", "log-format", "json")
	set.Group("Deprecated", "no-bulk-backoff")
}
