//go:build unix

package peer

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/coordd/coordd/internal/syncutil"
)

func TestHangingCertificateFileDoesNotBlockConnections(t *testing.T) {
	dir := t.TempDir()
	files := TLS{
		CertFile: filepath.Join(dir, "cert"), KeyFile: filepath.Join(dir, "key"),
		CAFile: filepath.Join(dir, "ca"),
	}
	writeSelfSigned(t, files)
	s, err := newSecurity(&files, "test", hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	first := s.loaded.Load().config
	// Opening a FIFO blocks until it has a writer.
	if err := os.Remove(files.KeyFile); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Mkfifo(files.KeyFile, 0o600); err != nil {
		t.Fatal(err)
	}
	s.looked, s.stamp = time.Time{}, [3]time.Time{}
	returned := syncutil.WaitFor(20*time.Second, func() {
		for range 3 {
			if config, err := s.current(); config != first || err != nil {
				t.Errorf("want the previous configuration; the error is %v", err)
			}
		}
	})
	if !returned {
		t.Error("connections wait for the file")
	}
	if err := os.WriteFile(files.KeyFile, nil, 0o600); err != nil { // ends the read
		t.Error(err)
	}
}
