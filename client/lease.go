package client

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/coordd/coordd/client/internal/lifecycle"
	"github.com/coordd/coordd/transport/resp/wire"
)

// The limits of a lease's TTL. The cluster enforces the same.
const (
	MinLeaseTTL = 50 * time.Millisecond
	MaxLeaseTTL = 24 * time.Hour
)

// Lease is a lock without a session: it ends when its own TTL has passed, unless it is renewed, and nothing renews it by itself. It suits work of a known length by
// processes that come and go, as an item with a TTL does elsewhere. All methods may be called from any goroutine.
type Lease struct {
	client  *Client
	request *leaseRequest
	name    string
	token   uint64
	id      string
	cluster string // the ID of the cluster that granted it
	ctx     context.Context
	end     context.CancelCauseFunc

	mu       sync.Mutex
	deadline time.Duration // on the client's clock
	alarm    *time.Timer
}

// TryLease takes a lock for a time of its own if it is free, and otherwise returns a *HeldError. Only MaxHold, LockDelay, AtLeast and Metadata are of use as options: a lease has no owner.
//
// A lease cannot be asked for twice: when the answer is lost or late, the error is one that
// [Definite] denies, and the client releases the grant in the background. A request that reaches
// the cluster more than ten times [Options.AttemptTimeout] late holds the lock for its TTL.
func (c *Client) TryLease(ctx context.Context, name string, ttl time.Duration, options ...LockOption) (*Lease, error) {
	return c.observedLease(ctx, name, ttl, options, c.tryLease)
}

// observedLease takes a lease and tells the client's observer, if there is one.
func (c *Client) observedLease(ctx context.Context, name string, ttl time.Duration,
	options []LockOption,
	take func(context.Context, *leaseRequest) (*Lease, error)) (*Lease, error) {
	request := c.newLeaseRequest(name, ttl, options)
	if c.observer == nil {
		return take(ctx, request)
	}
	event := AcquireEvent{Names: []string{name}, Began: time.Now()}
	lease, err := take(ctx, request)
	if event.HeldBack, event.Err = request.heldBack, err; err == nil {
		event.Token = lease.token
	}
	c.observer.acquired(ctx, event)
	return lease, err
}

func (c *Client) tryLease(ctx context.Context, request *leaseRequest) (*Lease, error) {
	name := request.name
	slot, _, err := c.admit(ctx, nil, []string{name}, &request.heldBack)
	if err != nil {
		return nil, refusal(name, err)
	}
	request.slot = slot
	sent := c.clock.now()
	answer, err := request.try(ctx)
	if err != nil {
		return nil, refusal(name, err)
	}
	l, err := c.newLease(request, answer)
	if err != nil {
		return nil, err
	}
	return l.begin(answer, sent)
}

// Lease takes a lock for a time of its own and waits for it, first come, first served, until the context ends; without a deadline for at most a day. The wait takes a connection of its
// own, and ends with it. The TTL runs from the grant, whose moment cannot be known here, so the lease is renewed once before it is returned, and counts from that.
//
// The wait leaves the queue a few round trips before the context's deadline. A grant that cannot
// be returned is released, as [Client.TryLease] describes.
func (c *Client) Lease(ctx context.Context, name string, ttl time.Duration, options ...LockOption) (*Lease, error) {
	return c.observedLease(ctx, name, ttl, options, c.waitForLease)
}

func (c *Client) waitForLease(ctx context.Context, request *leaseRequest) (*Lease, error) {
	name := request.name
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(c.ctx, func() { cancel(ErrClosed) })()
	news := c.followHolder(ctx, []string{name}, "")
	defer news.stop()
	answer, err := request.wait(ctx)
	if isUnreachable(err) && ctx.Err() != nil && news.latest.Load() != nil {
		// The cluster answers, and another has the lock: no outage.
		err = &waitError{name: name, cause: context.Cause(ctx)}
	}
	if err != nil {
		return nil, refusal(name, news.annotate(name, err))
	}
	l, err := c.newLease(request, answer)
	if err != nil {
		return nil, err
	}
	sent := c.clock.now()
	defer func() { c.leaseLatency.observe(sent, c.clock.now()) }()
	answer, _, err = c.request(ctx, c.repeated().harmlessIfLate(), "LOCK.RENEW", name, l.id)
	if err != nil {
		l.end(ErrReleased)
		request.abandon()
		return nil, indefiniteError{refusal(name, err)}
	}
	return l.begin(answer, sent)
}

func (c *Client) newLease(request *leaseRequest, answer wire.Value) (*Lease, error) {
	name := request.name
	granted, err := grantOf(answer, []string{name})
	if err != nil {
		return nil, fmt.Errorf("lock %q: %w", name, err)
	}
	l := &Lease{client: c, request: request, name: name, token: granted.token, id: granted.waiter}
	l.cluster = c.conns.ClusterID()
	l.ctx, l.end = context.WithCancelCause(c.ctx)
	return l, nil
}

// begin makes the lease count from an answer to a request that was sent then.
func (l *Lease) begin(answer wire.Value, sent time.Duration) (*Lease, error) {
	l.extend(answer, sent)
	if l.Remaining() == 0 {
		err := l.lost()
		l.end(err)
		l.request.abandon() // the cluster's deadline is later than this one
		return nil, err
	}
	l.client.watchLoss(l.ctx, LossEvent{Names: []string{l.name}, Token: l.token})
	l.client.enter(l.ctx, l)
	return l, nil
}

func (l *Lease) extend(answer wire.Value, sent time.Duration) {
	f := wire.FieldsOf(answer)
	known := lifecycle.Reading{Sent: sent, CommittedMs: f.Number("now_ms")}
	deadline := l.client.clock.Deadline(known, f.Number("deadline_ms"))
	l.mu.Lock()
	defer l.mu.Unlock()
	l.deadline = deadline // a renew with a smaller TTL brings the end nearer
	left := deadline - l.client.clock.now()
	if l.alarm == nil {
		l.alarm = time.AfterFunc(left, l.checkDeadlines)
		return
	}
	l.alarm.Reset(left)
}

// shorten moves the deadline forward, if it is later.
func (l *Lease) shorten(deadline time.Duration) {
	l.mu.Lock()
	l.deadline = min(l.deadline, deadline)
	l.mu.Unlock()
	l.checkDeadlines()
}

// checkDeadlines ends the lease at its deadline.
func (l *Lease) checkDeadlines() {
	l.mu.Lock()
	left := l.deadline - l.client.clock.now()
	if left > 0 && l.ctx.Err() == nil {
		l.alarm.Reset(left)
	} else {
		l.alarm.Stop()
	}
	l.mu.Unlock()
	if left <= 0 {
		l.end(l.lost())
	}
}

func (l *Lease) lost() *LostError {
	return &LostError{Name: l.name, Token: l.token, Reason: LossExpired}
}

// Name is the lock's name.
func (l *Lease) Name() string { return l.name }

// Token is the fencing token, as [Held.Token] is.
func (l *Lease) Token() uint64 { return l.token }

// ID names this hold and no other.
func (l *Lease) ID() string { return l.id }

// Context ends when the lease is released or its time is over; its cause says which. It ends before the cluster can give the lock to anybody else, as a [Held.Context] does.
func (l *Lease) Context() context.Context { return checkedContext{l.ctx, l} }

// Remaining is how long the lease is certainly held; 0 when it is over.
func (l *Lease) Remaining() time.Duration {
	if l.ctx.Err() != nil {
		return 0
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return max(0, l.deadline-l.client.clock.now())
}

// Renew makes the lease last for ttl from now on; 0 means the TTL that it has. What was over stays over: the error is then a [*LostError].
// A ttl that shortens the lease counts from the call on, even if the call fails.
func (l *Lease) Renew(ctx context.Context, ttl time.Duration) error {
	if l.Remaining() == 0 {
		l.checkDeadlines()
		return context.Cause(l.ctx)
	}
	words := []string{"LOCK.RENEW", l.name, l.id}
	if ttl != 0 {
		words = append(words, "PX", strconv.FormatInt(ttl.Milliseconds(), 10))
	}
	sent := l.client.clock.now()
	if ttl >= MinLeaseTTL {
		// The cluster may shorten the lease long before its reply arrives, if that ever does.
		l.shorten(l.client.clock.Deadline(lifecycle.Reading{Sent: sent}, ttl.Milliseconds()))
	}
	// A late copy restores its TTL for later renewals, but cannot shorten the lease.
	answer, _, err := l.client.request(ctx, l.client.repeated().harmlessIfLate(), words...)
	switch {
	case hasCode(err, "NOTHELD"):
		lost := refusal(l.name, err)
		l.end(lost)
		return lost
	case err != nil:
		return refusal(l.name, err)
	case l.Remaining() == 0:
		l.checkDeadlines()
		return context.Cause(l.ctx) // it ended before the answer came
	}
	l.extend(answer, sent)
	return nil
}

// Release frees the lock. Its context ends before the cluster is asked. If the lease was lost or
// had expired before the first call, it is still released, and the error wraps the [*LostError].
//
// If the cluster did not answer or cannot serve, the release continues in the background. After any
// error, Release may be called again, and the lock is free at the latest when its TTL has passed.
// It treats ctx as [Session.Close] does.
func (l *Lease) Release(ctx context.Context) error {
	l.checkDeadlines() // just after a pause, the timer may not have fired yet
	l.end(ErrReleased)
	l.checkDeadlines()
	lost, _ := errors.AsType[*LostError](context.Cause(l.ctx))
	return withLoss(l.free(ctx), lost)
}

// free asks the cluster to end the lease.
func (l *Lease) free(ctx context.Context) error {
	cluster := l.client.conns.ClusterContext()
	if !l.client.conns.IsCluster(l.cluster) {
		return nil // in the new cluster, the ID may belong to another hold
	}
	err := l.client.requestAtShutdown(ctx, "LOCK.RELEASE", l.name, l.id)
	if err == nil || hasCode(err, "NOTHELD") {
		return nil
	}
	repeat := func() { l.request.end(cluster, "LOCK.RELEASE", l.id) }
	if isTemporary(err) && l.client.work(repeat) {
		err = indefiniteError{err}
	}
	return fmt.Errorf("releasing lock %q (token %d): %w", l.name, l.token, err)
}
