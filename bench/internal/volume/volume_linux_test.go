//go:build integration

package volume

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// ownerVariable makes the test binary create a volume in that directory and wait to be killed.
const ownerVariable = "COORDD_TEST_VOLUME_OWNER"

func TestMain(m *testing.M) {
	ServeIfChild()
	if parent := os.Getenv(ownerVariable); parent != "" {
		v, err := Create(parent)
		if err != nil {
			panic(err)
		}
		fmt.Println(v.Dir)
		_, _ = io.Copy(io.Discard, os.Stdin)
		_ = v.Close()
		return
	}
	m.Run()
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// parentDir returns a directory that must be empty when the test ends.
func parentDir(t *testing.T) string {
	t.Helper()
	if err := Check(); err != nil {
		t.Skip(err)
	}
	dir := t.TempDir()
	t.Cleanup(func() {
		for deadline := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
			entries, err := os.ReadDir(dir)
			must(t, err)
			if len(entries) == 0 {
				return
			}
			if time.Now().After(deadline) {
				t.Fatalf("left behind: %v", entries)
			}
		}
	})
	return dir
}

// expectDetach requires that the loop device mounted at dir has lost its file when the test ends.
func expectDetach(t *testing.T, dir string) {
	t.Helper()
	device, err := run("findmnt", "--noheadings", "--output", "SOURCE", dir)
	must(t, err)
	attached := func() bool {
		file, _ := os.ReadFile("/sys/block/" + filepath.Base(device) + "/loop/backing_file")
		path := strings.TrimSpace(string(file)) // lacks the mount point after a lazy unmount
		return strings.HasPrefix(path, filepath.Dir(dir)) || strings.HasPrefix(path, "/"+imageName)
	}
	if !attached() {
		t.Fatalf("%s is not attached", device)
	}
	t.Cleanup(func() {
		for deadline := time.Now().Add(time.Minute); attached(); time.Sleep(10 * time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatalf("%s is still attached", device)
			}
		}
	})
}

func TestWritesAreDelayedCountedAndJournalled(t *testing.T) {
	const delay, syncs = 2 * time.Millisecond, 50
	v, err := Create(parentDir(t))
	must(t, err)
	defer func() { must(t, v.Close()) }()
	expectDetach(t, v.Dir)
	must(t, v.SetDelay(delay))
	file, err := os.Create(filepath.Join(v.Dir, "log"))
	must(t, err)
	defer func() { must(t, file.Close()) }()
	// The first pass appends, which also writes the journal and its commit record.
	for _, want := range []uint64{3, 1} {
		before, err := v.Writes()
		must(t, err)
		for i := range int64(syncs) {
			began := time.Now()
			_, err := file.WriteAt([]byte{1}, i)
			must(t, errors.Join(err, syscall.Fdatasync(int(file.Fd()))))
			if took := time.Since(began); took < delay {
				t.Fatalf("a sync took only %v", took)
			}
		}
		after, err := v.Writes()
		if err != nil || (after-before)/syncs != want {
			t.Errorf("%d syncs took %d writes (%v), want %d each", syncs, after-before, err, want)
		}
	}
}

func TestVolumeIsRemovedWhenOwnerIsKilled(t *testing.T) {
	owner := exec.Command("/proc/self/exe")
	owner.Env = append(os.Environ(), ownerVariable+"="+parentDir(t))
	owner.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	_, err := owner.StdinPipe()
	must(t, err)
	stdout, err := owner.StdoutPipe()
	must(t, errors.Join(err, owner.Start()))
	dir, err := bufio.NewReader(stdout).ReadString('\n')
	must(t, err)
	expectDetach(t, strings.TrimSpace(dir))
	must(t, syscall.Kill(-owner.Process.Pid, syscall.SIGKILL))
	_ = owner.Wait() // reports the signal
}

func TestCloseRemovesVolumeOfKilledChild(t *testing.T) {
	v, err := Create(parentDir(t))
	must(t, err)
	expectDetach(t, v.Dir)
	must(t, v.child.Process.Kill())
	if v.Close() == nil {
		t.Error("Close did not report the failure")
	}
}

func TestFailedCreateNamesCauseAndLeavesNothing(t *testing.T) {
	parent, programs := parentDir(t), t.TempDir()
	script := []byte("#!/bin/sh\necho cannot format >&2\nexit 1\n")
	must(t, os.WriteFile(filepath.Join(programs, "mkfs.ext4"), script, 0o700))
	for path, want := range map[string]string{
		programs: "losetup", programs + ":" + os.Getenv("PATH"): "cannot format",
	} {
		t.Setenv("PATH", path)
		if _, err := Create(parent); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
