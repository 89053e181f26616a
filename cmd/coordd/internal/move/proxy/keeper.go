package proxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/move"
	"github.com/coordd/coordd/cmd/coordd/internal/move/routing"
	"github.com/coordd/coordd/internal/syncutil"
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
	for ctx.Err() == nil {
		if cluster, password, err := p.dialCluster(ctx); err != nil {
			k.fail(ctx, err)
		} else {
			k.cluster = cluster
			k.runClient(ctx, password)
		}
	}
}

func (p *Proxy) dialCluster(ctx context.Context) (_ *client.Client, password string, _ error) {
	settings := p.Cluster
	password = p.ClusterPassword.Get()
	settings.Password = cmp.Or(password, settings.Password)
	cluster, err := client.Dial(ctx, settings)
	return cluster, password, err
}

// runClient returns when the proxy stops, or when coordd has accepted a new password.
func (k *keeper) runClient(ctx context.Context, password string) {
	defer func() { _ = k.cluster.Close() }()
	current, outdated := context.WithCancel(ctx)
	var helpers sync.WaitGroup
	helpers.Go(func() { k.watchQueue(current) })
	helpers.Go(func() { k.writeReports(current, k.cluster) })
	helpers.Go(func() {
		defer outdated()
		for ; ctx.Err() == nil; syncutil.Sleep(ctx, pollInterval) {
			if k.ClusterPassword.Get() == password {
				continue
			}
			if cluster, _, err := k.dialCluster(ctx); err == nil {
				_ = cluster.Close()
				return
			}
		}
	})
	for current.Err() == nil {
		if err := k.runSession(ctx, current); err != nil {
			k.fail(ctx, err)
		}
	}
	helpers.Wait()
}

func (k *keeper) fail(ctx context.Context, err error) {
	reason := err.Error()
	if _, unreachable := errors.AsType[*client.UnreachableError](err); unreachable {
		reason = "coordd is unreachable or has no leader" // the error describes the proxy's own request
	}
	k.gate.close(reason)
	if ctx.Err() == nil && err.Error() != k.failure {
		k.failure = err.Error()
		k.Logger.Warn("no permit; requests on moved names fail", "error", err)
	}
	if errors.Is(err, move.ErrNoMove) {
		syncutil.Sleep(ctx, pollInterval)
	}
	syncutil.Sleep(ctx, retryInterval)
}

func (k *keeper) watchQueue(ctx context.Context) {
	for ctx.Err() == nil {
		for event, err := range k.cluster.Watch(ctx, client.WatchOptions{
			Names: []string{k.Record.Lock()},
		}) {
			k.noteOwnRequest("watch for a switch", err)
			if err != nil || event.Mode == client.ModeExclusive {
				syncutil.Signal(k.queueChanged)
			}
		}
		syncutil.Sleep(ctx, retryInterval)
	}
}

// runSession holds permits until the session is lost. It returns nil, after the outstanding
// replies, when current has ended or Redis has failed over. The session's metadata tells a switch
// which Redis process this proxy uses.
func (k *keeper) runSession(ctx, current context.Context) error {
	if _, err := k.readRecord(ctx); err != nil {
		return err
	}
	runID, replaced := k.control.primary()
	current, cancel := context.WithCancel(current)
	defer cancel()
	defer context.AfterFunc(replaced, cancel)()
	defer context.AfterFunc(current, func() { syncutil.Signal(k.queueChanged) })()
	session, err := k.cluster.OpenSession(ctx, client.SessionOptions{
		TTL: k.PermitTTL, Name: k.Record.Label() + k.ID, Metadata: runID,
	})
	if err != nil {
		return err
	}
	defer func() {
		closing, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		if ctx.Err() != nil {
			k.observed.update(func(r *move.Report) { r.Stopped = true })
			_ = k.writeReport(closing, k.cluster) // otherwise the proxy counts as unreachable
		}
		_ = session.Close(closing) // otherwise it expires
	}()
	for current.Err() == nil {
		held, err := session.RWLock(k.Record.Lock()).RLock(ctx)
		if err == nil {
			err = held.Do(ctx, func(ctx context.Context, _ uint64) error {
				return k.hold(ctx, current, held)
			})
		}
		if err == nil {
			// Do ignores a refused release. The permit then blocks switches until the session ends.
			err = held.Release(ctx)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (k *keeper) readRecord(ctx context.Context) (move.Record, error) {
	record, err := move.Read(ctx, k.cluster, k.Record.Name)
	if err == nil && record.Created != k.Record.Created {
		err = fmt.Errorf("%w: %q was created again; restart this proxy", move.ErrNoMove, record.Name)
	}
	if err == nil {
		k.setRecord(record)
	}
	return record, err
}

// hold serves under one permit. It returns nil when a switch waits and no reply is outstanding.
func (k *keeper) hold(ctx, current context.Context, held *client.Held) error {
	record, err := k.readRecord(ctx)
	if err != nil {
		return err
	}
	p := &permit{
		remaining: held.Remaining, table: routing.NewTable(record),
		unused: make(chan struct{}, 1),
	}
	if side, _ := k.gate.state(); side != record.Side || k.failure != "" {
		k.Logger.Info("permit granted", "side", record.Side)
	}
	k.failure = ""
	const switching = "a switch is in progress"
	defer k.gate.close(switching)
	for paused := false; ; {
		interval := pollInterval
		switch {
		case paused || current.Err() != nil:
			k.gate.close(switching)
			if !k.gate.inUse(p) {
				return nil
			}
			interval = pausedPollInterval
		case record.Side == move.Unknown:
			k.gate.close("the move has no side since a restore; see coordd move resolve")
		default:
			k.gate.open(p, k.pauses.Now())
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-p.unused:
			continue
		case <-k.queueChanged:
		case <-time.After(interval):
			if !paused {
				_, _ = k.readRecord(ctx) // for added prefixes; the next interval tries again
			}
		}
		// While the lock is held shared, only an exclusive waiter can lead its queue.
		info, err := k.cluster.Info(ctx, k.Record.Lock())
		k.noteOwnRequest("look for a switch", err)
		if err == nil {
			paused = info.Queued > 0
		}
	}
}
