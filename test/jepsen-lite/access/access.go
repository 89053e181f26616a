package access

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"

	"github.com/coordd/coordd/internal/testkit/localcluster"
)

// spare is the name of a user that only nemeses use.
const spare = "spare"

// Config describes the nodes of a run.
type Config struct {
	// Binary is coordd, Folder is the directory for coordd init, and Cluster is the cluster's name.
	Binary, Folder, Cluster string
	// Nodes has the names of the initial nodes.
	Nodes []string
	// Host is the IP address of the harness, at which clients may reach any node.
	Host string
	// RSA gives the Redis and HTTP ports an RSA-2048 key, which most authorities issue, and whose
	// handshakes cost a node far more than those of the ECDSA keys of coordd init.
	RSA bool
	// OpenGossip leaves gossip unencrypted.
	OpenGossip bool
}

// Access manages the directory of coordd init for one run's nodes. A nil *Access stands for nodes
// without TLS and users. It is safe for concurrent use.
type Access struct {
	config    Config
	files     *localcluster.Files
	gossipKey []byte  // nil with OpenGossip
	server    *server // nil without RSA

	mu        sync.Mutex
	passwords []string // the clients' passwords, oldest first
}

// CanUse reports whether a build can be [Config.Binary]. Its command init must update and rotate
// the files, which it does since release 0.6.
func CanUse(ctx context.Context, binary string) bool {
	output, err := exec.CommandContext(ctx, binary, "init", "--help").CombinedOutput()
	return err == nil && bytes.Contains(output, []byte("--rotate"))
}

// New runs coordd init.
func New(ctx context.Context, config Config) (*Access, error) {
	files, err := localcluster.Init(ctx, config.Binary, config.Folder,
		append([]string{"--cluster-name", config.Cluster}, localcluster.FirstHosts(config.Nodes)...)...)
	if err != nil {
		return nil, err
	}
	a := &Access{config: config, files: files, passwords: []string{files.App.Password}}
	if !config.OpenGossip {
		key, err := os.ReadFile(a.path("gossip-key"))
		if err != nil {
			return nil, err
		}
		a.gossipKey, err = base64.StdEncoding.DecodeString(string(bytes.TrimSpace(key)))
		if err != nil {
			return nil, err
		}
	}
	if config.RSA {
		if err := a.createServerKey(); err != nil {
			return nil, err
		}
	}
	return a, a.writeUsers()
}

var gossipKeyLine = regexp.MustCompile(`(?m)^gossip-key = .*\n`)

// Enrol writes the files of a node that listens for clients at address, an IP address with a port.
// It returns the flags of coordd serve that name them.
func (a *Access) Enrol(node, address string) (flags []string, err error) {
	if a == nil {
		return nil, nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	place := []localcluster.Place{{ID: node, Redis: address}}
	if err := a.update(localcluster.InitArguments(place, a.config.Host)...); err != nil {
		return nil, err
	}
	path, err := a.files.ConfigForPlace(node)
	if err != nil {
		return nil, err
	}
	if a.config.OpenGossip {
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		if err := os.WriteFile(path, gossipKeyLine.ReplaceAll(text, nil), 0o600); err != nil {
			return nil, err
		}
	}
	if a.server != nil {
		flags, err = a.issueServer(node, address)
	}
	return append(flags, "--config", path), err
}

// WrittenBy reports whether the files come from this build of coordd.
func (a *Access) WrittenBy(binary string) bool { return a != nil && binary == a.config.Binary }

// FlagsOfOldBuild replaces the flags of [Access.Enrol] for an earlier release, which may not
// understand the configuration and the hashed passwords that this one has written.
func (a *Access) FlagsOfOldBuild(node string) []string {
	if a == nil {
		return nil
	}
	certificate, key := a.path(node, "server.pem"), a.path(node, "server.key")
	if a.server != nil {
		certificate, key = a.rsaFile(node), a.rsaFile(node)
	}
	flags := []string{
		"--users-file", a.path("users"), "--peer-tls-ca", a.path(node, "nodes-ca.pem"),
		"--peer-tls-cert", a.path(node, "node.pem"), "--peer-tls-key", a.path(node, "node.key"),
		"--tls-cert", certificate, "--tls-key", key,
	}
	if a.gossipKey != nil {
		flags = append(flags, "--gossip-key", base64.StdEncoding.EncodeToString(a.gossipKey))
	}
	return flags
}

// GossipKey returns the key of the nodes' gossip, or nil if that is not encrypted.
func (a *Access) GossipKey() []byte {
	if a == nil {
		return nil
	}
	return a.gossipKey
}

// ClientTLS returns the settings for clients.
func (a *Access) ClientTLS() TLS {
	switch {
	case a == nil:
		return TLS{}
	case a.server != nil:
		return TLS{Authority: a.path("rsa-ca.pem")}
	}
	return TLS{Authority: a.files.App.CA}
}

// Login returns the operator's credentials, or empty strings without users.
func (a *Access) Login() (user, password string) {
	if a == nil {
		return "", ""
	}
	return a.files.Operator.User, a.files.Operator.Password
}

// SpareLogin returns the credentials of a user that only nemeses use, and may remove.
func (a *Access) SpareLogin() (user, password string) { return spare, a.files.Operator.Password }

// ClientLogin returns the application's newest credentials, or empty strings without users.
func (a *Access) ClientLogin() (user, password string) {
	if a == nil {
		return "", ""
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.files.App.User, a.passwords[len(a.passwords)-1]
}

// AddPassword adds a client password. Nodes accept it after they reload their users file.
func (a *Access) AddPassword() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.passwords = append(a.passwords[len(a.passwords)-1:], rand.Text())
	return a.writeUsers()
}

// DropPasswords removes all client passwords except the newest.
func (a *Access) DropPasswords() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.passwords = a.passwords[len(a.passwords)-1:]
	return a.writeUsers()
}

func (a *Access) writeUsers() error {
	var text strings.Builder
	operator := a.files.Operator
	fmt.Fprintf(&text, "operator %s:%s\n", operator.User, operator.Password)
	fmt.Fprintf(&text, "user %s:%s\n", spare, operator.Password)
	for _, password := range a.passwords {
		fmt.Fprintf(&text, "user %s:%s\n", a.files.App.User, password)
	}
	if err := os.WriteFile(a.path("users"), []byte(text.String()), 0o600); err != nil {
		return err
	}
	return a.update()
}

// RotateAuthority takes one step, from 1 to 3, of replacing the authority of the nodes.
func (a *Access) RotateAuthority(step int) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.update("--rotate", "nodes-ca", "--step", strconv.Itoa(step))
}

// Certificate returns the certificate that a node should present to its peers, in DER.
func (a *Access) Certificate(node string) ([]byte, error) {
	text, err := os.ReadFile(a.path(node, "node.pem"))
	if first, _ := pem.Decode(text); first != nil {
		return first.Bytes, nil
	}
	return nil, errors.Join(fmt.Errorf("%s has no certificate", node), err)
}

// update runs coordd init to its end, which takes milliseconds.
func (a *Access) update(arguments ...string) error {
	return a.files.Update(context.Background(), arguments...)
}

func (a *Access) path(names ...string) string {
	return filepath.Join(a.files.Dir, filepath.Join(names...))
}
