// Package volume emulates a cloud volume: real ext4 with a journal, on a loop device whose writes
// take a fixed time. Writes may overlap, reads and flushes are not delayed, and neither bandwidth
// nor the rate of writes is limited. It needs Linux and root.
//
// The device's backing file is served from memory through FUSE by a child process. The child
// removes the volume when its standard input ends, so it does so even if the parent is killed.
package volume

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"time"
)

// childVariable is the environment variable that gives the child process its directory.
const childVariable = "COORDD_BENCH_VOLUME"

// The mount points within that directory.
const (
	fuseMount = "fuse"
	ext4Mount = "ext4"
)

// Volume is a mounted file system of 2 GiB. Its methods must not be called concurrently.
type Volume struct {
	// Dir is the mount point.
	Dir string

	delay    time.Duration
	child    *exec.Cmd
	requests io.WriteCloser // each line is the delay in nanoseconds
	replies  io.Reader      // each line is the number of writes
	stderr   bytes.Buffer
}

// ServeIfChild serves a volume and exits if Create has started this process. A program that calls
// Create must call it first in main or TestMain.
func ServeIfChild() {
	dir := os.Getenv(childVariable)
	if dir == "" {
		return
	}
	if err := serve(dir); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

// Check returns an error that names what this machine lacks for Create.
func Check() error {
	if runtime.GOOS != "linux" {
		return errors.New("emulated volumes need Linux")
	}
	if os.Geteuid() != 0 {
		return errors.New("emulated volumes need root, to mount file systems")
	}
	for _, device := range []string{"/dev/fuse", "/dev/loop-control"} {
		if _, err := os.Stat(device); err != nil {
			return fmt.Errorf("emulated volumes need the kernel modules fuse and loop: %w", err)
		}
	}
	for _, program := range []string{"mkfs.ext4", "losetup"} {
		if _, err := exec.LookPath(program); err != nil {
			return fmt.Errorf("emulated volumes need the Debian packages e2fsprogs and mount: %w", err)
		}
	}
	return nil
}

// Create mounts a volume below the directory parent. Its writes have no delay until SetDelay.
func Create(parent string) (*Volume, error) {
	if err := Check(); err != nil {
		return nil, err
	}
	v := &Volume{child: childCommand()}
	v.child.Stderr = &v.stderr
	var err error
	if v.requests, err = v.child.StdinPipe(); err != nil {
		return nil, err
	}
	if v.replies, err = v.child.StdoutPipe(); err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp(parent, "volume-")
	if err != nil {
		return nil, err
	}
	v.Dir = filepath.Join(dir, ext4Mount)
	v.child.Env = append(os.Environ(), childVariable+"="+dir)
	if err := v.child.Start(); err != nil {
		return nil, errors.Join(err, os.Remove(dir))
	}
	if _, err := v.Writes(); err != nil { // the first reply follows the mount
		return nil, errors.Join(v.Close(), err)
	}
	return v, nil
}

// SetDelay sets the least time that each later write to the device takes.
func (v *Volume) SetDelay(delay time.Duration) error {
	v.delay = delay
	_, err := v.Writes()
	return err
}

// Writes returns the number of writes to the device so far. One write has at most 1 MiB.
func (v *Volume) Writes() (count uint64, err error) {
	if _, err = fmt.Fprintln(v.requests, int64(v.delay)); err == nil {
		_, err = fmt.Fscanln(v.replies, &count)
	}
	if err != nil {
		return 0, fmt.Errorf("the process that serves %s has exited: %w", v.Dir, err)
	}
	return count, nil
}

// Close removes the volume with its data, its device and its directories.
func (v *Volume) Close() error {
	_ = v.requests.Close() // Wait reports the result
	if err := v.child.Wait(); err != nil {
		err = fmt.Errorf("emulated volume: %w: %s", err, bytes.TrimSpace(v.stderr.Bytes()))
		return errors.Join(err, remove(filepath.Dir(v.Dir)))
	}
	return nil
}
