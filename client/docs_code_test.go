//nolint:revive // the code is exactly what the pages print
package client_test

import (
	"context"
	"errors"
	"log"
	"math/rand/v2"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/client/clienttest"
)

// This file contains the code of docs/client*.md and docs/workers.md. The other docs tests run it.

func report(ctx context.Context, locker *client.Locker) error {
	return locker.Do(ctx, "nightly-report", func(ctx context.Context, token uint64) error {
		return writeReport(ctx, token)
	}, client.MaxHold(time.Hour))
}

func reportWithLock(ctx context.Context, locker *client.Locker) error {
	held, err := locker.Mutex("nightly-report").Lock(ctx)
	if err != nil {
		return err
	}
	return held.Do(ctx, writeReport)
}

func reportInTime(ctx context.Context, locker *client.Locker) error {
	waiting, stopWaiting := context.WithTimeout(ctx, 5*time.Second)
	defer stopWaiting()
	held, err := locker.Mutex("nightly-report", client.MaxHold(time.Minute)).Lock(waiting)
	if err != nil {
		return err
	}
	working, stopWorking := context.WithTimeout(ctx, 30*time.Second)
	defer stopWorking()
	return held.Do(working, writeReport)
}

func transfer(ctx context.Context, locker *client.Locker, from, to string) error {
	names := slices.Compact([]string{from, to}) // MultiLock refuses a repeated name.
	held, err := locker.MultiLock(names).Lock(ctx)
	if err != nil {
		return err
	}
	return held.Do(ctx, writeReport)
}

func transferNested(ctx context.Context, locker *client.Locker, from, to string) error {
	owner := client.Owner(strconv.FormatUint(rand.Uint64(), 36)) // new for each request
	return locker.Do(ctx, from, func(ctx context.Context, _ uint64) error {
		return locker.Do(ctx, to, writeReport, owner, client.Reentrant())
	}, owner, client.Reentrant())
}

func reportEachMinute(ctx context.Context, locker *client.Locker) {
	for {
		due := time.Now().UTC().Truncate(time.Minute).Add(time.Minute)
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Until(due)):
		}
		outcome, err := locker.Once(ctx, "report", due.Format(time.RFC3339), writeReport,
			client.MaxHold(20*time.Second), client.MaxWait(35*time.Second))
		if err != nil || outcome == client.RunningElsewhere {
			log.Print("the report may be missing: ", outcome, err)
		}
	}
}

func awaitCluster(ctx context.Context, locker *client.Locker) error {
	for {
		err := locker.Ready(ctx)
		if ctx.Err() != nil || !errors.As(err, new(*client.UnreachableError)) {
			return err
		}
		log.Print("waiting for coordd: ", err)
		time.Sleep(time.Second)
	}
}

func reportByPolling(ctx context.Context, locker *client.Locker, name string) error {
	for {
		held, err := locker.Mutex(name).TryLock(ctx)
		if err == nil {
			return held.Do(ctx, writeReport)
		}
		if !errors.As(err, new(*client.HeldError)) {
			return err
		}
		select {
		case <-time.After(50*time.Millisecond + rand.N(200*time.Millisecond)): // as redsync does
		case <-ctx.Done():
			return errors.Join(ctx.Err(), err)
		}
	}
}

func reportQuickly(ctx context.Context, locker *client.Locker, name string) error {
	held, err := locker.Mutex(name).Lock(ctx)
	if err != nil {
		return err
	}
	defer held.ReleaseLater()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	context.AfterFunc(held.Context(), func() { cancel(context.Cause(held.Context())) })

	err = writeReport(ctx, held.Token())
	if held.State() == client.StateLost {
		return errors.Join(err, client.ErrLost)
	}
	return err
}

func runService(ctx context.Context, options client.Options, address string) (err error) {
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	session := client.SessionOptions{Name: "scheduler@" + address}
	locker, err := client.NewLocker(options, session)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, locker.Close(ctx)) }()
	return locker.Client().Election("scheduler").Run(ctx, session, address, schedule)
}

func schedule(ctx context.Context, leadership *client.Leadership) error {
	for {
		if err := writeReport(ctx, leadership.Token()); err != nil {
			return err
		}
		select {
		case <-time.After(time.Minute):
		case <-ctx.Done():
			return nil
		}
	}
}

func awaitLeader(ctx context.Context, cluster *client.Client) (address string, err error) {
	for ctx.Err() == nil {
		for leader, err := range cluster.Election("scheduler").Observe(ctx) {
			if errors.As(err, new(*client.UnreachableError)) && !errors.Is(err, client.ErrClosed) {
				log.Print("waiting for coordd: ", err)
				time.Sleep(time.Second)
			} else if err != nil || !leader.Vacant() {
				return leader.Value, err
			}
		}
	}
	return "", ctx.Err()
}

func lead(ctx context.Context, cluster *client.Client, session *client.Session) error {
	leadership, err := cluster.Election("scheduler").Campaign(ctx, session, "10.0.0.1:80")
	if err != nil {
		return err
	}
	return leadership.Do(ctx, writeReport) // resigns when writeReport returns or panics
}

func run(
	ctx context.Context, cluster *client.Client, work func(*client.Session) error,
) (err error) {
	session, err := cluster.OpenSession(ctx, client.SessionOptions{})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, session.Close(ctx)) }()
	return work(session)
}

func resume(ctx context.Context, cluster *client.Client, file string) (*client.Held, error) {
	options := client.SessionOptions{TTL: 20 * time.Second}
	session, locks, err := cluster.ResumeSession(ctx, file, options)
	if err != nil {
		return nil, err
	}
	if len(locks) > 0 {
		return locks[0], nil // with the token that the previous process had
	}
	return session.Lock(ctx, "nightly-report")
}

func TestWorkStopsWhenItsLockIsLost(t *testing.T) {
	cluster := clienttest.Start(t)
	err := cluster.Locker().Do(t.Context(), "report", func(ctx context.Context, token uint64) error {
		cluster.CutOff()
		cluster.Advance(client.DefaultSessionTTL)
		cluster.Reconnect()
		<-ctx.Done()
		return writeReport(ctx, token)
	})
	if !errors.Is(err, client.ErrLost) {
		t.Errorf("Do returned %v, want ErrLost", err)
	}
}

type handler struct{}

func (handler) OnAssigned(ctx context.Context, partition int, token uint64) {
	// Load the partition's state. Do serves its keys after this returns.
}

func (handler) OnRevoked(ctx context.Context, partition int, token uint64) {
	// Flush the state if it was loaded. Then the partition moves.
}

func (handler) OnPrepare(ctx context.Context, partition int, from client.Member) {
	// Fill caches, from the database or from the worker at from.Address. Do not write.
}

func (handler) OnDiscard(partition int) {
	// The partition will not come after all. Drop what OnPrepare has loaded.
}

var _ client.PoolPreparer = handler{}

func forward(ctx context.Context, router *client.Router, key string,
	send func(ctx context.Context, address, incarnation, key string) error,
) error {
	return router.Do(ctx, key, func(ctx context.Context, to client.Route) error {
		return send(ctx, to.Owner.Address, to.Incarnation, key)
	})
}
