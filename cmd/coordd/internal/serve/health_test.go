package serve

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/coordd/coordd/cmd/coordd/internal/bundle"
	"github.com/coordd/coordd/cmd/coordd/internal/cli"
)

func runHealth(t *testing.T, variables map[string]string, arguments ...string) error {
	t.Helper()
	getenv := func(name string) string { return variables[name] }
	return RunHealth(t.Context(), &cli.Env{Stdout: io.Discard, Getenv: getenv}, arguments)
}

// withoutQuorum answers like a node that runs but cannot serve.
func withoutQuorum(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path != "/livez" {
		http.Error(w, "no leader", http.StatusServiceUnavailable)
	}
}

func TestHealthFindsThePortInEverySource(t *testing.T) {
	starts := []func(http.Handler) *httptest.Server{httptest.NewServer, httptest.NewTLSServer}
	for _, start := range starts {
		server := start(http.HandlerFunc(withoutQuorum))
		t.Cleanup(server.Close)
		_, port, _ := net.SplitHostPort(server.Listener.Addr().String())
		settings := "http-addr = '0.0.0.0:" + port + "'\r\nmisspelt = true\r\n"
		file := filepath.Join(t.TempDir(), "coordd.toml")
		if err := os.WriteFile(file, []byte("\ufeff"+settings), 0o600); err != nil {
			t.Fatal(err)
		}
		off := bundle.Bundle{Settings: "http-addr = 'off'"}.Encode()
		for name, variables := range map[string]map[string]string{
			"file":     {"COORDD_CONFIG": file},
			"bundle":   {bundle.Variable: bundle.Bundle{Settings: settings}.Encode()},
			"variable": {"COORDD_HTTP_ADDR": "[::]:" + port, bundle.Variable: off},
		} {
			if err := runHealth(t, variables, "--timeout", "1m"); err != nil {
				t.Errorf("%s, %s: %v", server.URL, name, err)
			}
			err := runHealth(t, variables, "--ready", "--timeout", "1m")
			if cli.ExitCode(err) != cli.ExitFailure || !strings.Contains(err.Error(), "no leader") {
				t.Errorf("%s, %s: --ready gave %v", server.URL, name, err)
			}
		}
		if err := runHealth(t, map[string]string{bundle.Variable: off}); cli.ExitCode(err) !=
			cli.ExitConfig {
			t.Errorf("without an HTTP port: %v", err)
		}
	}
}

// The kernel accepts connections for a frozen process.
func TestHealthFailsIfThePortOnlyAccepts(t *testing.T) {
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = listener.Close() }()
	err = runHealth(t, nil, "--http-addr", listener.Addr().String(), "--timeout", "50ms")
	if cli.ExitCode(err) != cli.ExitFailure {
		t.Errorf("got %v", err)
	}
}

func TestReadyFileFailsOnlyUntilTheNodeHasBeenReady(t *testing.T) {
	var ready atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !ready.Load() {
			withoutQuorum(w, r)
		}
	}))
	defer server.Close()
	dir := t.TempDir()
	want := func(passes bool, file, when string) {
		t.Helper()
		err := runHealth(t, map[string]string{
			"COORDD_HTTP_ADDR":  server.Listener.Addr().String(),
			"COORDD_READY_FILE": filepath.Join(dir, file),
		}, "--timeout", "1m")
		if (err == nil) != passes {
			t.Errorf("%s: %v", when, err)
		}
	}
	want(false, "was-ready", "before the node has joined")
	want(false, "was-ready", "at the second check")
	ready.Store(true)
	want(false, "missing/was-ready", "if the file cannot be written")
	want(true, "was-ready", "while the node is ready")
	ready.Store(false)
	want(true, "was-ready", "without a quorum")
	server.Close()
	want(false, "was-ready", "after the node has ended")
}
