package poolcmd

import (
	"bytes"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/client/clienttest"
	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/transport/resp/wire"
)

// runAndRecord runs coordd pool, and returns its error and a function that sends the cluster all
// its requests again, as a node does that resumes after a pause.
func runAndRecord(t *testing.T, cluster *clienttest.Cluster, line string) (replay func(), _ error) {
	t.Helper()
	dial := func() net.Conn {
		options := cluster.Options()
		conn, err := options.Dialer(t.Context(), options.Endpoints[0])
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		return conn
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = listener.Close() }()
	var requests bytes.Buffer
	node, ended := dial(), make(chan struct{})
	go func() {
		defer close(ended)
		if conn, err := listener.Accept(); err == nil {
			go func() { _, _ = io.Copy(conn, node) }()
			_, _ = io.Copy(node, io.TeeReader(conn, &requests))
			_ = conn.Close()
		}
	}()
	env := &cli.Env{Stdout: io.Discard, Stderr: t.Output(), Getenv: func(string) string { return "" }}
	err = Run(t.Context(), env, append(strings.Fields(line), "--endpoints", listener.Addr().String()))
	return func() {
		<-ended
		conn := dial()
		go func() { _, _ = conn.Write(wire.AppendRequest(requests.Bytes(), "QUIT")) }()
		_, _ = io.Copy(io.Discard, conn)
	}, err
}

func TestLateCopyChangesNothing(t *testing.T) {
	cluster := clienttest.Start(t)
	pool := cluster.Client().Pool("p")
	run := func(line string) (replay func()) {
		t.Helper()
		replay, err := runAndRecord(t, cluster, line)
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		return replay
	}
	join := func() {
		t.Helper()
		session := cluster.Session().Credentials()
		_, err := cluster.Client().Do(t.Context(),
			"POOL.JOIN", "p", "w", "SESSION", session.Session, session.Secret)
		if err != nil {
			t.Fatal(err)
		}
	}
	info := func() client.PoolInfo {
		info, _ := pool.Info(t.Context()) // zero if there is no pool
		return info
	}

	run("create p")
	join()
	lateEvict := run("evict p w --reason test --now")
	join()
	if lateEvict(); len(info().Workers) != 1 {
		t.Fatal("a late eviction has removed the replacement")
	}

	lateDelete, err := runAndRecord(t, cluster, "delete p")
	if err == nil {
		t.Fatal("a pool with a worker was deleted")
	}
	run("evict p w --reason test --now")
	if lateDelete(); info().Name != "p" {
		t.Fatal("a late copy of a refused deletion has deleted the pool")
	}

	run("delete p")
	lateCreate := run("create p")
	run("delete p")
	if lateCreate(); info().Name != "" {
		t.Error("a late creation has brought the pool back")
	}
}
