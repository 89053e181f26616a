package serve

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"slices"

	"github.com/BurntSushi/toml"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/embedded"
	"github.com/coordd/coordd/internal/options"
	"github.com/coordd/coordd/internal/usersfile"
	"github.com/coordd/coordd/transport/resp"
)

// ConfigCommand describes coordd config.
var ConfigCommand = options.Command{
	Name:    "config",
	Summary: "check the settings of a node without starting it",
	Usage:   []string{"check --config FILE [flags of serve]"},
	Details: `Reads the settings as coordd serve does, from flags, environment and file,
and every file that they name: users, certificates and keys. It opens no port and
changes no file. It names the settings that would stop the node, each on a line,
and then exits with 78, or with 64 if a flag is invalid.`,
	Examples: []options.Example{
		{Line: "coordd config check --config /etc/coordd/coordd.toml", Says: "before a restart"},
	},
}

// RunConfig runs coordd config.
func RunConfig(_ context.Context, env *cli.Env, arguments []string) error {
	set := options.New(ConfigCommand)
	flags := declareServe(set)
	if err := refuseMisplacedBundle(set, env, arguments); err != nil {
		return err
	}
	set.KeepGoing = true
	operands, done, err := env.Parse(set, arguments)
	if done {
		return nil
	}
	if err == nil && (len(operands) != 1 || operands[0] != "check") {
		// A further operand may be the value of an unknown flag.
		return cmp.Or(errors.Join(set.Skipped...),
			options.Usagef("coordd config has one action: coordd config check --config FILE"))
	}
	if err == nil {
		err = flags.complete(set, env)
	}
	if err == nil {
		err = flags.bundle.explain(flags.Validate())
	}
	if err := errors.Join(append(set.Skipped, err)...); err != nil {
		return err
	}
	flags.warnOfUnreadableFiles()
	sources := usersfile.Sources{Users: flags.Users, Operators: flags.Operators, File: flags.UsersFile}
	users, err := sources.Read(resp.Catalog())
	if err != nil {
		return err
	}
	fmt.Fprintf(env.Stdout, "the settings are valid: cluster %s, data in %s, %d users\n",
		flags.ClusterName, flags.DataDir, len(users))
	return nil
}

// ParseConfig reads the text of a config file as coordd serve does, but ignores the environment. It
// also returns the value of each flag, which is empty for secrets.
func ParseConfig(text string) (embedded.Config, map[string]string, error) {
	var values map[string]any
	if _, err := toml.Decode(text, &values); err != nil {
		return embedded.Config{}, nil, err
	}
	set := options.New(Command)
	flags := declareServe(set)
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if err := set.ApplyValue(name, values[name]); err != nil {
			return embedded.Config{}, nil, err
		}
	}
	all := map[string]string{}
	set.VisitAll(func(f *flag.Flag) { all[f.Name] = f.Value.String() })
	return flags.Config, all, nil
}
