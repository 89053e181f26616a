package recipes

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/testkit/pages"
)

// The scripts of a rival. Redisson's locks are hashes, and its waiters expect a message.
const (
	acquireString = `return redis.call('SET', KEYS[1], 'rival', 'PX', 120000)`
	releaseString = `return assert(redis.call('DELIFEQ', KEYS[1], 'rival') == 1, 'lock lost')`
	acquireHash   = `redis.call('HSET', KEYS[1], 'mode', 'write', 'rival', 1)
		return redis.call('PEXPIRE', KEYS[1], 120000)`
	releaseHash = `assert(redis.call('HDEL', KEYS[1], 'mode', 'rival') == 2, 'lock lost')
		redis.call('PUBLISH', 'redisson_lock__channel:{' .. KEYS[1] .. '}', 0)
		return redis.call('PUBLISH', 'redisson_rwlock:{' .. KEYS[1] .. '}', 0)`
)

// runBesideRival starts a program while a rival holds its lock. The program must wait, and the
// rival must still have the lock when it releases it. The result is that of the program.
func runBesideRival(
	t *testing.T, shell pages.Shell, command, name string,
) (output string, succeeded bool) {
	t.Helper()
	cluster, _ := newSession(t)
	acquire, release := acquireString, releaseString
	if strings.Contains(command, "Redisson") {
		acquire, release = acquireHash, releaseHash
	}
	_, err := cluster.Do(t.Context(), "EVAL", acquire, "1", name)
	must(err)
	var asked atomic.Bool
	coorddLink.Intercept(func(data []byte) {
		if bytes.Contains(data, []byte(name)) {
			asked.Store(true)
		}
	})
	defer coorddLink.Intercept(nil)

	log, err := os.Create(filepath.Join(t.TempDir(), "output"))
	must(err)
	defer log.Close()
	readOutput := func() string {
		text, err := os.ReadFile(log.Name())
		must(err)
		return string(text)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	program := exec.CommandContext(ctx, "sh", "-c", "exec "+command)
	program.Dir, program.Stdout, program.Stderr = shell.Dir, log, log
	program.Env = append(slices.Clip(shell.Env), "PYTHONUNBUFFERED=1")
	must(program.Start())
	exited := make(chan error, 1)
	go func() { exited <- program.Wait() }()
	for ; !asked.Load() && len(exited) == 0; time.Sleep(50 * time.Millisecond) {
		info, err := cluster.Info(t.Context(), name)
		must(err)
		if info.Queued > 0 { // native clients do not use the link
			break
		}
	}
	time.Sleep(time.Second) // time in which a faulty program would go on
	if len(exited) > 0 || strings.Contains(readOutput(), withdrew) {
		t.Errorf("%s did not wait for the rival:\n%s", command, readOutput())
	}
	if _, err := cluster.Do(t.Context(), "EVAL", release, "1", name); err != nil {
		t.Error(err)
	}
	err = <-exited
	return readOutput(), err == nil
}

// runWithoutRelease makes coordd unreachable for a Redis client from one of its statements on.
func runWithoutRelease(
	t *testing.T, shell pages.Shell, command string, at pause,
) (output string, succeeded bool) {
	t.Helper()
	defer coorddLink.Mend()
	return runPaused(t, shell, command, at, coorddLink.Cut)
}
