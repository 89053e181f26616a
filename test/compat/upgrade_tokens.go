package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"strings"

	"github.com/coordd/coordd/client"
)

// firstClockToken is below every token that comes from the clock.
const firstClockToken = 10_000_000_000_000

// keptLock is a lock that the release grants, and that stays held through the whole upgrade.
type keptLock struct {
	*client.Held
	client *client.Client
}

// takeKeptLock acquires the lock. The caller must close its client.
func takeKeptLock(ctx context.Context, address string) (keptLock, error) {
	conn, err := client.Dial(ctx, client.Options{Endpoints: []string{address}})
	if err != nil {
		return keptLock{}, err
	}
	session, err := conn.OpenSession(ctx, client.SessionOptions{})
	if err != nil {
		return keptLock{}, errors.Join(err, conn.Close())
	}
	held, err := session.Lock(ctx, "kept-through-upgrade")
	if err != nil {
		return keptLock{}, errors.Join(err, conn.Close())
	}
	return keptLock{held, conn}, nil
}

// raiseTokens runs the operator's command.
func (u *upgrade) raiseTokens(ctx context.Context) error {
	output, err := exec.CommandContext(ctx, u.current,
		"tokens", "raise", "--yes", "--endpoints", u.servers.Address).CombinedOutput()
	if err != nil {
		return fmt.Errorf("coordd tokens raise: %w: %s", err, output)
	}
	return nil
}

// checkRaise requires that a raise leaves the lock with its holder and token, and that the
// release's client can then acquire it with a raised token.
func (u *upgrade) checkRaise(ctx context.Context, s *setup, lock keptLock) error {
	if err := u.raiseTokens(ctx); err != nil {
		return err
	}
	if err := u.compareStates(ctx); err != nil {
		return err
	}
	reply, err := lock.client.Do(ctx, "FENCE", lock.Name())
	if err = errors.Join(err, context.Cause(lock.Context())); err != nil {
		return err
	}
	if token, _ := reply.Int(); uint64(token) != lock.Token() {
		return fmt.Errorf("the token of a held lock changed from %d to %d", lock.Token(), token)
	}
	if err := lock.Release(ctx); err != nil {
		return err
	}
	output, err := exec.CommandContext(ctx, u.released, "lock", "--endpoints", u.servers.Address,
		lock.Name(), "--", "printenv", "COORDD_FENCING_TOKEN").Output()
	if err != nil {
		return fmt.Errorf("coordd lock of the release: %w", err)
	}
	next, err := strconv.ParseUint(strings.TrimSpace(string(output)), 10, 64)
	if err != nil || next < firstClockToken {
		return fmt.Errorf("the next holder got the token %q, which is not raised", output)
	}
	s.printf("  raise: a held lock kept token %d, and its next holder got %d\n", lock.Token(), next)
	return nil
}
