//go:build integration

package tidy

import (
	"bytes"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// A committed binary stays in every clone forever.
func TestNoBinaryIsTracked(t *testing.T) {
	root := filepath.Join("..", "..")
	list, err := exec.Command("git", "-C", root, "ls-files", "-z").Output()
	if err != nil {
		t.Skipf("not a git checkout: %v", err)
	}
	for name := range bytes.SplitSeq(bytes.TrimRight(list, "\x00"), []byte{0}) {
		file, err := os.Open(filepath.Join(root, string(name)))
		if err != nil {
			continue // deleted but not yet committed
		}
		header := make([]byte, 4)
		_, _ = io.ReadFull(file, header)
		_ = file.Close()
		if isExecutable(header) {
			t.Errorf("%s is a binary: git rm it", name)
		}
	}
}

// isExecutable recognizes Linux, Windows and macOS executables by their first bytes.
func isExecutable(header []byte) bool {
	for _, magic := range []string{"\x7fELF", "MZ", "\xcf\xfa\xed\xfe", "\xca\xfe\xba\xbe"} {
		if bytes.HasPrefix(header, []byte(magic)) {
			return true
		}
	}
	return false
}
