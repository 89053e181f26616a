package admin

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/endpoint"
	"github.com/coordd/coordd/embedded"
	"github.com/coordd/coordd/internal/authority"
	"github.com/coordd/coordd/internal/native"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/httpapi"
	"github.com/coordd/coordd/transport/transporttest"
)

func succeed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func gunzip(t *testing.T, compressed []byte) []byte {
	t.Helper()
	reader, err := gzip.NewReader(bytes.NewReader(compressed))
	succeed(t, err)
	content, err := io.ReadAll(reader)
	succeed(t, err)
	return content
}

// debugArchive runs coordd debug, and returns the files by their base names, uncompressed.
func debugArchive(t *testing.T, arguments ...string) (map[string]string, error) {
	t.Helper()
	dir := t.TempDir()
	file := filepath.Join(dir, "debug.tar.gz")
	env := &cli.Env{Stdout: io.Discard, Stderr: t.Output(), Getenv: func(string) string { return "" }}
	if err := RunDebug(t.Context(), env, append(arguments, file)); err != nil {
		if left, _ := os.ReadDir(dir); len(left) > 0 {
			t.Errorf("a failed run left %v", left)
		}
		return nil, err
	}
	compressed, err := os.ReadFile(file)
	succeed(t, err)
	files, archive := map[string]string{}, tar.NewReader(bytes.NewReader(gunzip(t, compressed)))
	for {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return files, nil
		}
		succeed(t, err)
		content, err := io.ReadAll(archive)
		succeed(t, err)
		if path.Ext(header.Name) == ".pprof" {
			content = gunzip(t, content)
		}
		files[path.Base(header.Name)] = string(content)
	}
}

func TestDebugArchiveHasNoSecrets(t *testing.T) {
	dir := t.TempDir()
	ca, _, err := authority.Open(dir, "ca", "test")
	succeed(t, err)
	server, caFile := filepath.Join(dir, "server"), filepath.Join(dir, "ca.pem")
	succeed(t, ca.Issue(server,
		authority.Request{Subject: "server", Hosts: []string{"127.0.0.1"}, Life: time.Hour}))
	gossipKey := []byte("gossip-key-of-thirty-two-bytes!!")
	node, err := embedded.StartNode(t.Context(), embedded.Config{
		DataDir: filepath.Join(dir, "data"), BootstrapExpect: 1, Zone: "zone-a",
		RedisAddr: "127.0.0.1:0", HTTPAddr: "127.0.0.1:0", PeerAddr: "127.0.0.1:0",
		GossipAddr: "127.0.0.1:0", GossipKeys: [][]byte{gossipKey},
		Users: []string{"app:app-s3cr3t"}, Operators: []string{"ops:ops-s3cr3t"},
		TLSCert: server + ".pem", TLSKey: server + ".key", Logger: slog.New(slog.DiscardHandler),
	})
	succeed(t, err)
	t.Cleanup(func() { _ = node.Stop(context.Background()) })
	succeed(t, node.WaitReady(t.Context()))
	config, err := endpoint.ClientTLS(caFile, "", "")
	succeed(t, err)
	conn, err := endpoint.Dial(t.Context(), node.Endpoint(),
		endpoint.Options{User: "app", Password: "app-s3cr3t", TLS: config})
	succeed(t, err)
	defer func() { _ = conn.Close() }()
	reply, err := conn.Do(t.Context(), "SET", "job", "value-s3cr3t", "NX", "PX", "600000")
	succeed(t, errors.Join(err, reply.Err()))
	reply, err = conn.Do(t.Context(), "LOCK.ACQUIRE", "mail:s3cr3t@example.com", "TICK", "1",
		"PX", "600000")
	succeed(t, errors.Join(err, reply.Err()))

	as := func(login string) (map[string]string, error) {
		return debugArchive(t, "--cpu=1s", "--tls-ca", caFile,
			"--endpoints", "rediss://"+login+"@"+node.Endpoint())
	}
	for _, login := range []string{"app:app-s3cr3t", "ops:wrong"} {
		if _, err := as(login); err == nil {
			t.Errorf("%s got an archive", login)
		}
	}
	files, err := as("ops:ops-s3cr3t")
	succeed(t, err)
	for name, want := range map[string]string{
		"status.json": `"members"`, "settings.json": `"zone": "zone-a"`, "metrics.txt": "coordd_jobs 1",
		"stacks.txt": "hashicorp/raft", "goroutine.pprof": "hashicorp/raft", "heap.pprof": "inuse_space",
		"cpu.pprof": "nanoseconds", "version.json": "go_version", "endpoints.json": node.Endpoint(),
	} {
		if !strings.Contains(files[name], want) {
			t.Errorf("%s lacks %s", name, want)
		}
	}
	key, err := os.ReadFile(server + ".key")
	succeed(t, err)
	hash := sha256.Sum256([]byte("ops-s3cr3t"))
	for name, content := range files {
		for _, secret := range []string{
			"s3cr3t", hex.EncodeToString(hash[:]), strings.Split(string(key), "\n")[1],
			string(gossipKey), base64.StdEncoding.EncodeToString(gossipKey),
		} {
			if strings.Contains(content, secret) {
				t.Errorf("%s contains %s", name, secret)
			}
		}
	}
	if call := regexp.MustCompile(`(?m)^\S.*0x.*`).FindString(files["stacks.txt"]); call != "" {
		t.Errorf("a stack shows arguments: %s", call)
	}
}

// statusless is a node whose status cannot be read.
type statusless struct{}

func (statusless) Status() transport.Status { panic(http.ErrAbortHandler) }

func TestDebugReadsStacksWithoutStatus(t *testing.T) {
	service, err := native.New(native.Config{Node: transporttest.NewFrozenNode()})
	succeed(t, err)
	t.Cleanup(service.Stop)
	server := httptest.NewServer(httpapi.NewServer(httpapi.Config{
		Node: statusless{}, Metrics: prometheus.NewRegistry(), Native: service,
		Settings: map[string]string{},
	}).Handler())
	defer server.Close()
	files, err := debugArchive(t, "--cpu=0", "--endpoints=127.0.0.1:1",
		"--http", server.Listener.Addr().String())
	succeed(t, err)
	if files["stacks.txt"] == "" || !strings.Contains(files["summary.txt"], "status.json") {
		t.Errorf("%d bytes of stacks; summary: %s", len(files["stacks.txt"]), files["summary.txt"])
	}
}

func TestDebugIgnoresLoopbackAddressOfOtherMachine(t *testing.T) {
	nodes := findDebugNodes([]nodeAnswer{{Endpoint: "db1:7379", Status: &transport.Status{
		NodeID: "../n1", Members: []transport.Member{
			{NodeID: "../n1", HTTPAddress: "127.0.0.1:7480"}, {NodeID: "n2", HTTPAddress: "db2:7480"},
		},
	}}}, nil)
	if len(nodes) != 2 || nodes[0].address != "" || nodes[1].address != "db2:7480" ||
		strings.Contains(nodes[0].directory(), "/") {
		t.Errorf("got %d nodes: %+v, …", len(nodes), nodes[0])
	}
}
