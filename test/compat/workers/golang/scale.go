package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/rueidis"
	"github.com/redis/rueidis/rueidislock"
	"github.com/valkey-io/valkey-go"
	"github.com/valkey-io/valkey-go/valkeylock"
)

// runScale executes the commands described at foreign.Program, for one case at a time.
func runScale(arguments []string) error {
	if len(arguments) != 2 {
		return errors.New("scale takes the addresses and the lease in milliseconds")
	}
	address, _, _ := strings.Cut(arguments[0], ",")
	lease, err := time.ParseDuration(arguments[1] + "ms")
	if err != nil {
		return err
	}
	locks := &renewedLocks{address: address, lease: lease}
	commands := bufio.NewScanner(os.Stdin)
	for commands.Scan() {
		if count, err := locks.execute(strings.Split(commands.Text(), "\t")); err != nil {
			fmt.Printf("error\t%s\n", strings.ReplaceAll(err.Error(), "\n", " "))
		} else {
			fmt.Println(count)
		}
	}
	return commands.Err()
}

// renewedLocks is a set of rueidislock or valkeylock locks, which are renewed in the background.
type renewedLocks struct {
	address       string
	lease         time.Duration
	name          string
	holder, rival acquireFunc
	held          []context.Context
	releases      []context.CancelFunc
}

func (l *renewedLocks) execute(words []string) (int, error) {
	switch words[0] {
	case "acquire":
		size, err := strconv.Atoi(words[3])
		if err != nil {
			return 0, err
		}
		if l.holder, err = l.open(words[1]); err != nil {
			return 0, err
		}
		if l.rival, err = l.open(words[1]); err != nil {
			return 0, err
		}
		l.name = words[2]
		l.held, l.releases = make([]context.Context, size), make([]context.CancelFunc, size)
		return l.each(func(i int, name string) (ok bool, err error) {
			l.held[i], l.releases[i], err = l.holder(context.Background(), name)
			return true, err
		})
	case "contend":
		return l.each(func(_ int, name string) (bool, error) {
			_, release, err := l.rival(context.Background(), name)
			release()
			if errors.Is(err, rueidislock.ErrNotLocked) || errors.Is(err, valkeylock.ErrNotLocked) {
				return false, nil
			}
			return true, err
		})
	case "release":
		return l.each(func(i int, _ string) (bool, error) {
			defer l.releases[i]()
			return l.held[i].Err() == nil, nil
		})
	}
	return 0, fmt.Errorf("unknown command %q", words[0])
}

// open connects. It raises the per-key timeout, because a busy machine exceeds the default of 20
// ms.
func (l *renewedLocks) open(library string) (acquireFunc, error) {
	if library == "valkeylock" {
		locker, err := valkeylock.NewLocker(valkeylock.LockerOption{
			ClientOption: valkey.ClientOption{InitAddress: []string{l.address}},
			KeyValidity:  l.lease, TryNextAfter: l.lease,
		})
		if err != nil {
			return nil, err
		}
		return locker.TryWithContext, nil
	}
	locker, err := rueidislock.NewLocker(rueidislock.LockerOption{
		ClientOption: rueidis.ClientOption{InitAddress: []string{l.address}},
		KeyValidity:  l.lease, TryNextAfter: l.lease,
	})
	if err != nil {
		return nil, err
	}
	return locker.TryWithContext, nil
}

// each calls do concurrently for every lock and counts the true results.
func (l *renewedLocks) each(do func(i int, name string) (bool, error)) (int, error) {
	var next, count atomic.Int64
	var group sync.WaitGroup
	failures := make([]error, 64)
	for worker := range failures {
		group.Go(func() {
			for i := int(next.Add(1)) - 1; i < len(l.held); i = int(next.Add(1)) - 1 {
				ok, err := do(i, l.name+":"+strconv.Itoa(i))
				if err != nil {
					failures[worker] = err
					return
				}
				if ok {
					count.Add(1)
				}
			}
		})
	}
	group.Wait()
	return int(count.Load()), errors.Join(failures...)
}
