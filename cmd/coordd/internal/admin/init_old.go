package admin

import (
	"cmp"
	"errors"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/BurntSushi/toml"

	"github.com/coordd/coordd/internal/authority"
)

// generatedUsers matches a users file as coordd init creates it.
var generatedUsers = regexp.MustCompile(
	`^((operator ops|user app|reader metrics):[A-Z2-7]{26}\n){3}$`)

// completeOldRecord adds what release 0.5 did not record, from the files that it wrote.
func (f *folder) completeOldRecord() error {
	c := f.record
	endpoints := c.Founders
	if c.Kubernetes {
		service := len(c.Also) - maxChartReplicas - 1
		if service < 0 {
			return errors.New("it is incomplete")
		}
		c.Namespace = strings.TrimSuffix(strings.TrimPrefix(c.Also[service], c.Founders[0]+"."), ".svc")
		c.Also, endpoints = c.Also[:service], c.chartHosts()[:1]
	}
	hosts := slices.Clone(c.Founders)
	entries, err := os.ReadDir(f.dir)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		if !entry.IsDir() || f.missing(path.Join(entry.Name(), configFile)) != "" {
			continue
		}
		if certificate := f.certificate(path.Join(entry.Name(), "node")); certificate != nil {
			host := certificate.Subject.CommonName
			if nodeFile(host, "") == entry.Name() && !slices.Contains(hosts, host) {
				hosts = append(hosts, host)
			}
		}
	}
	for _, host := range hosts {
		f.addOldNode(host)
	}
	c.Days = cmp.Or(f.daysOf(hosts[0]), defaultCertificateDays)
	users, _ := f.read(usersFile)
	generated := regexp.MustCompile(`^export COORDD_ENDPOINTS=` +
		regexp.QuoteMeta(shellWord(strings.Join(settings{}.addresses(endpoints, "redis"), ","))) +
		`\nexport COORDD_TLS_CA=.*\nexport COORDD_USER=(?:ops|app)\nexport COORDD_PASSWORD=(\w{26})\n$`)
	for _, name := range []string{operatorFile, appFile} {
		text, _ := f.read(name)
		if match := generated.FindStringSubmatch(text); match != nil &&
			(strings.Contains(users, match[1]) || f.predatesUsers(name)) {
			c.Written[name] = digest(text)
		}
	}
	f.notef("From now on, %s is the only source of the nodes' files. If you have changed users, the "+
		"gossip key or settings anywhere else, make the same changes in its files %s, %s and %s, and "+
		"run \"coordd init\" again before you install anything. Its nodes are %s; --remove any that "+
		"has left the cluster.", f.dir, usersFile, gossipKeyFile, settingsFile, strings.Join(hosts, " "))
	return nil
}

// addOldNode records a node, and the content that its files had before any edit.
func (f *folder) addOldNode(host string) {
	c := f.record
	node := nodeRecord{host, defaultInstallDir, defaultDataDir, slices.Contains(c.Founders, host), 0}
	if len(c.Nodes) > 0 {
		node.InstallDir, node.DataDir = c.Nodes[0].InstallDir, c.Nodes[0].DataDir
	}
	var config struct {
		DataDir   string `toml:"data-dir"`
		UsersFile string `toml:"users-file"`
	}
	if text, err := f.readText(nodeFile(host, configFile)); err == nil {
		if _, err := toml.Decode(text, &config); err == nil && config.DataDir != "" {
			node.InstallDir, node.DataDir = path.Dir(config.UsersFile), config.DataDir
		}
		keys, _ := f.gossipKeys() // an error is reported later
		c.Written[nodeFile(host, configFile)] = digest(settings{}.config(c, node, c.Founders, keys))
	}
	c.Nodes = append(c.Nodes, node)

	// An unedited copy is equal to its source, unless the source was edited since.
	for _, source := range []string{
		usersFile, gossipKeyFile, nodesAuthority + ".pem", clientsAuthority + ".pem",
	} {
		name := nodeFile(host, source)
		original, _ := f.read(source)
		if text, found := f.read(name); found &&
			(text == original || generatedUsers.MatchString(text) && f.predatesUsers(name)) {
			c.Written[name] = digest(text)
		}
	}
	if server := f.certificate(nodeFile(host, "server")); server != nil &&
		f.signedBy(clientsAuthority, server) {
		recorded := authority.Request{Hosts: slices.Concat([]string{host}, c.Also, c.chartHosts())}
		c.Also = append(c.Also, recorded.Lacks(authority.RequestOf(server))...)
	}
}

// predatesUsers reports whether a file was last changed before the users file.
func (f *folder) predatesUsers(name string) bool {
	file, err := os.Stat(f.path(name))
	users, usersErr := os.Stat(f.path(usersFile))
	return err == nil && usersErr == nil && file.ModTime().Before(users.ModTime())
}
