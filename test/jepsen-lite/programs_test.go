//go:build integration

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"github.com/coordd/coordd/internal/testkit"
)

// programFolder holds the binaries that the tests share.
var programFolder string

func TestMain(m *testing.M) {
	var err error
	if programFolder, err = os.MkdirTemp("", "jepsen-lite-test-"); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	defer func() { _ = os.RemoveAll(programFolder) }()
	testkit.ResetChildSignals()
	m.Run()
}

var buildPrograms = sync.OnceValues(func() ([]byte, error) {
	return exec.Command("go", "build", "-o", programFolder, ".", "../../cmd/coordd").CombinedOutput()
})

// linkProgram links jepsen-lite or coordd into folder and returns its path. The tests find their
// processes by the folder in the command line, so they cannot run the shared file directly.
func linkProgram(t *testing.T, folder, name string) string {
	t.Helper()
	if output, err := buildPrograms(); err != nil {
		t.Fatalf("go build: %v\n%s", err, output)
	}
	path := filepath.Join(folder, name)
	if err := os.Link(filepath.Join(programFolder, name), path); err != nil {
		t.Fatal(err)
	}
	return path
}
