//go:build integration

package access

import (
	"os"
	"strings"
	"testing"

	"github.com/coordd/coordd/transport/peer"
)

func TestNodesTrustEachOtherDuringRotation(t *testing.T) {
	a, err := New(t.TempDir(), "shop")
	if err != nil {
		t.Fatal(err)
	}
	for _, node := range []string{"n1", "n2"} {
		if err := a.Enrol(node); err != nil {
			t.Fatal(err)
		}
	}
	check := func(step string) {
		t.Helper()
		// Each node presents its certificate to the other.
		for node, verifier := range map[string]string{"n1": "n2", "n2": "n1"} {
			files := peer.TLS{
				CertFile: a.certificateFile(node), KeyFile: a.certificateFile(node),
				CAFile: a.authorityFile(verifier),
			}
			if err := peer.CheckTLS(files, "shop"); err != nil {
				t.Errorf("%s: %s refuses %s: %v", step, verifier, node, err)
			}
		}
	}
	check("initially")
	before := string(a.Certificate("n1"))
	for _, step := range []struct {
		name string
		do   func() error
	}{
		{"a second authority", a.AddAuthority},
		{"new certificates", a.Reissue},
		{"without the first authority", a.DropAuthorities},
	} {
		if err := step.do(); err != nil {
			t.Fatal(err)
		}
		check(step.name)
	}
	if string(a.Certificate("n1")) == before {
		t.Error("the certificate was not replaced")
	}
}

func TestOldPasswordIsValidUntilDropped(t *testing.T) {
	a, err := New(t.TempDir(), "shop")
	if err != nil {
		t.Fatal(err)
	}
	valid := func(password string) bool {
		text, err := os.ReadFile(a.usersFile())
		if err != nil {
			t.Fatal(err)
		}
		return strings.Contains(string(text), "\noperator "+clients+":"+password+"\n")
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
