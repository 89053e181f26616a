package localcluster

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"time"

	"github.com/coordd/coordd/internal/testkit/process"
)

// RedisSpec describes a redis-server without persistence. It creates dir for the server's files,
// unless dir is empty. The settings ("--name", "value", ...) override the defaults. The error wraps
// [exec.ErrNotFound] if redis-server is not installed.
func RedisSpec(name, address, dir string, settings ...string) (process.Spec, error) {
	path, err := exec.LookPath("redis-server")
	if err != nil {
		return process.Spec{}, fmt.Errorf("%w (Debian: apt-get install redis-server)", err)
	}
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return process.Spec{}, err
	}
	args := []string{"--bind", host, "--port", port, "--save", ""}
	if dir != "" {
		args, err = append(args, "--dir", dir), os.MkdirAll(dir, 0o755)
	}
	return process.Spec{Name: name, Path: path, Args: append(args, settings...)}, err
}

// StartServer starts a process, and waits up to 30 seconds until it accepts TCP connections at
// all the addresses. The group owns the process, also after an error.
func StartServer(
	ctx context.Context, group *process.Group, spec process.Spec, addresses ...string,
) (*process.Process, error) {
	child, err := group.Start(spec)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for len(addresses) > 0 {
		address := addresses[0]
		if conn, err := new(net.Dialer).DialContext(ctx, "tcp", address); err == nil {
			_ = conn.Close() // nothing was sent
			addresses = addresses[1:]
			continue
		}
		select {
		case <-child.Exited():
			return child, fmt.Errorf("%s has exited:\n%s", spec.Name, child.LogTail(10))
		case <-ctx.Done():
			return child, fmt.Errorf("%s does not listen on %s: %w", spec.Name, address, context.Cause(ctx))
		case <-time.After(pollInterval):
		}
	}
	return child, nil
}
