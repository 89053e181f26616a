package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"

	"golang.org/x/sys/unix"
)

// isolated is true where pages run in their own network namespace, and may use any address.
const isolated = true

// insideVariable is set in the process that runs inside the network namespace.
const insideVariable = "COORDD_PAGES_NETWORK"

// isolateNetwork re-executes this program in a new network namespace that has only loopback. It
// reports whether this process is already inside.
func isolateNetwork(ctx context.Context) (inside bool, err error) {
	if os.Getenv(insideVariable) != "" {
		if err := loopbackUp(); err != nil {
			return false, fmt.Errorf("start loopback in a new network namespace: %w", err)
		}
		return true, os.Unsetenv(insideVariable)
	}
	if err := fillModuleCache(ctx); err != nil {
		return false, err
	}
	program, err := os.Executable()
	if err != nil {
		return false, err
	}
	child := exec.CommandContext(ctx, program, os.Args[1:]...)
	child.Env = append(os.Environ(), insideVariable+"=1")
	child.Stdin, child.Stdout, child.Stderr = os.Stdin, os.Stdout, os.Stderr
	child.Cancel = func() error { return child.Process.Signal(syscall.SIGTERM) }
	attributes := &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGTERM}
	if os.Getuid() != 0 {
		attributes.Cloneflags |= syscall.CLONE_NEWUSER
		attributes.UidMappings = []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}}
		attributes.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}}
	}
	child.SysProcAttr = attributes
	err = child.Run()
	var exit *exec.ExitError
	if errors.As(err, &exit) {
		os.Exit(max(1, exit.ExitCode())) // the child has printed the error
	}
	if err != nil {
		return false, fmt.Errorf("run in a new network namespace: %w", err)
	}
	return false, nil
}

// fillModuleCache downloads what the go commands of the pages need, because the namespace cannot
// reach a module proxy. "go doc" runs "go list -m all", which needs the metadata of all modules in
// the graph. "go mod download" fetches only the modules that a build uses.
func fillModuleCache(ctx context.Context) error {
	for _, arguments := range [][]string{{"mod", "download"}, {"list", "-m", "all"}} {
		command := exec.CommandContext(ctx, "go", arguments...)
		if output, err := command.CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w\n%s", command, err, output)
		}
	}
	return nil
}

func loopbackUp() (err error) {
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, unix.Close(socket)) }()
	request, err := unix.NewIfreq("lo")
	if err != nil {
		return err
	}
	request.SetUint16(unix.IFF_UP | unix.IFF_RUNNING)
	return unix.IoctlIfreq(socket, unix.SIOCSIFFLAGS, request)
}
