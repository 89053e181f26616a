package admin

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/coordd/coordd/cmd/coordd/internal/bundle"
	"github.com/coordd/coordd/cmd/coordd/internal/serve"
	"github.com/coordd/coordd/embedded"
	"github.com/coordd/coordd/internal/authority"
	"github.com/coordd/coordd/internal/fingerprint"
	"github.com/coordd/coordd/internal/options"
	"github.com/coordd/coordd/internal/usersfile"
	"github.com/coordd/coordd/transport/resp"
)

// expectation is what a directory of coordd init says that the nodes run.
type expectation struct {
	*folder
	shared settings // of settings.toml
	users  string   // their fingerprint
	nodes  []expectedNode
}

type expectedNode struct {
	host   string
	config embedded.Config
	flags  map[string]string
	// joinsAll is set if the node's join changes whenever a node is added or removed.
	joinsAll bool
}

// planUnchanged returns the changes that coordd init would need to make in a directory, without
// flags or with --formed.
func planUnchanged(dir string, formed bool) (*folder, error) {
	if found, err := (&folder{dir: dir}).loadRecord(); !found {
		return nil, cmp.Or(err, options.Usagef("%q is not a directory of coordd init", dir))
	}
	r := &initRequest{keepFormer: true, formed: formed}
	r.dir, r.given = dir, func(string) bool { return false }
	return r.plan(io.Discard)
}

func (f *folder) outOfDate(name string) error {
	return fmt.Errorf("%s is out of date; run coordd init --dir %s, and follow its steps",
		f.path(name), shellWord(f.dir))
}

// readExpectation reads a directory without changing it. It fails if the nodes' files there are
// behind their sources, because nodes that have those files would pass.
func readExpectation(dir string) (*expectation, error) {
	f, err := planUnchanged(dir, false)
	if err != nil {
		return nil, err
	}
	for _, c := range f.changes {
		if c.name != operatorFile && c.name != appFile { // these depend on the directory's path
			return nil, f.outOfDate(c.name)
		}
	}
	users, usersErr := usersfile.Sources{File: f.path(usersFile)}.Read(resp.Catalog())
	shared, settingsErr := f.readSettings()
	keys, keysErr := f.gossipKeys()
	if err := cmp.Or(usersErr, settingsErr, keysErr); err != nil {
		return nil, err
	}
	e := &expectation{folder: f, shared: shared, users: fingerprint.Users(users)}
	for i, node := range f.record.Nodes {
		name, text := nodeFile(node.Host, configFile), ""
		if f.record.Kubernetes {
			text = shared.config(f.record, node, nil, keys)
		} else if text, err = f.readText(name); err != nil {
			return nil, err
		}
		config, flags, err := serve.ParseConfig(text)
		if err != nil {
			return nil, options.Configf("%s: %v", f.path(name), err)
		}
		joinsAll := f.record.joinsAll(i) && shared.of(node.Host)["join"] == nil
		e.nodes = append(e.nodes, expectedNode{node.Host, config, flags, joinsAll})
	}
	return e, nil
}

// compare adds the differences from the directory to the members' problems. The error names the
// nodes of the directory that are not members.
func (e *expectation) compare(members []memberHealth) error {
	absent := e.record.hosts()
	for i := range members {
		m := &members[i]
		node := e.nodeAt(m.PeerAddress)
		if node == nil {
			m.problemf("%s has no node at this address; add it with coordd init, or remove the member",
				e.dir)
			continue
		}
		absent = slices.DeleteFunc(absent, func(host string) bool { return host == node.host })
		if len(m.settings) > 0 {
			e.compareNode(m, node)
		} else if m.State != memberDown {
			m.problemf("it cannot be compared with %s; that needs an operator who may change users",
				e.dir)
		}
	}
	if len(absent) > 0 {
		return fmt.Errorf("%s has nodes that are not members: %s; start and add them, or run coordd "+
			"init --remove", e.dir, strings.Join(absent, " "))
	}
	return nil
}

func (e *expectation) compareNode(m *memberHealth, node *expectedNode) {
	before := len(m.Problems)
	e.compareSecrets(m, node)
	e.compareSettings(m, node)
	// The bundle also covers what those leave out, such as the content of tls-client-ca.
	if got := m.settings[bundle.Setting]; got != "" && got != e.bundle && len(m.Problems) == before {
		m.problemf("its %s differs from %s; deploy that", bundle.Variable, e.path(bundleFile))
	}
}

// nodeAt returns the node with a peer address, or else one on that host, or nil.
func (e *expectation) nodeAt(address string) (found *expectedNode) {
	host, _, _ := net.SplitHostPort(address)
	for i, node := range e.nodes {
		if e.record.Kubernetes || e.record.Voters > 0 ||
			address == cmp.Or(node.config.AdvertisePeerAddr, node.config.PeerAddr) {
			return &e.nodes[i]
		}
		if authority.SameHost(host, node.host) {
			found = &e.nodes[i]
		}
	}
	return found
}

// mayBeOutdated explains a node that has no key or authority in common with the directory.
const mayBeOutdated = "this directory may be outdated, or the node has missed a whole rotation; " +
	"find out which before you install anything"

func (e *expectation) compareSecrets(m *memberHealth, node *expectedNode) {
	compare := func(flag, name, want string) {
		got, advice := m.settings[flag], "install its files and reload it"
		if e.record.Kubernetes {
			advice = "replace the Secret and restart the pods"
		} else if e.record.Voters > 0 {
			advice = e.deployAdvice()
		}
		if (flag == "gossip-key" || flag == "peer-tls-ca") && !slices.ContainsFunc(strings.Fields(got),
			func(one string) bool { return strings.Contains(want, one) }) {
			advice = mayBeOutdated
		}
		if got != want {
			m.problemf("its %s differs from %s; %s", flag, e.path(nodeFile(node.host, name)), advice)
		}
	}
	compare("users-file", usersFile, e.users)
	if names := m.settings["overridden-users"]; names != "" {
		m.warnf("%s has no effect on %s, which the log overrides; see coordd users",
			e.path(usersFile), names)
	}
	keyFile := configFile
	if e.record.Kubernetes {
		keyFile = gossipKeyFile
	}
	compare("gossip-key", keyFile, fingerprint.Keys(node.config.GossipKeys))

	// The chart asks cert-manager for a peer certificate without a host, which init never issues.
	peer := fingerprint.ParseCertificates(m.settings["peer-tls-cert"])
	managed := e.record.Kubernetes && len(peer) > 0 && len(peer[0].DNSNames) == 0
	for _, c := range []struct{ flag, name, issuer string }{
		{"peer-tls-ca", nodesAuthority + ".pem", ""},
		{"peer-tls-cert", "node.pem", nodesAuthority},
		{"tls-cert", "server.pem", clientsAuthority},
	} {
		switch {
		case e.shared.of(node.host)[c.flag] != nil:
			m.warnf("its %s is not compared, because %s names another file", c.flag, settingsFile)
		case !managed || c.issuer == "":
			compare(c.flag, c.name, fingerprint.Certificates(e.certificates(nodeFile(node.host, c.name))))
		case !e.trustsAfterNextStep(c.issuer, fingerprint.ParseCertificates(m.settings[c.flag])):
			m.problemf("its %s is not from the current authority of %s.pem; give that to cert-manager, "+
				"and renew the certificate", c.flag, e.path(c.issuer))
		}
	}
}

// trustsAfterNextStep reports whether a chain is from an authority that the next step of a
// rotation, if any, leaves in NAME.pem.
func (f *folder) trustsAfterNextStep(name string, chain []*x509.Certificate) bool {
	if f.record.Rotations[name] == stepUse {
		name += nextSuffix
	}
	return slices.ContainsFunc(chain, func(c *x509.Certificate) bool { return f.signedBy(name, c) })
}

var (
	// secretFlags are covered by compareSecrets. A certificate loads only with its own key.
	secretFlags = []string{
		"users-file", "user", "operator", "gossip-key",
		"tls-cert", "tls-key", "peer-tls-cert", "peer-tls-key", "peer-tls-ca",
	}
	// reloadedFlags need no restart.
	reloadedFlags = []string{
		"join", "bootstrap-expect", "tokens-from-clock", "grant-after", "tls-client-ca",
	}
	// chartFlags are set by the Helm chart, as are all addresses.
	chartFlags = []string{
		"data-dir", "bootstrap-expect", "join", "auto-replace", "zone", "shutdown-delay",
	}
)

func (e *expectation) compareSettings(m *memberHealth, node *expectedNode) {
	file, inChart := nodeFile(node.host, configFile), e.record.Kubernetes
	if inChart {
		file = valuesFile
	}
	for _, flag := range slices.Sorted(maps.Keys(node.flags)) {
		got, reported := m.settings[flag]
		want, named := node.flags[flag], e.shared[flag] != nil || flag == "cluster-name"
		fromChart := !named && (slices.Contains(chartFlags, flag) || strings.HasSuffix(flag, "-addr")) ||
			e.shared.hasVariable(flag)
		if !reported || got == want || slices.Contains(secretFlags, flag) || inChart && fromChart {
			continue
		}
		difference := fmt.Sprintf("its %s is %q, but %q by %s", flag, got, want, e.path(file))
		switch {
		case e.record.Voters > 0 && !named && isPlatformFlag(flag):
		case e.record.Voters > 0:
			m.problemf("%s; %s, without a flag or variable for that setting", difference, e.deployAdvice())
		case inChart && named:
			m.problemf("%s; apply that with helm upgrade", difference)
		case inChart:
			m.warnf("%s; apply that, unless the setting is from extraArgs or extraEnv", difference)
		case flag == "data-dir": // the container image overrides it
			m.warnf("%s", difference)
		case flag == "join" && node.joinsAll: // it matters only if the node loses its data
			m.warnf("%s; install its files and reload it", difference)
		case slices.Contains(reloadedFlags, flag):
			m.problemf("%s; install its files and reload it", difference)
		default:
			m.problemf("%s; install its files and restart it, without a flag or variable for that setting",
				difference)
		}
	}
}
