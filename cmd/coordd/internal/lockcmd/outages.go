package lockcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/remote"
	"github.com/coordd/coordd/cmd/coordd/internal/underlock"
	"github.com/coordd/coordd/internal/dial"
	"github.com/coordd/coordd/internal/options"
	"github.com/coordd/coordd/internal/syncutil"
)

// Pauses between attempts to reach a cluster that does not serve.
const (
	firstOutagePause = 100 * time.Millisecond
	lastOutagePause  = 5 * time.Second
)

// slowConnectLimit is how long the first connection waits for nodes that answer late.
const slowConnectLimit = 30 * time.Second

// outages decides how long a command waits for a cluster that does not serve.
type outages struct {
	reached  bool          // a node has answered, so the address is right
	maxPause time.Duration // between attempts; 0 means lastOutagePause

	slowLimit *time.Duration // if not nil, it lowers slowConnectLimit

	limited bool          // limit applies, until the first success
	limit   time.Duration // the value of --wait
	waited  time.Duration // the part of limit that failed attempts have used
}

// Connect connects to the cluster, and notes for RetryOutages whether a node has answered.
func (u *SessionFlags) Connect(ctx context.Context, where *remote.Flags) (*client.Client, error) {
	return u.outages.connect(ctx, func(ctx context.Context) (*client.Client, error) {
		return where.Connect(ctx, remote.Caller())
	})
}

// connect calls open, and calls it again with a deadline if the cluster is slow, which makes the
// client keep trying. The first call has none, so that a short --wait still tries every endpoint.
func (o *outages) connect(
	ctx context.Context, open func(context.Context) (*client.Client, error),
) (*client.Client, error) {
	began, limit := time.Now(), slowConnectLimit
	if o.slowLimit != nil {
		limit = min(limit, *o.slowLimit)
	}
	waitApplies := o.limited && o.limit > 0
	if waitApplies {
		limit = min(limit, o.limit-o.waited)
	}
	cluster, err := open(ctx)
	if errors.Is(err, dial.ErrSlow) && !o.reached && time.Since(began) < limit {
		bounded, cancel := context.WithDeadline(ctx, began.Add(limit))
		defer cancel()
		slow := err
		cluster, err = open(bounded)
		if err != nil && bounded.Err() != nil && ctx.Err() == nil {
			err = slow // it has the exit code and names every endpoint
		}
		if waitApplies {
			o.waited += time.Since(began)
		}
	}
	if _, answered := errors.AsType[*client.ServerError](err); answered || err == nil {
		o.reached = true
	}
	return cluster, err
}

// LimitRetryPause sets the longest pause between the attempts of RetryOutages.
func (u *SessionFlags) LimitRetryPause(limit time.Duration) { u.outages.maxPause = limit }

// RetryOutages makes take wait for a cluster that does not serve.
func (u *SessionFlags) RetryOutages(env *cli.Env, take underlock.Take) underlock.Take {
	return func(ctx context.Context) (lock underlock.Lock, environment []string, err error) {
		err = u.outages.retry(ctx, env.Stderr, u.Restart, func() (err error) {
			lock, environment, err = take(ctx)
			return err
		})
		return lock, environment, err
	}
}

// retry repeats attempt during an outage, and reports the first failure at once.
//
// While no node has answered, an outage looks like a wrong address. It is then waited for only with
// --restart or --wait, so that the cron jobs of a misconfigured machine do not pile up.
func (o *outages) retry(
	ctx context.Context, stderr io.Writer, restart bool, attempt func() error,
) error {
	began := time.Now()
	for pause := firstOutagePause; ; pause = min(2*pause, cmp.Or(o.maxPause, lastOutagePause)) {
		err := attempt()
		if err == nil {
			o.limited, o.waited = false, 0
			return nil
		}
		waits := o.reached || (restart || o.limited) && !dial.IsTLSFailure(err)
		left := o.limit - time.Since(began)
		if !waits || !isOutage(err) || ctx.Err() != nil || o.limited && left <= 0 {
			return err
		}
		if pause == firstOutagePause {
			_, _ = fmt.Fprintln(stderr, "coordd: waiting for the cluster:",
				options.HideCredentials(err.Error()))
		}
		delay := pause/2 + rand.N(pause/2) // standbys that started together do not return together
		if o.limited {
			delay = min(delay, left)
			o.waited = time.Since(began) + delay
		}
		syncutil.Sleep(ctx, delay)
	}
}

// isOutage reports whether an error says that the cluster cannot be reached, or has no leader.
func isOutage(err error) bool {
	coded, ok := errors.AsType[*cli.Error](err)
	return errors.Is(err, client.ErrLost) || ok && coded.Code == cli.ExitUnreachable
}
