package serve

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/internal/options"
	"github.com/coordd/coordd/transport/peer"
)

// ConfigCommand describes coordd config.
var ConfigCommand = options.Command{
	Name:    "config",
	Summary: "check the settings of a node without starting it",
	Usage:   []string{"check --config FILE [flags of serve]"},
	Details: `Reads the settings as coordd serve does, from flags, environment and file,
and every file that they name: users, certificates and keys. It opens no port and
changes no file. The exit code is 78 if a setting is invalid.`,
	Examples: []options.Example{
		{Line: "coordd config check --config /etc/coordd/coordd.toml", Says: "before a restart"},
	},
}

// RunConfig runs coordd config.
func RunConfig(_ context.Context, env *cli.Env, arguments []string) error {
	set := options.New(ConfigCommand)
	flags := declareServe(set)
	operands, done, err := env.Parse(set, arguments)
	if done || err != nil {
		return err
	}
	if len(operands) != 1 || operands[0] != "check" {
		return options.Usagef("coordd config has one action: coordd config check --config FILE")
	}
	if err := flags.complete(set); err != nil {
		return err
	}
	auth, err := flags.access()
	if err != nil {
		return err
	}
	if err := flags.checkExposure(auth); err != nil {
		return err
	}
	config, err := flags.nodeConfig(flags.redisAddr.Value, flags.httpAddr.Value)
	if err != nil {
		return err
	}
	if config.TLS != nil {
		if err := peer.CheckTLS(*config.TLS, config.ClusterName); err != nil {
			advice := ""
			if strings.Contains(err.Error(), peer.RoleURI(config.ClusterName)) {
				advice = "; create it with coordd cert --cluster-name " + config.ClusterName
			}
			return options.Configf("%v%s", err, advice)
		}
	}
	logger, err := flags.logs.Logger(env.Stderr)
	if err != nil {
		return err
	}
	flags.warn(logger)
	if config.BootstrapExpect == 0 && len(config.Join) == 0 && isUnused(config.DataDir) {
		logger.Warn("this node would never become ready, because its data directory is empty and it " +
			"has neither bootstrap-expect, to found a cluster, nor join, to find one")
	}
	newExpiryWarner(logger).check(flags.certificates())
	fmt.Fprintf(env.Stdout, "the settings are valid: cluster %s, data in %s, %d users\n",
		config.ClusterName, config.DataDir, len(auth.users))
	return nil
}

// isUnused reports whether a data directory is missing or empty.
func isUnused(dir string) bool {
	entries, err := os.ReadDir(dir)
	return len(entries) == 0 && (err == nil || errors.Is(err, fs.ErrNotExist))
}
