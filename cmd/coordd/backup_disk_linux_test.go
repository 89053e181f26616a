//go:build integration

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// On a full disk, backup and restore report the cause and leave no files behind.
func TestBackupAndRestoreOnFullDisk(t *testing.T) {
	disk := smallDisk(t, 8<<20)
	node := &servedNode{
		t: t, data: filepath.Join(t.TempDir(), "n1"), redis: freeAddress(t), logStore: "wal",
		stderr: os.Stderr,
	}
	node.start()
	node.ask("SET", "job", "me")
	good := filepath.Join(t.TempDir(), "good")
	backUp := func(path string) (string, error) {
		command := exec.Command("coordd", "backup", path, "--endpoints", node.redis)
		output, err := command.CombinedOutput()
		return string(output), err
	}
	if output, err := backUp(good); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	fill(t, filepath.Join(disk, "filler"))
	if output, err := backUp(filepath.Join(disk, "b")); err == nil ||
		!strings.Contains(output, "no space left on device") {
		t.Errorf("a backup on a full disk ends with %v: %s", err, output)
	}
	node.stop()
	command := exec.Command("coordd", "restore", good, "--grant-after=0s",
		"--data-dir", filepath.Join(disk, "d"))
	if output, err := command.CombinedOutput(); err == nil ||
		!strings.Contains(string(output), "the disk is full") {
		t.Errorf("a restore on a full disk ends with %v: %s", err, output)
	}
	if left, err := os.ReadDir(disk); err != nil || len(left) != 1 {
		t.Errorf("the full disk holds %v (%v)", left, err)
	}
}
