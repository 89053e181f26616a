//go:build integration && linux

package year

import (
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// balancerName is the name that every certificate for clients must keep.
const balancerName = "locks.example.com"

type login struct{ name, password string }

// secrets are those that the folder of coordd init does not have.
type secrets struct {
	logUser login // a user in the Raft log

	revokedLogins       []login
	revokedGossipKeys   [][]byte
	revokedCertificates []tls.Certificate // of nodes
}

// distribute follows the last output of coordd init. At first it forgets one node, which the check
// must name if that node lacks a file.
func (c *cluster) distribute() {
	forgotten := pick(c.random, c.working())
	for _, h := range without(c.reachable(), forgotten) {
		c.followSteps(h)
	}
	for _, name := range []string{"users", "coordd.toml", "nodes-ca.pem", "node.pem", "server.pem"} {
		if !c.allCurrent() || readFile(c.t, c.file(forgotten.name, name)) ==
			readFile(c.t, forgotten.path(configDir+"/"+name)) {
			continue
		}
		c.t.Logf("  %s lacks %s", forgotten, name)
		c.eventually("status --dir names the forgotten node", func() error {
			done := c.try("status", "--dir", "cluster")
			if done.code == 0 {
				c.t.Fatalf("want a failure, but %v", done)
			}
			if !strings.Contains(done.output, filepath.Join("cluster", forgotten.name, name)) {
				return errors.New(done.String())
			}
			return nil
		})
		break
	}
	c.followSteps(forgotten)
}

// followSteps installs the files that coordd init has said to copy to a host, and reloads its node.
func (c *cluster) followSteps(h *host) {
	command := regexp.MustCompile(`scp (\S+) ` + h.name + ":").FindStringSubmatch(c.steps)
	if command == nil {
		c.t.Fatalf("nothing is copied to %s in:\n%s", h, c.steps)
	}
	files, err := filepath.Glob(filepath.Join(c.dir, command[1]))
	must(c.t, err)
	c.installFiles(h, files...)
	c.reload(h)
}

// allCurrent reports whether status --dir can compare all members, which release 0.6 prevents.
func (c *cluster) allCurrent() bool {
	return !slices.ContainsFunc(c.members, func(h *host) bool { return h.image != c.current })
}

// renew renews the certificates with one of the two commands that do so.
func (c *cluster) renew() {
	certificates := func() (all []string) {
		for _, h := range c.members {
			all = append(all, readFile(c.t, c.file(h.name, "node.pem")),
				readFile(c.t, c.file(h.name, "server.pem")))
		}
		return all
	}
	before := certificates()
	if c.random.IntN(2) == 0 {
		c.init("--renew")
	} else {
		arguments := []string{"cert", "--dir", "cluster"}
		for _, h := range c.members {
			arguments = append(arguments, h.name)
		}
		c.steps = c.require(c.program(c.current, nil, arguments...))
	}
	for i, certificate := range certificates() {
		if certificate == before[i] {
			c.t.Fatalf("a certificate of %s was not renewed", c.members[i/2])
		}
	}
	c.distribute()
	c.requireSecrets(c.working())
}

// installWrongCertificate gives a node the certificate of another cluster, with which it could not
// restart. The node must keep its certificate, and both checks must report the mistake.
func (c *cluster) installWrongCertificate() {
	c.requireInitRefusal("--cluster-name", "staging", c.members[0].name)
	c.changeImage(c.current)
	h, other := pick(c.random, c.working()), c.t.TempDir()
	c.init("--dir", other, "--cluster-name", "staging", h.name)
	c.installFiles(h, filepath.Join(other, h.name, "node.pem"),
		filepath.Join(other, h.name, "node.key"))
	c.requireRefusal(c.memberList, func() result {
		return c.inContainer(h, nil, "config", "check", "--config", configFile)
	})
	c.reload(h)
	c.requireStatus(exitUnhealthy)
	c.requireSecrets(c.working())
	c.install(h)
	c.reload(h)
}

func (c *cluster) requireInitRefusal(arguments ...string) {
	c.t.Helper()
	c.requireRefusal(func() string { return c.checksums(c.file()) }, func() result {
		return c.program(c.current, nil, append([]string{"init"}, arguments...)...)
	})
}

// rotatePassword rotates the password of the application or the operator in the users file, and
// that of the user in the log.
func (c *cluster) rotatePassword() {
	old := c.login(pick(c.random, []string{"app.env", "operator.env"}))
	role := map[string]string{"app": "user", "ops": "operator"}[old.name]
	line := func(password string) string { return role + " " + old.name + ":" + password + "\n" }
	apply := func(users string) {
		must(c.t, os.WriteFile(c.file("users"), []byte(users), 0o600))
		c.init()
		c.distribute()
	}
	next := login{old.name, rand.Text()}
	apply(readFile(c.t, c.file("users")) + line(next.password))
	for _, h := range c.working() {
		c.eventually(h.name+" accepts both passwords", func() error {
			return c.checkAccepted(h, old, next)
		})
	}
	c.startApplication()
	apply(strings.Replace(readFile(c.t, c.file("users")), line(old.password), "", 1))
	c.revokedLogins = append(c.revokedLogins, old)
	c.setLogPassword()
	c.requireSecrets(c.working())
}

// setLogPassword creates the user in the log, or replaces its password.
func (c *cluster) setLogPassword() {
	if c.logUser.name != "" {
		c.revokedLogins = append(c.revokedLogins, c.logUser)
	}
	c.logUser = login{"billing", rand.Text()}
	file := filepath.Join(c.dir, "billing.password")
	must(c.t, os.WriteFile(file, []byte(c.logUser.password), 0o600))
	c.operate("users", "set", c.logUser.name, "--new-password-file", file)
}

// rotate takes a secret through the three steps of a rotation. A host that is down misses them all.
func (c *cluster) rotate(secret string) {
	c.requireInitRefusal("--rotate", secret, "--step", "2")
	for step := 1; step <= 3; step++ {
		c.init("--rotate", secret, "--step", fmt.Sprint(step))
		c.distribute()
		c.requireSecrets(c.working())
		if secret == "ca" && step == 1 {
			c.startApplication() // with both authorities
		}
	}
}

func (c *cluster) rotateGossipKey() {
	old := c.gossipKeys(c.members[0])
	c.rotate("gossip-key")
	c.revokedGossipKeys = append(c.revokedGossipKeys, old...)
}

// replaceAuthorities replaces the authority of the nodes, and then that of the client ports.
func (c *cluster) replaceAuthorities() {
	old := c.certificate(c.members[0], "node")
	c.rotate("nodes-ca")
	c.revokedCertificates = append(c.revokedCertificates, old)

	oldTrust := c.clientTLS(c.settings("app.env"))
	c.rotate("ca")
	for _, h := range c.working() {
		if conn, err := dialTLS(h.port(redisPort), oldTrust); err == nil {
			_ = conn.Close()
			c.t.Fatalf("%s still has a certificate of the old authority", h)
		}
	}
}
