package volume

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// unmountTimeout is how long the users of a mount get to exit before it is detached.
const unmountTimeout = 5 * time.Second

func childCommand() *exec.Cmd {
	child := exec.Command("/proc/self/exe")
	child.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // Ctrl-C is for the parent
	return child
}

// serve mounts a volume in dir and answers the parent until standard input ends.
func serve(dir string) (err error) {
	signal.Ignore(syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE)
	defer func() { err = errors.Join(err, remove(dir)) }()
	fuseDir, ext4Dir := filepath.Join(dir, fuseMount), filepath.Join(dir, ext4Mount)
	if err := errors.Join(os.Mkdir(fuseDir, 0o700), os.Mkdir(ext4Dir, 0o700)); err != nil {
		return err
	}
	backing, err := mountImage(fuseDir)
	if err != nil {
		return fmt.Errorf("mount FUSE (a container must be privileged): %w", err)
	}
	defer backing.delay.Store(0)
	if err := mountExt4(filepath.Join(fuseDir, imageName), ext4Dir); err != nil {
		return err
	}
	for {
		var delay int64
		if n, _ := fmt.Scanln(&delay); n == 0 {
			return nil
		}
		backing.delay.Store(delay)
		fmt.Println(backing.writes.Load())
	}
}

// mountExt4 formats the file at path, and mounts it with default options through a loop device.
func mountExt4(path, dir string) (err error) {
	device, err := run("losetup", "--find", "--show", "--direct-io=on", path)
	if err != nil {
		return err
	}
	defer func() { // the kernel postpones this until the device is unmounted
		_, detachErr := run("losetup", "--detach", device)
		err = errors.Join(err, detachErr)
	}()
	// Lazy initialization would write to the device during the measurement.
	if _, err := run("mkfs.ext4", "-q", "-b", "4096", "-N", "4096", "-J", "size=16",
		"-E", "nodiscard,lazy_itable_init=0,lazy_journal_init=0", device); err != nil {
		return err
	}
	return os.NewSyscallError("mount ext4", syscall.Mount(device, dir, "ext4", 0, ""))
}

func run(program string, args ...string) (string, error) {
	var stderr strings.Builder
	command := exec.Command(program, args...)
	command.Stderr = &stderr
	output, err := command.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", program, err, stderr.String())
	}
	return strings.TrimSpace(string(output)), nil
}

// remove unmounts whatever is mounted in dir, and deletes it.
func remove(dir string) error {
	for _, name := range []string{ext4Mount, fuseMount} {
		path, deadline := filepath.Join(dir, name), time.Now().Add(unmountTimeout)
		for errors.Is(syscall.Unmount(path, 0), syscall.EBUSY) && time.Now().Before(deadline) {
			time.Sleep(10 * time.Millisecond)
		}
		_ = syscall.Unmount(path, syscall.MNT_DETACH) // RemoveAll fails if it stays mounted
	}
	return os.RemoveAll(dir)
}
