package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/coordd/coordd/test/compat/lines"
)

// runHold takes the locks, and releases them when standard input ends. It first extends all but
// the first one. A lock that was lost meanwhile is no error. With watchdog, those locks are taken
// without a lease time, and only the library's own timer extends them.
func runHold(client lockClient, names []string, ttl time.Duration, watchdog bool) error {
	ctx := context.Background()
	var locks []heldLock
	for i, name := range names {
		if i > 0 && watchdog {
			ttl = -time.Millisecond
		}
		lock, err := client.Acquire(ctx, name, ttl)
		for errors.Is(err, errContended) {
			time.Sleep(100 * time.Millisecond)
			lock, err = client.Acquire(ctx, name, ttl)
		}
		if err != nil {
			return fmt.Errorf("acquire %s: %w", name, err)
		}
		held := line{Event: lines.Held, Name: keyOf(name, lock), Holder: lock.Holder()}
		if native, is := lock.(tokenHolder); is {
			held.Token = native.Token()
		} else if held.Token, err = integer(client.Do(ctx, "FENCE", held.Name)); err != nil {
			return fmt.Errorf("read the token of %s: %w", held.Name, err)
		}
		say(held)
		locks = append(locks, lock)
	}
	if _, err := io.Copy(io.Discard, os.Stdin); err != nil {
		return err
	}
	for i, lock := range locks {
		if i > 0 && watchdog {
			time.Sleep(3 * time.Second) // after a pause, its timer is overdue
			continue
		}
		if i > 0 && !has(client, fixed) {
			if err := lock.Extend(ctx); err != nil && !errors.Is(err, errNotOwned) {
				return fmt.Errorf("extend %s: %w", names[i], err)
			}
		}
		if err := lock.Release(ctx); err != nil && !errors.Is(err, errNotOwned) {
			return fmt.Errorf("release %s: %w", names[i], err)
		}
	}
	return nil
}
