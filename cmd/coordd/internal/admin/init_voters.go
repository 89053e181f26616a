package admin

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/coordd/coordd/cmd/coordd/internal/bundle"
	"github.com/coordd/coordd/cmd/coordd/internal/serve"
	"github.com/coordd/coordd/internal/options"
)

// A directory of --voters has one node, which stands for all instances. Its host is their shared
// name.

const (
	bundleFile = "bundle"
	// maxBundledSourceBytes limits a bundle without its certificates and keys. The rest of
	// bundle.MaxBytes is kept for those, so that a rotation never fails for lack of room.
	maxBundledSourceBytes = bundle.MaxBytes - 8<<10
)

// fileSettings are the settings that name a file.
var fileSettings = []string{
	"users-file", "tls-cert", "tls-key", "tls-client-ca",
	"peer-tls-cert", "peer-tls-key", "peer-tls-ca",
}

// checkVoters rejects arguments that do not suit a directory of --voters, or need one.
func (r *initRequest) checkVoters(c *clusterRecord) error {
	switch {
	case c.Voters == 0 && r.given("voters"):
		return options.Usagef("%s was not written with --voters; choose another --dir, or set voters "+
			"in its %s", r.dir, settingsFile)
	case c.Voters == 0 && r.allowFounding:
		return options.Usagef("--allow-founding needs a directory of coordd init --voters")
	case c.Voters == 0:
		return nil
	case len(r.hosts) > 1 || (len(r.hosts) == 1 && indexOfHost(c.hosts(), r.hosts[0]) < 0):
		return options.Usagef("all nodes of %s share the name %s, and a new one needs no files of its "+
			"own; add a name for clients with --also", r.dir, c.Founders[0])
	case strings.EqualFold(c.Founders[0], bundleFile):
		return options.Usagef("a host cannot be called %s, which is the name of a file", bundleFile)
	}
	return nil
}

// allowFounding undoes --formed.
func (f *folder) allowFounding() error {
	settings, err := f.readSettings()
	if err != nil {
		return err
	}
	node := &f.record.Nodes[0]
	if settings.of(node.Host)["bootstrap-expect"] != nil {
		return options.Configf("%s sets bootstrap-expect, so nothing was written; delete that line, "+
			"and run this command again", f.path(settingsFile))
	}
	own := settings.of(node.Host)
	if clock := own["tokens-from-clock"]; clock == false || clock == nil && own["token-floor"] != nil {
		f.warnf("%s keeps the tokens from starting at the clock, so the new cluster can repeat "+
			"fencing tokens; set tokens-from-clock = true, or a current token-floor",
			f.path(settingsFile))
	}
	node.Founder, f.founds = true, true
	f.notef("These files create a new, empty cluster. Stop every node of the old one first, and\n" +
		"wait for the longest TTL of your locks, because their holders may still be working.")
	return nil
}

// composeBundle returns the bundle of the files in the node's directory.
func (f *folder) composeBundle() (bundle.Bundle, error) {
	node := f.record.Nodes[0]
	config := nodeFile(node.Host, configFile)
	text, err := f.readText(config)
	if err != nil {
		return bundle.Bundle{}, err
	}
	_, values, err := serve.ParseConfig(text)
	if err != nil {
		return bundle.Bundle{}, options.Configf("%s: %v", f.path(config), err)
	}
	b := bundle.Bundle{Settings: text, Files: map[string]string{}}
	for _, setting := range fileSettings {
		dir, name := path.Split(values[setting])
		if name == "" {
			continue
		}
		if path.Clean(dir) != path.Clean(node.InstallDir) {
			f.warnf("%s lacks the file of %s; to include it, put it into %s, and name it as a file of %s",
				f.path(bundleFile), setting, f.path(nodeFile(node.Host, "")), node.InstallDir)
			continue
		}
		b.Files[setting], err = f.readText(nodeFile(node.Host, name))
		if errors.Is(err, fs.ErrNotExist) {
			return b, options.Configf("%s names a file of %s, so put that file into %s", setting,
				node.InstallDir, f.path(nodeFile(node.Host, "")))
		} else if err != nil {
			return b, err
		}
	}
	return b, nil
}

// generateBundle brings the value of the nodes' variable up to date.
func (f *folder) generateBundle(s settings) error {
	b, err := f.composeBundle()
	if err != nil {
		return err
	}
	c, encoded := f.record, b.Encode()
	sources := bundle.Bundle{Settings: s.config(c, c.Nodes[0], nil, nil), Files: maps.Clone(b.Files)}
	maps.DeleteFunc(sources.Files, func(setting, _ string) bool {
		return setting != "users-file" && s.of(c.Founders[0])[setting] == nil
	})
	excess := max(len(sources.Encode())-maxBundledSourceBytes, len(encoded)-bundle.MaxBytes)
	if excess > 0 {
		return options.Configf("%s would be %d bytes too large for a secret of AWS, so nothing was "+
			"written; shorten %s, and create further users with coordd users", f.path(bundleFile), excess,
			f.path(usersFile))
	}
	f.bundle = b.Fingerprint()
	existing, _ := f.read(bundleFile)
	if previous, err := bundle.Decode(existing); err != nil || previous.Fingerprint() != f.bundle {
		f.put(bundleFile, encoded)
	}
	return nil
}

// instanceSteps says how the instances get their files.
func (f *folder) instanceSteps(s *steps) {
	c, node := f.record, f.record.Nodes[0]
	s.sayf("Every instance runs \"coordd serve\" with the content of %s in the variable\n"+
		"%s. A machine with the package can have the files of %s in\n%s instead.",
		f.path(bundleFile), bundle.Variable, f.path(nodeFile(node.Host, "")), node.InstallDir)
	if f.isNew || f.founds {
		s.sayf("Start exactly %d instances. %s must resolve to all of them, or to a load\n"+
			"balancer that also forwards their gossip port. The cluster grants locks after a minute.",
			c.Voters, node.Host)
		return
	}
	s.sayf("Deploy that: start new instances, and then stop the old ones with SIGTERM.")
}

// platformFlags are settings that differ between instances, or that their platform sets.
var platformFlags = []string{"data-dir", "zone", "shutdown-delay", "handover-timeout"}

func isPlatformFlag(flag string) bool {
	return slices.Contains(platformFlags, flag) || strings.HasPrefix(flag, "advertise-")
}

// deployAdvice is the remedy for an instance that differs from its directory.
func (f *folder) deployAdvice() string {
	return fmt.Sprintf("deploy %s, or the files of %s", f.path(bundleFile),
		f.path(nodeFile(f.record.Founders[0], "")))
}
