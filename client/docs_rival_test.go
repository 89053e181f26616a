package client_test

import (
	"context"
	"crypto/rand"
	"maps"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/client/clienttest"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

func TestDocsExamplesWaitForARival(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	examples := maps.Clone(docsExamples)
	examples["resume"] = docsExample{reportLock, func(ctx context.Context, l *client.Locker) error {
		// Each call needs its own file, because the session of the previous call is still open.
		held, err := resume(ctx, l.Client(), filepath.Join(dir, rand.Text()))
		if err != nil {
			return err
		}
		return held.Do(ctx, writeReport)
	}}
	for name, example := range examples {
		testsize.Sample(t, name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				nodes := clienttest.Start(t)
				example.waitsForRival(t, nodes.Session(), nodes.Locker())
			})
		})
	}
}

// waitsForRival calls the example twice. The first call must give up without working or harming
// the rival's lock. The second must work as soon as the rival has released it.
func (e docsExample) waitsForRival(t *testing.T, rival *client.Session, locker *client.Locker) {
	t.Helper()
	held := result(rival.Lock(t.Context(), e.lock))
	worked := false
	call := func() error {
		ctx, cancel := context.WithTimeout(t.Context(), 2*client.DefaultSessionTTL)
		defer cancel()
		return e.call(withReport(ctx, func(context.Context) error {
			worked = true
			return nil
		}), locker)
	}
	if err := call(); err == nil || worked {
		t.Fatalf("beside a rival: worked = %v, error = %v", worked, err)
	}
	time.Sleep(time.Second) // lets a release in the background arrive
	info := result(locker.Client().Info(t.Context(), e.lock))
	if err := held.Check(t.Context()); err != nil || info.Queued != 0 {
		t.Fatalf("the rival's lock has %d waiters and the error %v", info.Queued, err)
	}
	time.AfterFunc(time.Second, held.ReleaseLater)
	if err := call(); err != nil || !worked {
		t.Errorf("after the rival: worked = %v, error = %v", worked, err)
	}
}

// This test needs real time, because runService handles signals, which synctest does not allow.
func TestDocsServiceWaitsForARival(t *testing.T) {
	endpoint, stop := startExampleNode()
	defer stop()
	options := client.Options{Endpoints: []string{endpoint}}
	cluster := result(client.Dial(t.Context(), options))
	defer closeClient(t, cluster)
	rival := result(cluster.OpenSession(t.Context(), client.SessionOptions{TTL: time.Minute}))
	held := result(cluster.Election("scheduler").Campaign(t.Context(), rival, "10.0.0.2:80"))

	ctx, cancel := context.WithCancel(withReport(t.Context(), func(context.Context) error {
		t.Error("the service works while a rival leads")
		return nil
	}))
	done := make(chan error, 1)
	go func() { done <- runService(ctx, options, "10.0.0.1:80") }()
	for !t.Failed() && len(done) == 0 && result(cluster.Info(ctx, "scheduler")).Queued == 0 {
		time.Sleep(time.Millisecond)
	}
	cancel()
	must(<-done)
	must(held.Check(t.Context()))
}
