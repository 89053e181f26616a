//go:build integration && linux

package year

import (
	"bytes"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

// requireSecrets waits until nodes use the current secrets and refuse the revoked ones.
func (c *cluster) requireSecrets(hosts []*host) {
	c.t.Helper()
	for _, h := range hosts {
		c.eventually(h.name+" uses exactly the current secrets", func() error {
			return errors.Join(
				c.checkAccepted(h, c.login("operator.env"), c.login("app.env"), c.logUser),
				c.checkRevokedLogins(h), c.checkClientCertificate(h), c.checkPeerCertificates(h))
		})
	}
	c.eventually("gossip uses exactly the current keys", func() error {
		return c.checkGossipKeys(hosts)
	})
}

// recent returns the first and the last revoked secrets, so that checks do not slow down over time.
func recent[T any](revoked []T) []T {
	if len(revoked) <= 4 {
		return revoked
	}
	return slices.Concat(revoked[:1], revoked[len(revoked)-3:])
}

func (c *cluster) checkAccepted(h *host, users ...login) error {
	for _, user := range users {
		if _, err := c.query(h, user, "PING"); err != nil {
			return err
		}
	}
	return nil
}

func (c *cluster) checkRevokedLogins(h *host) error {
	for _, user := range recent(c.revokedLogins) {
		_, err := c.query(h, user, "PING")
		if err == nil {
			return fmt.Errorf("it accepts a revoked password of %s", user.name)
		}
		if !strings.Contains(err.Error(), "WRONGPASS") {
			return err
		}
	}
	return nil
}

// certificate loads the certificate "node" or "server" of a host from the folder.
func (c *cluster) certificate(h *host, name string) tls.Certificate {
	loaded, err := tls.LoadX509KeyPair(c.file(h.name, name+".pem"), c.file(h.name, name+".key"))
	must(c.t, err)
	return loaded
}

func (c *cluster) checkPresented(conn *tls.Conn, h *host, name string) error {
	got := conn.ConnectionState().PeerCertificates[0].Raw
	if !bytes.Equal(got, c.certificate(h, name).Certificate[0]) {
		return fmt.Errorf("it presents another certificate than %s.pem of the folder", name)
	}
	return nil
}

// checkClientCertificate connects as a client behind the load balancer does.
func (c *cluster) checkClientCertificate(h *host) error {
	config := c.clientTLS(c.settings("app.env"))
	config.ServerName = balancerName
	conn, err := dialTLS(h.port(redisPort), config)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	return c.checkPresented(conn, h, "server")
}

func (c *cluster) checkPeerCertificates(h *host) error {
	connect := func(own tls.Certificate, check func(*tls.Conn) error) error {
		conn, err := dialTLS(h.port(peerPort), &tls.Config{
			InsecureSkipVerify: true, // checkPresented compares the whole certificate
			GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
				return &own, nil
			},
		})
		if err != nil {
			return err
		}
		defer func() { _ = conn.Close() }()
		return check(conn)
	}
	err := connect(c.certificate(h, "node"), func(conn *tls.Conn) error {
		return c.checkPresented(conn, h, "node")
	})
	for _, revoked := range recent(c.revokedCertificates) {
		err = errors.Join(err, connect(revoked, checkAlert))
	}
	return err
}

// checkAlert checks that the server refuses a handshake. In TLS 1.3, the first read shows that.
func checkAlert(conn *tls.Conn) error {
	_ = conn.SetReadDeadline(time.Now().Add(2 * time.Second))
	_, err := conn.Read(make([]byte, 1))
	if failure, ok := errors.AsType[*net.OpError](err); ok && failure.Op == "remote error" {
		return nil
	}
	return fmt.Errorf("it does not refuse a revoked node certificate: a read returned %v", err)
}

var gossipKeyPattern = regexp.MustCompile(`[A-Za-z0-9+/]{43}=`)

// gossipKeys returns the keys in the folder's configuration of a host.
func (c *cluster) gossipKeys(h *host) (keys [][]byte) {
	config := readFile(c.t, c.file(h.name, "coordd.toml"))
	for _, text := range gossipKeyPattern.FindAllString(config, -1) {
		key, err := base64.StdEncoding.DecodeString(text)
		must(c.t, err)
		keys = append(keys, key)
	}
	if len(keys) == 0 {
		c.t.Fatalf("the configuration of %s has no gossip key", h)
	}
	return keys
}

// checkGossipKeys pings the nodes with each key. A node ignores a ping that it cannot decrypt.
func (c *cluster) checkGossipKeys(hosts []*host) error {
	accepted := c.gossipKeys(hosts[0])
	keys := slices.Concat(accepted, recent(c.revokedGossipKeys))
	errs := make([]error, len(keys)*len(hosts))
	var pings sync.WaitGroup
	for i, key := range keys {
		// Waiting for silence is short. A late answer would still be noticed in a later step.
		wanted, wait := i < len(accepted), 150*time.Millisecond
		if wanted {
			wait = 2 * time.Second
		}
		prober := c.newProber(key, accepted, wait)
		defer func() { _ = prober.Shutdown() }()
		for j, h := range hosts {
			pings.Go(func() {
				_, err := prober.Ping("", &net.UDPAddr{IP: net.ParseIP(h.address), Port: gossipPort})
				if wanted && err != nil {
					errs[i*len(hosts)+j] = fmt.Errorf("%s ignores a current key: %w", h, err)
				} else if !wanted && err == nil {
					errs[i*len(hosts)+j] = fmt.Errorf("%s accepts a revoked key", h)
				}
			})
		}
	}
	pings.Wait()
	return errors.Join(errs...)
}

// newProber returns a gossip endpoint that encrypts with key. It never joins the cluster.
func (c *cluster) newProber(
	key []byte, accepted [][]byte, wait time.Duration,
) *memberlist.Memberlist {
	config := memberlist.DefaultLANConfig()
	config.Name, config.Label, config.LogOutput = "prober", clusterName, io.Discard
	config.BindAddr, config.BindPort, config.ProbeTimeout = c.network.Host(), 0, wait
	config.ProbeInterval = time.Minute // a ping is forgotten after this time
	config.Alive = noMembers{}
	var err error
	config.Keyring, err = memberlist.NewKeyring(accepted, key)
	must(c.t, err)
	prober, err := memberlist.Create(config)
	must(c.t, err)
	return prober
}

// noMembers keeps a prober from announcing itself in its pings.
type noMembers struct{}

func (noMembers) NotifyAlive(*memberlist.Node) error { return errors.ErrUnsupported }
