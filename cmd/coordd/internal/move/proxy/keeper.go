package proxy

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/move"
)

// The proxy learns of a waiting switch from events. It also asks at these intervals, in case the
// node that sends the events has stalled.
const (
	pollInterval       = time.Second
	pausedPollInterval = 50 * time.Millisecond
)

// keeper obtains one permit after another.
type keeper struct {
	*Proxy
	cluster *client.Client
	// queueChanged is notified when a switch may have joined or left the lock's queue.
	queueChanged chan struct{}
	failure      string // the last one that was logged
}

func (p *Proxy) keepPermit(ctx context.Context) {
	k := &keeper{Proxy: p, queueChanged: make(chan struct{}, 1)}
	for k.cluster == nil {
		var err error
		if k.cluster, err = client.Dial(ctx, p.Cluster); ctx.Err() != nil {
			return
		} else if err != nil {
			k.fail(ctx, err)
		}
	}
	defer func() { _ = k.cluster.Close() }()
	var helpers sync.WaitGroup
	defer helpers.Wait()
	helpers.Go(func() { k.watchQueue(ctx) })
	helpers.Go(func() { p.writeReports(ctx, k.cluster) })
	for ctx.Err() == nil {
		k.fail(ctx, k.runSession(ctx))
	}
}

func (k *keeper) fail(ctx context.Context, err error) {
	k.gate.close(err.Error())
	if ctx.Err() == nil && err.Error() != k.failure {
		k.failure = err.Error()
		k.Logger.Warn("no permit; requests on moved names fail", "error", err)
	}
	if errors.Is(err, move.ErrNoMove) {
		sleep(ctx, pollInterval)
	}
	sleep(ctx, retryInterval)
}

func (k *keeper) watchQueue(ctx context.Context) {
	for ctx.Err() == nil {
		for event, err := range k.cluster.Watch(ctx, client.WatchOptions{
			Names: []string{k.Record.Lock()},
		}) {
			if err != nil || event.Mode == client.ModeExclusive {
				notify(k.queueChanged)
			}
		}
		sleep(ctx, retryInterval)
	}
}

// runSession holds permits until the session or the Redis primary is lost. The session's metadata
// tells a switch which Redis process this proxy uses.
func (k *keeper) runSession(ctx context.Context) error {
	if _, err := k.readRecord(ctx); err != nil {
		return err
	}
	runID, replaced := k.control.primary()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(replaced, func() { cancel(context.Cause(replaced)) })()
	session, err := k.cluster.OpenSession(ctx, client.SessionOptions{
		TTL: k.PermitTTL, Name: k.Record.Label() + k.ID, Metadata: runID,
	})
	if err != nil {
		return err
	}
	defer func() {
		closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		_ = session.Close(closing) // otherwise it expires
	}()
	for {
		held, err := session.RWLock(k.Record.Lock()).RLock(ctx)
		if err == nil {
			err = held.Do(ctx, func(ctx context.Context, _ uint64) error { return k.hold(ctx, held) })
		}
		if err != nil {
			return err
		}
	}
}

func (k *keeper) readRecord(ctx context.Context) (move.Record, error) {
	record, err := move.Read(ctx, k.cluster, k.Record.Name)
	if err == nil && record.Created != k.Record.Created {
		err = fmt.Errorf("%w: %q was created again; restart this proxy", move.ErrNoMove, record.Name)
	}
	return record, err
}

// hold serves under one permit. It returns nil when a switch waits and no reply is outstanding.
func (k *keeper) hold(ctx context.Context, held *client.Held) error {
	record, err := k.readRecord(ctx)
	if err != nil {
		return err
	}
	p := &permit{
		remaining: held.Remaining, side: record.Side, since: record.Since,
		unused: make(chan struct{}, 1),
	}
	if side, _ := k.gate.state(); side != p.side || k.failure != "" {
		k.Logger.Info("permit granted", "side", p.side)
	}
	k.failure = ""
	const switching = "a switch is in progress"
	defer k.gate.close(switching)
	for paused := false; ; {
		interval := pollInterval
		switch {
		case paused:
			k.gate.close(switching)
			if !k.gate.inUse(p) {
				return nil
			}
			interval = pausedPollInterval
		case p.side == move.Unknown:
			k.gate.close("the move has no side since a restore; see coordd move resolve")
		default:
			k.gate.open(p)
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-p.unused:
			continue
		case <-k.queueChanged:
		case <-time.After(interval):
		}
		// While the lock is held shared, only an exclusive waiter can lead its queue.
		if info, err := k.cluster.Info(ctx, k.Record.Lock()); err == nil {
			paused = info.Queued > 0
		}
	}
}
