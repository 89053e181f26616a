//go:build integration && linux

package conformance

import (
	"context"
	"errors"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coordd/coordd/client"
)

// The default step "clients" runs these cases, so they must not assert a promised time.

func (r *run) goLocker() *client.Locker {
	r.Helper()
	app := r.cluster.App
	l, err := client.NewLocker(client.Options{
		Endpoints: r.cluster.Endpoints(), TLS: app.TLS, Username: app.User, Password: app.Password,
		DialTimeout: timeout,
	}, client.SessionOptions{TTL: timeout})
	r.must(err)
	r.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()
		r.must(l.Close(ctx))
	})
	return l
}

func TestRivalWithTheGoClient(t *testing.T) {
	each(t, func(r *run) {
		l, inGo := r.locker(), r.goLocker()
		var h *hold
		var first uint64
		r.must(inGo.Do(r.Context(), r.name, func(_ context.Context, token uint64) error {
			l.start(r.name, noWait).fails(busy)
			first, h = token, l.start(r.name)
			r.awaitQueued(r.name, 1)
			h.waiting()
			return nil
		}))
		if h.entered(); uint64(h.token) <= first {
			r.Errorf("token %d follows token %d", h.token, first)
		}
		err := inGo.TryDo(r.Context(), r.name, func(context.Context, uint64) error { return nil })
		if held, is := errors.AsType[*client.HeldError](err); !is || held.Token != uint64(h.token) {
			r.Errorf("TryDo gave %v, want that the lock is held with token %d", err, h.token)
		}
		h.leave(ok)
	})
}

func TestRivalWithTheCommand(t *testing.T) {
	each(t, func(r *run) {
		lock := func(wait time.Duration, program string) *exec.Cmd {
			command := exec.CommandContext(r.Context(), suite.binary,
				"lock", "--ttl", timeout.String(), "--wait", wait.String(), r.name, "--", program)
			command.Env = append(os.Environ(), r.cluster.Env(r.cluster.App)...)
			command.Stderr = r.Output()
			return command
		}
		l := r.locker()
		h := l.lock(r.name)
		const exitBusy = 75
		refused := lock(0, "true")
		if err := refused.Run(); refused.ProcessState.ExitCode() != exitBusy {
			r.Fatalf("the command ended with %v, want the exit code %d", err, exitBusy)
		}

		// cat holds the lock until its input ends.
		command := lock(timeout, "cat")
		input, err := command.StdinPipe()
		r.must(err)
		defer input.Close()
		r.must(command.Start())
		r.awaitQueued(r.name, 1)
		h.leave(ok)
		r.awaitQueued(r.name, 0)
		l.start(r.name, noWait).fails(busy)
		next := l.start(r.name)
		r.awaitQueued(r.name, 1)
		next.waiting()
		r.must(input.Close())
		r.must(command.Wait())
		next.entered().leave(ok)
	})
}

// One worker of each interface and one in Go get one partition each, and work on it with its token.
func TestAllClientsShareAPool(t *testing.T) {
	t.Parallel()
	r := newRun(t, suite.programs[0])
	r.user = poolUser
	partitions := len(suite.programs) + 1
	r.createPool(partitions)

	const goID = "go"
	tokensInGo := make([]atomic.Uint64, partitions)
	ctx, leave := context.WithCancel(r.Context())
	defer leave()
	inGo, left := r.goLocker().Client().Pool(r.name), make(chan error, 1)
	go func() {
		config := client.WorkerConfig{ID: goID, Session: client.SessionOptions{TTL: timeout}}
		left <- inGo.Run(ctx, config, func(ctx context.Context, partition int, token uint64) error {
			tokensInGo[partition].Store(token)
			<-ctx.Done()
			return nil
		})
	}()
	pools, members := map[string]pool{}, map[string]member{}
	for _, p := range suite.programs {
		other := *r
		other.program, other.worker = p, p.shared
		pools[p.name] = pool{other.locker(), partitions}
		members[p.name] = pools[p.name].run(fields{"worker": p.name})
	}

	first := pools[r.program.name]
	var shares map[string]int
	r.eventually("each worker has a partition", func() bool {
		shares = map[string]int{}
		for partition := range partitions {
			shares[text(first.ownerOf(partition), "owner")] = partition
		}
		delete(shares, "")
		return len(shares) == partitions
	})
	for _, id := range slices.Sorted(maps.Keys(shares)) {
		partition := shares[id]
		token := number(first.ownerOf(partition), "token")
		r.eventually(id+" works on its partition", func() bool {
			if id == goID {
				return tokensInGo[partition].Load() == uint64(token)
			}
			started := members[id].started()
			return started.Get("partition") == strconv.Itoa(partition) &&
				started.number("token") == token
		})
		for _, p := range pools {
			p.awaitRoute(partition, id)
		}
	}

	for id, p := range pools {
		p.close()
		members[id].ends(ok)
	}
	leave()
	r.must(<-left)
}
