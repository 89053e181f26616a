//go:build integration && linux

package platform

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/coordd/coordd/internal/testkit"
	"github.com/coordd/coordd/internal/testkit/process"
)

// instance is a container with its own address and volume.
type instance struct {
	name, address string
	root, volume  string
	environment   []string
	olderCommand  []string // if set, it runs an older release, whose health is not checked

	node      *process.Process
	unwatch   context.CancelFunc // ends the health checks, and expects the node's exit
	stopGate  func()             // returns when the gate has exited
	frozen    atomic.Bool        // its health check must fail
	healthy   atomic.Bool        // its health check has passed once
	unhealthy atomic.Bool        // the platform would replace it
}

func (i *instance) String() string { return i.name }

// advertiseAddress adds the variables that a node without the setting voters needs.
func (i *instance) advertiseAddress() {
	ports := map[string]string{"HTTP": httpPort, "PEER": peerPort, "GOSSIP": gossipPort}
	for name, port := range ports {
		i.environment = append(i.environment, "COORDD_ADVERTISE_"+name+"_ADDR="+i.address+":"+port)
	}
}

// createImage completes the root that all instances share.
func (s *service) createImage() {
	must(s.t, run("install", "-m", "755", *program, s.path("image/coordd")))
	for _, dir := range []string{"proc", s.template.volume} {
		must(s.t, os.MkdirAll(s.path("image", dir), 0o755))
	}
}

// newInstance creates an instance with the current bundle, but does not start its node.
func (s *service) newInstance() *instance {
	s.created++
	name := fmt.Sprint("i", s.created)
	i := &instance{
		name: name, address: s.newAddress(name), environment: s.environment(),
		root: s.path("roots", name), volume: s.path("volumes", name), stopGate: func() {},
	}
	must(s.t, os.MkdirAll(i.root, 0o755))
	must(s.t, os.MkdirAll(i.volume, 0o755))
	must(s.t, run("chown", s.template.user, i.volume))
	s.mount(s.path("image"), i.root, "", syscall.MS_BIND)
	s.mount("", i.root, "", syscall.MS_BIND|syscall.MS_REMOUNT|syscall.MS_RDONLY)
	s.mount(i.volume, i.root+s.template.volume, "", syscall.MS_BIND)
	s.mount("proc", i.root+"/proc", "proc", 0)
	return i
}

// environment returns all variables of a container that starts now.
func (s *service) environment() []string {
	bundle := s.template.container.Secrets[0].Name + "=" + s.deployedBundle()
	return append(slices.Clone(s.template.environment), bundle)
}

func (s *service) mount(source, target, kind string, flags uintptr) {
	s.t.Helper()
	if err := syscall.Mount(source, target, kind, flags, ""); err != nil {
		s.t.Fatalf("mount %s at %s: %v", source, target, err)
	}
}

// inContainer returns the words that run a command with the root, the user, the host name and only
// the variables of an instance. Each program replaces the one before it, so the node gets signals.
func (s *service) inContainer(i *instance, command ...string) []string {
	chroot, err := exec.LookPath("chroot")
	if err != nil {
		s.faultf("%v", err)
	}
	return slices.Concat(
		[]string{"unshare", "--uts", "sh", "-c", `echo "$0" >/proc/sys/kernel/hostname && exec "$@"`},
		[]string{i.name, "env", "-i"}, i.environment,
		[]string{chroot, "--userspec", s.template.user, "--groups", "", i.root}, command)
}

// serve starts the node of an instance, and watches it as the platform would.
func (s *service) serve(i *instance) {
	words := s.inContainer(i, "/coordd", "serve")
	if i.olderCommand != nil {
		words = s.inContainer(i, i.olderCommand...)
	}
	if *syncDelay > 0 {
		// With -D, the node stays the child of this process. With the filter, only syncs stop it.
		words = append([]string{
			"strace", "-D", "-f", "-qq", "--seccomp-bpf", "-e", "signal=none",
			"-e", "trace=fsync,fdatasync", "-A", "-o", s.path("volumes", i.name+".syncs"),
			"-e", fmt.Sprint("inject=fsync,fdatasync:delay_exit=", syncDelay.Microseconds()),
		}, words...)
	}
	must(s.t, s.network.Inside(i.name, func() (err error) {
		i.node, err = s.processes.Start(process.Spec{Name: i.name, Path: words[0], Args: words[1:]})
		return err
	}))
	var ctx context.Context
	ctx, i.unwatch = context.WithCancel(s.ctx)
	node := i.node
	if i.olderCommand == nil {
		s.background.Go(func() { s.watchHealth(ctx, i, node) })
	}
	s.background.Go(func() {
		select {
		case <-ctx.Done():
		case <-node.Exited():
			if ctx.Err() == nil && !s.mayExit.Load() {
				s.faultf("%s has exited by itself:\n%s", i, node.LogTail(5))
			}
		}
	})
}

// checkHealth runs the container's health check once.
func (s *service) checkHealth(ctx context.Context, i *instance) error {
	check := s.template.container.HealthCheck
	if check.Command[0] != "CMD" {
		return fmt.Errorf("the image has no shell for %v", check.Command)
	}
	ctx, cancel := context.WithTimeout(ctx, seconds(check.Timeout))
	defer cancel()
	words := s.inContainer(i, check.Command[1:]...)
	return s.network.Inside(i.name, func() error {
		output, err := exec.CommandContext(ctx, words[0], words[1:]...).CombinedOutput()
		if err != nil {
			return fmt.Errorf("%v in %s: %w: %s", check.Command[1:], i, err, output)
		}
		return nil
	})
}

// watchHealth follows ECS: failures in the start period count only after a success.
func (s *service) watchHealth(ctx context.Context, i *instance, node *process.Process) {
	check := s.template.container.HealthCheck
	countFrom, failures := time.Now().Add(seconds(check.StartPeriod)), 0
	for testkit.Sleep(ctx, seconds(check.Interval)) == nil {
		err := s.checkHealth(ctx, i)
		switch {
		case ctx.Err() != nil || !node.Running():
			return
		case err == nil:
			countFrom, failures = time.Time{}, 0
			i.healthy.Store(true)
		case time.Now().After(countFrom):
			failures++
		}
		if failures == check.Retries {
			i.unhealthy.Store(true)
			if !i.frozen.Load() {
				s.faultf("the platform would replace a running node: %v", err)
			}
			return
		}
	}
}

// signalAndWait stops a node as the platform does. The node must exit in time, and with 0.
func (s *service) signalAndWait(i *instance) {
	i.unwatch()
	begun := time.Now()
	i.stopGate() // the agent first stops the containers that depend on the node
	i.node.Stop(seconds(s.template.container.StopTimeout))
	took := time.Since(begun)
	if err := i.node.Wait(context.Background()); err != nil {
		s.faultf("%.1f s after SIGTERM, %v", took.Seconds(), err)
	}
	s.logf("%s has stopped in %.1f s", i, took.Seconds())
	s.mu.Lock()
	defer s.mu.Unlock()
	s.longestStop = max(s.longestStop, took)
}

// destroy ends an instance without a packet, and deletes its volume.
func (s *service) destroy(i *instance) {
	i.unwatch()
	if err := silence(i.address); err != nil {
		s.faultf("%v", err)
	}
	i.node.Kill()
	i.stopGate()
	s.background.Go(func() {
		if testkit.Sleep(s.ctx, s.template.recordTTL) == nil {
			s.zone.remove(i.address)
		}
		_ = syscall.Unmount(i.root, syscall.MNT_DETACH) // otherwise it ends with the namespace
		os.RemoveAll(i.volume)
	})
}

// delayedSyncs counts the syncs that -sync-delay has slowed.
func (s *service) delayedSyncs() (n int) {
	files, _ := filepath.Glob(s.path("volumes", "*.syncs")) // the pattern is valid
	for _, file := range files {
		n += strings.Count(readFile(s.t, file), "(DELAYED)")
	}
	return n
}
