package serve

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/authority"
	"github.com/coordd/coordd/transport/peer"
	"github.com/coordd/coordd/transport/resp/wire"
)

// syncBuffer is a buffer that is safe for concurrent use.
type syncBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

// Write implements io.Writer.
func (b *syncBuffer) Write(text []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(text)
}

func (b *syncBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

// read returns the body of a GET request as a user.
func (s testNode) read(t *testing.T, path, name, password string) string {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+s.http+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	request.SetBasicAuth(name, password)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// textOf concatenates all text in a reply.
func textOf(value wire.Value) string {
	text := string(value.Text) + "\n"
	for _, element := range value.Elements {
		text += textOf(element)
	}
	return text
}

// nodeKey creates a node certificate, and returns its directory and a line of its private key.
func nodeKey(t *testing.T) (dir, key string) {
	t.Helper()
	dir = t.TempDir()
	ca, _, err := authority.Open(dir, "nodes-ca", "nodes")
	if err == nil {
		err = ca.Issue(filepath.Join(dir, "node"), authority.Request{
			Hosts: []string{"127.0.0.1"}, URI: peer.RoleURI("coordd"), Life: time.Hour,
		})
	}
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(dir, "node.key"))
	lines := strings.Split(string(text), "\n")
	if err != nil || len(lines) < 3 || len(lines[1]) < 32 {
		t.Fatalf("no key was written: %v", err)
	}
	return dir, lines[1]
}

// Passwords, session secrets and keys appear neither in the debug log nor in any reply to an
// operator.
func TestSecretsAreNeverDisclosed(t *testing.T) {
	t.Parallel()
	const password, wrong = "planted-password", "planted-guess"
	gossip := base64.StdEncoding.EncodeToString([]byte("planted-gossip-key-of-32-bytes!!"))
	config := filepath.Join(t.TempDir(), "node.toml")
	if err := os.WriteFile(config, fmt.Appendf(nil, "gossip-key = %q\n", gossip), 0o600); err != nil {
		t.Fatal(err)
	}
	certificates, key := nodeKey(t)
	log := &syncBuffer{}
	s := serveUsers(t, "operator ops:"+password+"\n", log, "--log-level", "debug", "--config", config,
		"--gossip-addr", "127.0.0.1:0", "--peer-tls-cert", filepath.Join(certificates, "node.pem"),
		"--peer-tls-key", filepath.Join(certificates, "node.key"),
		"--peer-tls-ca", filepath.Join(certificates, "nodes-ca.pem"))
	login := []string{"AUTH", "ops", password}
	opened := s.command(t, login, []string{"HELLO", "3"}, []string{"SESSION.OPEN"})
	id, _ := opened.Lookup("session")
	secret, _ := opened.Lookup("secret")
	if len(secret.Text) == 0 {
		t.Fatalf("a session is opened with %v", opened)
	}
	outputs := map[string]string{
		"the error of a wrong password": string(s.command(t, []string{"AUTH", "ops", wrong}).Text),
	}
	for _, words := range [][]string{
		{"SESSION.RENEW", string(id.Text), string(secret.Text)},
		{"LOCK.ACQUIRE", "job", "SESSION", string(id.Text), string(secret.Text)},
		{"LOCK.FORCE", "job", "REASON", "test"}, {"SESSION.LIST"}, {"SESSION.INFO", string(id.Text)},
		{"ACL", "LIST"}, {"ACL", "GETUSER", "ops"}, {"CLIENT", "LIST"}, {"SLOWLOG", "GET", "-1"},
		{"CONFIG", "GET", "*"}, {"INFO"}, {"COORDD.STATUS"}, {"EVENTS.READ", "0-0"},
	} {
		outputs[strings.Join(words[:1], " ")] += textOf(s.command(t, login, words))
	}
	for _, path := range []string{"/metrics", "/status", "/version", "/v1/sessions", "/v1/nodes"} {
		outputs[path] = s.read(t, path, "ops", password)
		outputs[path+" for a wrong password"] = s.read(t, path, "ops", wrong)
	}
	outputs["the log"] = log.String()
	if !strings.Contains(outputs["the log"], "part=audit") ||
		!strings.Contains(outputs["/metrics"], "coordd_") {
		t.Error("the audit log or the metrics are missing")
	}
	for where, text := range outputs {
		for what, planted := range map[string]string{
			"the password": password, "a guess": wrong, "the session's secret": string(secret.Text),
			"the gossip key": gossip, "the gossip key's bytes": "planted-gossip", "the TLS key": key,
		} {
			if strings.Contains(text, planted) {
				t.Errorf("%s discloses %s", where, what)
			}
		}
	}
}
