//go:build unix

package client_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/client/clienttest"
)

// A restarted process keeps its locks, but a concurrent process cannot take over the session.
func TestResumeSession(t *testing.T) {
	cluster := clienttest.Start(t)
	path := filepath.Join(t.TempDir(), "session")
	first := cluster.Client()
	session, held, err := first.ResumeSession(t.Context(), path,
		client.SessionOptions{TTL: 20 * time.Second})
	if err != nil || len(held) != 0 {
		t.Fatalf("a new file: %d holds, %v", len(held), err)
	}
	info, err := os.Stat(path)
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the file has mode %v (%v), want 0600", info.Mode(), err)
	}
	job := mustAcquire(t, session, "job")
	second := cluster.Client()
	if _, _, err := second.ResumeSession(t.Context(), path, client.SessionOptions{}); !errors.Is(err,
		client.ErrSessionInUse) {
		t.Errorf("concurrent ResumeSession: got %v, want ErrSessionInUse", err)
	}
	if job.Context().Err() != nil {
		t.Error("the first process lost its lock to the second")
	}
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	resumed, held, err := second.ResumeSession(t.Context(), path, client.SessionOptions{})
	if err != nil || len(held) != 1 || held[0].Token() != job.Token() || resumed.ID() != session.ID() {
		t.Fatalf("after the first process exited: %v, %v", held, err)
	}
	if err := resumed.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	fresh, held, err := second.ResumeSession(t.Context(), path, client.SessionOptions{})
	if err != nil || len(held) != 0 || fresh.ID() == session.ID() {
		t.Errorf("after the session was closed: session %v, %v, %v", fresh, held, err)
	}
}

// A file with other content is left unchanged, and a file that others can read is not used.
func TestResumeSessionRejectsBadFiles(t *testing.T) {
	c := clienttest.Start(t).Client()
	dir := t.TempDir()
	for name, test := range map[string]struct {
		text, wantErr string
		mode          os.FileMode
	}{
		"other.conf": {"endpoints: a\n", "not a session file", 0o600},
		"list.json":  {`["a"]`, "not a session file", 0o600},
		"open":       {"", "chmod 600", 0o644},
	} {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(test.text), test.mode); err != nil {
			t.Fatal(err)
		}
		if _, _, err := c.ResumeSession(t.Context(), path, client.SessionOptions{}); err == nil ||
			!strings.Contains(err.Error(), test.wantErr) {
			t.Errorf("%s: got %v, want %q", name, err, test.wantErr)
		}
		if text, err := os.ReadFile(path); err != nil || string(text) != test.text {
			t.Errorf("%s is now %q (%v)", name, text, err)
		}
	}
	if _, _, err := c.ResumeSession(t.Context(), dir, client.SessionOptions{}); err == nil {
		t.Error("a directory was accepted as a session file")
	}
}
