package embedded

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/coordd/coordd/raftnode"
)

func TestClientPortsBeyondLoopbackNeedTLSAndAuthentication(t *testing.T) {
	t.Parallel()
	users := func(c *Config) { c.Users = []string{"app:secret"} }
	tls := func(c *Config) { c.TLSCert, c.TLSKey = "server.pem", "server.key" }
	clientCA := func(c *Config) { c.TLSClientCA = "ca.pem" }
	insecure := func(c *Config) { c.Insecure = true }
	for name, test := range map[string]struct {
		host    string
		changes []func(*Config)
		missing []string
	}{
		"nothing":           {"192.0.2.1", nil, []string{"--tls-cert", "--users-file"}},
		"users":             {"192.0.2.1", []func(*Config){users}, []string{"--tls-cert"}},
		"TLS":               {"192.0.2.1", []func(*Config){tls}, []string{"--users-file"}},
		"users and TLS":     {"192.0.2.1", []func(*Config){users, tls}, nil},
		"certificates":      {"192.0.2.1", []func(*Config){tls, clientCA}, nil},
		"users, insecure":   {"192.0.2.1", []func(*Config){users, insecure}, nil},
		"users on loopback": {"127.0.0.1", []func(*Config){users}, nil},
	} {
		config := Config{
			DataDir: "data", RedisAddr: test.host + ":7379", HTTPAddr: test.host + ":7480",
			RedlockEndpoints: test.host + ":7390",
		}
		for _, change := range test.changes {
			change(&config)
		}
		err := config.ValidateSettings()
		if test.missing == nil {
			if err != nil {
				t.Errorf("%s: %v", name, err)
			}
			continue
		}
		ports := []string{"--redis-addr", "--http-addr", "--redlock-endpoints", "--insecure"}
		for _, want := range append(ports, test.missing...) {
			if !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%s: the error does not name %s: %v", name, want, err)
			}
		}
	}
}

func TestOpenListensOnlyOnLoopback(t *testing.T) {
	t.Parallel()
	config := raftnode.Config{DataDir: t.TempDir(), PeerAddress: "127.0.0.1:0"}
	for _, address := range []string{":0", "0.0.0.0:0"} {
		if node, err := Open(config, address); err == nil {
			_ = node.Stop(t.Context())
			t.Errorf("Open listens at %s", address)
		}
	}
}

func TestHandlerOfAWholeClusterNeedsInsecure(t *testing.T) {
	t.Parallel()
	for insecure, want := range map[bool]int{false: http.StatusForbidden, true: http.StatusOK} {
		cluster, err := Start(t.Context(), Options{Nodes: 1, Insecure: insecure})
		if err != nil {
			t.Fatal(err)
		}
		reply, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/v1/locks", nil)
		cluster.Nodes()[0].Handler().ServeHTTP(reply, r)
		if reply.Code != want {
			t.Errorf("Insecure is %t, and the status %d", insecure, reply.Code)
		}
		_ = cluster.Stop(t.Context())
	}
}
