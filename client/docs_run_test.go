package client_test

import (
	"context"
	"encoding/pem"
	"log/slog"
	"net"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/client/clienttest"
	"github.com/coordd/coordd/internal/access"
	"github.com/coordd/coordd/internal/native"
	"github.com/coordd/coordd/raftnode/clustertest"
	"github.com/coordd/coordd/transport/resp"
)

func TestDocsConnectWithTLS(t *testing.T) {
	web := httptest.NewTLSServer(nil) // only for its certificate, which is valid for 127.0.0.1
	web.Close()
	caFile := filepath.Join(t.TempDir(), "ca.pem")
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: web.Certificate().Raw})
	must(os.WriteFile(caFile, ca, 0o600))
	node := clustertest.Start(t, clustertest.Options{Nodes: 1, Founded: true}).Node(0)
	logger := slog.New(slog.DiscardHandler)
	service, err := native.New(native.Config{
		Node: node, Admin: node, Catalog: resp.Catalog(), Logger: logger,
		Users: []access.User{{Name: "app", Passwords: []string{"secret"}}},
	})
	must(err)
	server, err := resp.NewServer(resp.Config{Native: service, Logger: logger, TLS: web.TLS})
	must(err)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(err)
	served := make(chan error, 1)
	go func() { served <- server.Serve(listener) }()
	defer func() {
		must(server.Shutdown(context.Background()))
		<-served //nolint:errcheck // Serve always returns an error
	}()

	setVariables(t, "USER=app PASSWORD=secret ENDPOINTS="+listener.Addr().String())
	t.Setenv("COORDD_TLS_CA", caFile)
	url := "rediss://app:secret@" + listener.Addr().String() + "?tls-ca=" + caFile
	for _, options := range []client.Options{
		result(client.OptionsFromEnv()), result(client.OptionsFromURL(url)),
	} {
		locker := result(client.NewLocker(options, client.SessionOptions{}))
		must(report(t.Context(), locker))
		must(locker.Close(t.Context()))
	}
}

func TestDocsLocks(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, nodes := t.Context(), clienttest.Start(t)
		cluster, session := nodes.Client(), nodes.Session()
		must(report(ctx, nodes.Locker()))
		must(reportWithLock(ctx, nodes.Locker()))
		if past, err := cluster.History(ctx, "nightly-report", 10); err != nil || len(past) != 2 {
			t.Errorf("the lock had %d holders, want 2: %v", len(past), err)
		}

		must(lead(ctx, cluster, session))
		_, err := cluster.Election("scheduler").Campaign(ctx, session, "10.0.0.2:80")
		must(err)
		if address, err := awaitLeader(ctx, cluster); address != "10.0.0.2:80" {
			t.Errorf("awaitLeader returned %q, %v", address, err)
		}
	})
}

func TestDocsRouter(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, pool := t.Context(), clienttest.Start(t).Client().Pool("views")
		_, err := pool.Create(ctx, client.PoolSettings{Partitions: 4})
		must(err)
		worker, err := pool.Join(ctx, client.WorkerConfig{ID: "a", Address: "a:80"}, handler{})
		must(err)
		var sentTo string
		must(forward(ctx, worker.Router(), "home",
			func(ctx context.Context, address, incarnation, key string) error {
				sentTo = address
				return worker.DoFor(ctx, incarnation, key, writeReport)
			}))
		if sentTo != "a:80" {
			t.Errorf("the request went to %q", sentTo)
		}
		must(worker.Leave(ctx))
	})
}

func TestDocsService(t *testing.T) {
	endpoint, stop := startExampleNode()
	defer stop()
	options := client.Options{Endpoints: []string{endpoint}}
	cluster := result(client.Dial(t.Context(), options))
	defer closeClient(t, cluster)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- runService(ctx, options, "10.0.0.1:80") }()
	result(awaitLeader(ctx, cluster))
	cancel()
	must(<-done)
	if leader := result(cluster.Election("scheduler").Leader(t.Context())); !leader.Vacant() {
		t.Errorf("%s leads after its shutdown", leader.Value)
	}
}
