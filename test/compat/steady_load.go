package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/internal/testkit"
	"github.com/coordd/coordd/test/compat/resp"
)

// The clients of a steadyLoad. The Redis clients never retry a call.
const (
	goClient        = iota // coordd's Go client, with a session
	shortConnection        // a Redis client that connects for each lock
	longConnection         // a Redis client that keeps its connection until a call fails
	steadyClients
)

var steadyClientNames = [steadyClients]string{
	"Go client", "Redis, new connection", "Redis, kept connection",
}

// steadyPause is the time between two locks of one loop.
const steadyPause = 10 * time.Millisecond

// callCounts counts the lock calls of one client.
type callCounts struct{ calls, failed atomic.Int64 }

// steadyLoad takes and releases locks through one address while an operator works on the cluster.
// It also holds a native lock and a Redis lock all the time.
type steadyLoad struct {
	address string
	client  *client.Client
	session *client.Session
	kept    *client.Held
	counts  [steadyClients]callCounts
	stop    context.CancelFunc
	loops   sync.WaitGroup

	holders   atomic.Int32 // of the lock for which the Go client's loops compete
	lastToken atomic.Uint64

	mu         sync.Mutex
	violations []error
}

func startSteadyLoad(ctx context.Context, address string) (l *steadyLoad, err error) {
	l = &steadyLoad{address: address}
	if l.client, err = client.Dial(ctx, client.Options{Endpoints: []string{address}}); err != nil {
		return nil, err
	}
	if l.session, err = l.client.OpenSession(ctx, client.SessionOptions{}); err == nil {
		l.kept, err = l.session.Lock(ctx, "kept/native")
	}
	if err == nil {
		_, err = l.client.Do(ctx, "SET", "kept/redis", "holder", "PX", "3600000")
	}
	if err != nil {
		return nil, errors.Join(err, l.client.Close())
	}
	running, stop := context.WithCancel(ctx)
	l.stop = stop
	for range 2 {
		l.loops.Go(func() { l.loopNative(ctx, running) })
	}
	l.loops.Go(func() { l.loopRedis(running, shortConnection) })
	l.loops.Go(func() { l.loopRedis(running, longConnection) })
	return l, nil
}

func (l *steadyLoad) violate(format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.violations) < 10 {
		l.violations = append(l.violations, fmt.Errorf(format, args...))
	}
}

// count records a call, and reports whether it succeeded.
func (l *steadyLoad) count(kind int, err error) bool {
	l.counts[kind].calls.Add(1)
	if err != nil {
		l.counts[kind].failed.Add(1)
		if kind == goClient {
			l.violate("a call of the Go client failed: %w", err)
		}
	}
	return err == nil
}

// loopNative runs until running ends. Its calls use ctx, so that the last ones complete.
func (l *steadyLoad) loopNative(ctx, running context.Context) {
	for testkit.Sleep(running, steadyPause) == nil {
		held, err := l.session.Lock(ctx, "contended")
		if !l.count(goClient, err) {
			continue
		}
		if l.holders.Add(1) > 1 {
			l.violate("the lock has two holders, one of them with token %d", held.Token())
		}
		if last := l.lastToken.Swap(held.Token()); held.Token() <= last {
			l.violate("token %d was granted after token %d", held.Token(), last)
		}
		time.Sleep(steadyPause / 2)
		l.holders.Add(-1)
		l.count(goClient, held.Release(ctx))
	}
}

func (l *steadyLoad) loopRedis(ctx context.Context, kind int) {
	var conn *resp.Conn
	disconnect := func() {
		if conn != nil {
			_ = conn.Close()
			conn = nil
		}
	}
	defer disconnect()
	call := func(words ...string) (err error) {
		if conn == nil {
			if conn, err = resp.Dial(context.WithoutCancel(ctx), l.address); err != nil {
				return err
			}
		}
		if _, err = conn.Do(words...); err != nil {
			disconnect()
		}
		return err
	}
	for i := 0; testkit.Sleep(ctx, steadyPause) == nil; i++ {
		name := fmt.Sprintf("redis/%d/%d", kind, i)
		if l.count(kind, call("SET", name, "holder", "NX", "PX", "10000")) {
			l.count(kind, call("DEL", name))
		}
		if kind == shortConnection {
			disconnect()
		}
	}
}

// report describes the calls since the last report. A client without a successful call has shown
// nothing, which is a violation.
func (l *steadyLoad) report() (text string) {
	for kind := range l.counts {
		failed, calls := l.counts[kind].failed.Swap(0), l.counts[kind].calls.Swap(0)
		if calls <= failed {
			l.violate("%s: no call succeeded", steadyClientNames[kind])
		}
		text += fmt.Sprintf("    %-23s %d of %d lock calls failed\n", steadyClientNames[kind]+":",
			failed, calls)
	}
	return text
}

// finish stops the load, and returns all violations.
func (l *steadyLoad) finish(ctx context.Context) error {
	l.stop()
	l.loops.Wait()
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	checked, err := l.client.Check(ctx, client.Hold{Name: l.kept.Name(), Token: l.kept.Token()})
	if err != nil || !checked[0].Valid || l.session.Context().Err() != nil {
		l.violate("the native lock that was held all the time is lost: %+v, %v, %v", checked, err,
			context.Cause(l.session.Context()))
	}
	if value, err := l.client.Do(ctx, "GET", "kept/redis"); string(value.Text) != "holder" {
		l.violate("the Redis lock that was held all the time is lost: %q, %v", value.Text, err)
	}
	return errors.Join(append(l.violations, l.session.Close(ctx), l.client.Close())...)
}
