//go:build integration

package access

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/transport/peer"
)

func newAccess(t *testing.T) *Access {
	binary, err := localcluster.Build(t.Context(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	a, err := New(t.Context(), Config{
		Binary: binary, Folder: t.TempDir(), Cluster: localcluster.ClusterName,
		Nodes: []string{"n1", "n2", "n3"}, Host: "127.0.0.1",
	})
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func TestNodesTrustEachOtherDuringRotation(t *testing.T) {
	a := newAccess(t)
	check := func(step string) {
		t.Helper()
		// Each node presents its certificate to the other.
		for node, verifier := range map[string]string{"n1": "n2", "n2": "n1"} {
			files := peer.TLS{
				CertFile: a.path(node, "node.pem"), KeyFile: a.path(node, "node.key"),
				CAFile: a.path(verifier, "nodes-ca.pem"),
			}
			if err := peer.CheckTLS(files, localcluster.ClusterName); err != nil {
				t.Errorf("%s: %s refuses %s: %v", step, verifier, node, err)
			}
		}
	}
	check("initially")
	before, _ := a.Certificate("n1")
	for step := 1; step <= 3; step++ {
		if err := a.RotateAuthority(step); err != nil {
			t.Fatal(err)
		}
		check(fmt.Sprint("step ", step))
	}
	if after, err := a.Certificate("n1"); err != nil || bytes.Equal(before, after) {
		t.Error("the certificate was not replaced")
	}
}

func TestAnyNumberOfNodesGetsCertificates(t *testing.T) {
	config := newAccess(t).config
	for count := 1; count <= 4; count++ {
		config.Folder, config.Nodes = t.TempDir(), []string{"n1", "n2", "n3", "n4"}[:count]
		a, err := New(t.Context(), config)
		if err != nil {
			t.Fatal(err)
		}
		for _, node := range config.Nodes {
			if _, err := a.Enrol(node, "127.0.0.1:7379"); err != nil {
				t.Fatal(err)
			}
			if _, err := a.Certificate(node); err != nil {
				t.Errorf("with %d nodes: %v", count, err)
			}
		}
	}
}

func TestOldPasswordIsValidUntilDropped(t *testing.T) {
	a := newAccess(t)
	valid := func(password string) bool {
		text, err := os.ReadFile(a.path("users"))
		if err != nil {
			t.Fatal(err)
		}
		return strings.Contains(string(text), "\nuser app:"+password+"\n")
	}
	_, old := a.ClientLogin()
	if err := a.AddPassword(); err != nil {
		t.Fatal(err)
	}
	_, next := a.ClientLogin()
	if old == next || !valid(old) || !valid(next) {
		t.Errorf("old %v and new %v are valid, want both", valid(old), valid(next))
	}
	if err := a.DropPasswords(); err != nil {
		t.Fatal(err)
	}
	if valid(old) || !valid(next) {
		t.Errorf("old %v and new %v are valid, want only the new one", valid(old), valid(next))
	}
}
