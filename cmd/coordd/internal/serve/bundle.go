package serve

import (
	"errors"
	"maps"
	"regexp"
	"slices"

	"github.com/BurntSushi/toml"

	"github.com/coordd/coordd/cmd/coordd/internal/bundle"
	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/internal/options"
)

// loadedBundle describes the bundle from which a node has its settings. The zero value means none.
type loadedBundle struct {
	// reported has the bundle's fingerprint, and the paths that its settings give for its files.
	reported map[string]string
	// settingAt has the name of a setting for each path of a file in memory.
	settingAt map[string]string
}

// refuseMisplacedBundle fails if an argument or the variable of a flag has received a bundle. It
// must precede parsing, because errors and logs quote the values of most settings.
func refuseMisplacedBundle(set *options.Set, env *cli.Env, arguments []string) error {
	if env.Declared != nil {
		return nil
	}
	if slices.ContainsFunc(arguments, bundle.IsIn) {
		return options.Usagef("an argument is a bundle, which belongs in the variable %s",
			bundle.Variable)
	}
	for _, topic := range set.Topics() {
		for _, f := range topic.Flags {
			if f.Variable != "" && bundle.IsIn(env.Getenv(f.Variable)) {
				return options.Configf("%s holds a bundle, which belongs in %s", f.Variable, bundle.Variable)
			}
		}
	}
	return nil
}

// readBundle returns the bundle in the environment and its settings, which are nil without one.
func readBundle(
	getenv func(string) string, configFile string,
) (b bundle.Bundle, values map[string]any, err error) {
	text := getenv(bundle.Variable)
	if text == "" {
		return b, nil, nil
	}
	if configFile != "" {
		return b, nil, options.Configf("%s replaces the config file; unset it, or remove --config and "+
			"COORDD_CONFIG", bundle.Variable)
	}
	if b, err = bundle.Decode(text); err != nil {
		return b, nil, options.Configf("%s: %v", bundle.Variable, err)
	}
	values = map[string]any{}
	if _, err := toml.Decode(b.Settings, &values); err != nil { // the error may quote a key
		return b, nil, options.Configf("%s: its settings are not valid TOML", bundle.Variable)
	}
	return b, values, nil
}

// applyBundle fills the flags that neither the command line nor another variable has set.
func (f *serveFlags) applyBundle(set *options.Set, getenv func(string) string) error {
	b, values, err := readBundle(getenv, f.WatchFile)
	if values == nil {
		return err
	}
	f.bundle = loadedBundle{
		reported:  map[string]string{bundle.Setting: b.Fingerprint()},
		settingAt: map[string]string{},
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		value := values[name]
		if content, isFile := b.Files[name]; isFile && !set.Given(name) {
			path, err := bundle.MemoryFile(content)
			if err != nil {
				return options.Configf("%s: %v", bundle.Variable, err)
			}
			f.bundle.reported[name], _ = value.(string)
			f.bundle.settingAt[path], value = name, path
		}
		if err := set.ApplyValue(name, value); err != nil {
			if err := set.Refuse(options.Configf("%s: %v", bundle.Variable, err)); err != nil {
				return err
			}
		}
	}
	return nil
}

var memoryPath = regexp.MustCompile(`/proc/self/fd/\d+`)

// explain replaces the paths of files in memory in an error, because they mean nothing to a user.
func (b loadedBundle) explain(err error) error {
	if _, invalid := errors.AsType[*options.ConfigError](err); !invalid || b.settingAt == nil {
		return err
	}
	message := memoryPath.ReplaceAllStringFunc(err.Error(), func(path string) string {
		if name := b.settingAt[path]; name != "" {
			return "(" + name + " of " + bundle.Variable + ")"
		}
		return path
	})
	return options.Configf("%s", message)
}
