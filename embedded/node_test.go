package embedded_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/embedded"
	"github.com/coordd/coordd/internal/authority"
	"github.com/coordd/coordd/raftnode"
	"github.com/coordd/coordd/raftnode/store"
	"github.com/coordd/coordd/transport/peer"
)

// portless returns the configuration of a single node that has only its peer port.
func portless(t *testing.T) embedded.Config {
	return embedded.Config{
		DataDir: filepath.Join(t.TempDir(), "data"), BootstrapExpect: 1, PeerAddr: "127.0.0.1:0",
		RedisAddr: embedded.Off, HTTPAddr: embedded.Off, GossipAddr: embedded.Off,
		Logger: slog.New(slog.DiscardHandler),
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func startNode(t *testing.T, config embedded.Config) *embedded.Node {
	t.Helper()
	node, err := embedded.StartNode(t.Context(), config)
	check(t, err)
	t.Cleanup(func() { _ = node.Stop(context.Background()) })
	check(t, node.WaitReady(t.Context()))
	return node
}

// initialStderr is saved because go test -json replaces os.Stderr before the tests run.
var initialStderr = os.Stderr

func TestNodeLeavesProcessUnchanged(t *testing.T) {
	if log.Writer() != initialStderr || log.Flags() != log.LstdFlags {
		t.Errorf("the standard logger writes to %T with flags %d", log.Writer(), log.Flags())
	}
	globals := func() string {
		percent := debug.SetGCPercent(100)
		debug.SetGCPercent(percent)
		families, err := prometheus.DefaultGatherer.Gather()
		check(t, err)
		return fmt.Sprintf("%d %d %d %p %p",
			percent, debug.SetMemoryLimit(-1), len(families), slog.Default(), log.Writer())
	}
	before := globals()
	startNode(t, portless(t))
	if after := globals(); after != before {
		t.Errorf("the global settings changed from %s to %s", before, after)
	}
}

func TestStopTwice(t *testing.T) {
	t.Parallel()
	opened, err := embedded.Open(raftnode.Config{
		DataDir: t.TempDir(), PeerAddress: "127.0.0.1:0", Logger: slog.New(slog.DiscardHandler),
	}, "127.0.0.1:0")
	check(t, err)
	for _, node := range []*embedded.Node{opened, startNode(t, portless(t))} {
		concurrent := make(chan error)
		go func() { concurrent <- node.Stop(t.Context()) }()
		check(t, errors.Join(node.Stop(t.Context()), <-concurrent, node.Stop(t.Context())))
		<-node.Done()
		check(t, node.Err())
	}
}

func TestInProcessClientFollowsUsers(t *testing.T) {
	t.Parallel()
	ctx, config := t.Context(), portless(t)
	config.UsersFile = filepath.Join(t.TempDir(), "users")
	check(t, os.WriteFile(config.UsersFile, []byte("user app:old\n"), 0o600))
	node := startNode(t, config)
	check(t, os.WriteFile(config.UsersFile, []byte("user app:new\nlimit app names app:\n"), 0o600))
	check(t, node.Reload())
	for _, opts := range []client.Options{
		{}, {Username: "app", Password: "old"},
		{Username: "app", Password: "new", Endpoints: []string{"127.0.0.1:0"}},
	} {
		if locks, err := node.Client(ctx, opts); err == nil {
			t.Errorf("%+v is accepted", opts)
			check(t, locks.Close())
		}
	}
	locks, err := node.Client(ctx, client.Options{Username: "app", Password: "new"})
	check(t, err)
	session, err := locks.OpenSession(ctx, client.SessionOptions{})
	check(t, err)
	_, err = session.Lock(ctx, "app:job")
	check(t, err)
	if _, err := session.Lock(ctx, "job"); err == nil || !strings.Contains(err.Error(), "NOPERM") {
		t.Errorf("lock outside the user's names: %v", err)
	}
	check(t, errors.Join(session.Close(ctx), locks.Close()))
}

func TestFatalErrorClosesDone(t *testing.T) {
	t.Parallel()
	var fail func(error)
	config := portless(t)
	config.Configure = func(c *raftnode.Config) error {
		c.OpenStores = func(o store.Options) (*store.Stores, error) {
			fail = o.OnFatal
			return store.Open(o)
		}
		return nil
	}
	node := startNode(t, config)
	fail(syscall.EIO)
	<-node.Done()
	if !errors.Is(node.Err(), syscall.EIO) || node.Status().Ready {
		t.Errorf("Err is %v, and ready is %t", node.Err(), node.Status().Ready)
	}
	if err := node.Stop(t.Context()); !errors.Is(err, syscall.EIO) {
		t.Errorf("Stop returned %v", err)
	}
	startNode(t, config) // Stop has released the data directory
}

func TestRegistryIsReusableAfterStop(t *testing.T) {
	t.Parallel()
	registry := prometheus.NewRegistry()
	registry.MustRegister(collectors.NewGoCollector())
	first, second := portless(t), portless(t)
	first.Registerer, second.Registerer = registry, registry
	node := startNode(t, first)
	if _, err := embedded.StartNode(t.Context(), second); err == nil {
		t.Fatal("two nodes registered the same metrics")
	}
	check(t, node.Stop(t.Context()))
	startNode(t, second)
}

func TestInvalidConfigWritesNothing(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(*embedded.Config){
		"--user":             func(c *embedded.Config) { c.Users = []string{"secret"} },
		"--gossip-key":       func(c *embedded.Config) { c.GossipKeys = [][]byte{{1}} },
		"--snapshot-entries": func(c *embedded.Config) { c.SnapshotEntries = -1 },
		"--max-state-memory": func(c *embedded.Config) { c.MaxStateMemory = 512 },
		"--peer-addr":        func(c *embedded.Config) { c.PeerAddr = embedded.Off },
		"--redlock":          func(c *embedded.Config) { c.RedlockEndpoints = "127.0.0.1:0" },
		"ResourceShare":      func(c *embedded.Config) { c.ResourceShare = 50 },
	} {
		config := portless(t)
		change(&config)
		_, err := embedded.StartNode(t.Context(), config)
		if text := fmt.Sprint(err); !strings.Contains(text, want) || strings.Contains(text, "secret") {
			t.Errorf("got %v, want an error about %s", err, want)
		}
		if _, err := os.Stat(config.DataDir); err == nil {
			t.Errorf("%s: the data directory was created", want)
		}
	}
}

func TestLoadConfig(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "coordd.toml")
	check(t, os.WriteFile(path, []byte(`data-dir = "data"
peer-addr = "node1.test:7580"
user = ["a:b,c", "d:e"]
finalize-after = "0s"
max-state-memory = "2MiB"
log-level = "warn"`), 0o600))
	c, err := embedded.LoadConfig(path)
	check(t, err)
	if c.DataDir != "data" || !slices.Equal(c.Users, []string{"a:b,c", "d:e"}) ||
		c.FinalizeAfter >= 0 || c.MaxStateMemory != 2<<20 {
		t.Errorf("got %+v", c)
	}
	if err := c.Validate(); !strings.Contains(fmt.Sprint(err), "--peer-tls-cert") {
		t.Errorf("a peer port beyond loopback without TLS: %v", err)
	}
	check(t, os.WriteFile(path, []byte(`tls-clientca = "ca.pem"`), 0o600))
	if _, err := embedded.LoadConfig(path); err == nil {
		t.Error("an unknown key is accepted")
	}
}

// serveMounted passes a request to a node's handler under /coordd, as if it had arrived at ip.
func serveMounted(node *embedded.Node, ip string, r *http.Request) *httptest.ResponseRecorder {
	local, recorder := &net.TCPAddr{IP: net.ParseIP(ip)}, httptest.NewRecorder()
	r = r.WithContext(context.WithValue(r.Context(), http.LocalAddrContextKey, local))
	http.StripPrefix("/coordd", node.Handler()).ServeHTTP(recorder, r)
	return recorder
}

// A request on loopback may come from a reverse proxy.
func TestHandlerWithoutUsersAnswersOnlyHealthChecks(t *testing.T) {
	t.Parallel()
	insecure, withUser := portless(t), portless(t)
	insecure.Insecure, withUser.Operators = true, []string{"ops:secret"}
	nodes := [...]*embedded.Node{
		startNode(t, portless(t)), startNode(t, insecure), startNode(t, withUser),
	}
	for path, status := range map[string]int{
		"/": 403, "/v1/locks": 403, "/status": 403, "/metrics": 403, "/readyz": 200, "/livez": 200,
	} {
		for _, ip := range []string{"127.0.0.1", "192.0.2.1"} {
			var got [len(nodes)]int
			for i, node := range nodes {
				r := httptest.NewRequest(http.MethodGet, "/coordd"+path, nil)
				if i == 2 {
					r.SetBasicAuth("ops", "secret")
				}
				got[i] = serveMounted(node, ip, r).Code
			}
			if want := [...]int{status, 200, 200}; got != want {
				t.Errorf("%s at %s: got %v, want %v", path, ip, got, want)
			}
		}
	}
}

func TestLocationIncludesMountPrefix(t *testing.T) {
	t.Parallel()
	body := strings.NewReader(`{"ttl_ms":9000}`)
	r := httptest.NewRequest(http.MethodPost, "/coordd/v1/sessions", body)
	r.Header.Set("Content-Type", "application/json")
	config := portless(t)
	config.Insecure = true
	reply := serveMounted(startNode(t, config), "127.0.0.1", r)
	if got := reply.Header().Get("Location"); !strings.HasPrefix(got, "/coordd/v1/sessions/") {
		t.Errorf("the location is %q: %s", got, reply.Body)
	}
}

func TestHandlerTrustsOnlyNodeClientCA(t *testing.T) {
	t.Parallel()
	dir, config := t.TempDir(), portless(t)
	file := func(name string) string { return filepath.Join(dir, name) }
	statuses := map[string]int{"node": http.StatusOK, "program": http.StatusUnauthorized}
	for name := range statuses {
		ca, _, err := authority.Open(dir, name+"-ca", name)
		check(t, err)
		check(t, ca.Issue(file(name), authority.Request{
			Hosts: []string{"127.0.0.1"}, URI: peer.RoleURI("coordd"), Life: time.Hour,
		}))
	}
	config.TLSCert, config.TLSKey = file("node.pem"), file("node.key")
	config.TLSClientCA = file("node-ca.pem")
	node := startNode(t, config)
	for name, want := range statuses {
		pair, err := tls.LoadX509KeyPair(file(name+".pem"), file(name+".key"))
		check(t, err)
		r := httptest.NewRequest(http.MethodGet, "https://localhost/coordd/status", nil)
		r.TLS.PeerCertificates = []*x509.Certificate{pair.Leaf}
		r.TLS.VerifiedChains = [][]*x509.Certificate{{pair.Leaf}} // the program's server trusts both
		if got := serveMounted(node, "127.0.0.1", r).Code; got != want {
			t.Errorf("a certificate from the %s's CA gets %d, want %d", name, got, want)
		}
	}
}

func TestReloadKeepsTheOnlyAuthentication(t *testing.T) {
	t.Parallel()
	dir, config := t.TempDir(), portless(t)
	ca, _, err := authority.Open(dir, "ca", "test")
	check(t, err)
	server := filepath.Join(dir, "server")
	check(t, ca.Issue(server, authority.Request{Hosts: []string{"127.0.0.1"}, Life: time.Hour}))
	config.TLSCert, config.TLSKey = server+".pem", server+".key"
	next := config
	config.TLSClientCA = filepath.Join(dir, "ca.pem")
	config.Reread = func() (embedded.Config, error) { return next, nil }
	node := startNode(t, config)
	if node.Reload() == nil {
		t.Error("a reload has removed the client CA of a node without users")
	}
	next.Operators = []string{"ops:secret"}
	check(t, node.Reload())
}
