package serve

import (
	"log/slog"
	"os"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/embedded"
	"github.com/coordd/coordd/internal/options"
	"github.com/coordd/coordd/raftnode"
)

// serveFlags are the settings of coordd serve, from flags, environment and config file.
type serveFlags struct {
	embedded.Config
	logs   cli.LogFlags
	asJSON bool
	bundle loadedBundle
}

// declareServe adds the flags of serve to a set.
func declareServe(set *options.Set) *serveFlags {
	f := &serveFlags{}
	f.AddFlags(set.FlagSet)
	f.AddVotersFlags(set.FlagSet)
	f.AddNamedFlags(set.FlagSet, "redis-version", "grant-after")
	f.logs.Declare(set, "info")
	set.StringVar(&f.WatchFile, "config", "",
		"TOML file with settings named like these flags; flags and environment override it")
	set.BoolVar(&f.asJSON, "json", false, "print the addresses and readiness to stdout as JSON lines")
	set.Environment = true
	set.NotInFile("config", "json")
	set.Variable("json", "")
	// COORDD_USER is taken: it holds the client's user name.
	set.Variable("user", "COORDD_SERVE_USER")
	set.Variable("operator", "COORDD_SERVE_OPERATOR")
	groupServeFlags(set)
	return f
}

// complete applies the bundle or the config file, and creates the logger unless there is one.
func (f *serveFlags) complete(set *options.Set, env *cli.Env) (err error) {
	if err := f.applyBundle(set, env.Getenv); err != nil {
		return err
	}
	if f.WatchFile != "" {
		if err := set.ApplyFile(f.WatchFile); err != nil {
			return err
		}
	}
	if f.Logger == nil {
		if f.Logger, err = f.logs.Logger(env); err != nil {
			return err
		}
	}
	for _, warning := range append(set.MisspeltVariables(os.Environ()), set.Warnings...) {
		f.Logger.Warn(warning)
	}
	if f.ClusterName == "" {
		f.ClusterName = raftnode.DefaultClusterName
		f.Logger.Warn("cluster-name is empty, so the default is used", "cluster", f.ClusterName)
	}
	return nil
}

// reread reads the settings again, for a reload.
func reread(env *cli.Env, arguments []string, logger *slog.Logger) (embedded.Config, error) {
	set := options.New(Command)
	flags := declareServe(set)
	flags.Logger = logger
	_, err := set.Parse(arguments, env.Getenv)
	if err == nil {
		err = flags.complete(set, env)
	}
	return flags.Config, err
}

// groupServeFlags arranges the flags by topic, for --help and docs/reference/settings.md. A flag
// that is not listed here appears among the general flags.
func groupServeFlags(set *options.Set) {
	set.Group("Node and cluster",
		"config FILE", "data-dir DIR", "cluster-name NAME", "bootstrap-expect", "join",
		"node-id ID", "zone NAME", "voters", "handover-timeout", "auto-replace",
		"token-floor TOKEN", "tokens-from-clock", "grant-after", "machine-version", "finalize-after")
	set.Group("Network",
		"redis-addr", "http-addr", "peer-addr", "gossip-addr", "advertise-redis-addr",
		"advertise-http-addr", "advertise-peer-addr", "advertise-gossip-addr", "shutdown-delay")
	set.Group("Users", "users-file FILE", "user", "operator", "insecure",
		"http-allowed-hosts", "sentinel-auth")
	set.Group("TLS and encryption",
		"tls-cert FILE", "tls-key FILE", "tls-client-ca FILE",
		"peer-tls-cert FILE", "peer-tls-key FILE", "peer-tls-ca FILE", "gossip-key")
	set.Group("Redis compatibility",
		"same-owner", "redlock-endpoints", "redis-version", "redis-replica-role", "allow-flush")
	set.Group("Memory limits", "max-state-memory", "max-state-bytes BYTES")
	set.Group("Raft and storage",
		"election-timeout", "log-store", "snapshot-entries", "trailing-entries")
	set.Group("Logging and output", "log-level", "log-format", "json")
}
