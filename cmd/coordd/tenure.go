package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/underlock"
	"github.com/coordd/coordd/internal/options"
)

// tenure is the flags that say how a lock is kept while a command runs, and what becomes of the command when it cannot be.
type tenure struct {
	ttl    options.Duration
	onLost options.Choice
	grace  options.Duration
	set    *options.Set

	restart bool
	reached bool // the cluster has answered before
}

// The bounds of what can be asked for.
const (
	shortestTTL = time.Second
	longestTTL  = 24 * time.Hour
)

func (u *tenure) declare(set *options.Set) {
	u.set = set
	u.ttl = options.Duration{Value: client.DefaultSessionTTL, AtLeast: shortestTTL, AtMost: longestTTL}
	u.onLost = options.Choice{Value: string(underlock.Term), Of: []string{string(underlock.Term), string(underlock.Kill), string(underlock.Ignore)}}
	u.grace = options.Duration{AtMost: longestTTL, AllowNothing: true}
	set.Var(&u.ttl, "ttl",
		"how long the lock lasts without a renewal; it is renewed every third of this time")
	set.Var(&u.onLost, "on-lost", "what to do with the command if the lock is lost")
	set.Var(&u.grace, "grace",
		"time between SIGTERM and SIGKILL, at most half the TTL; by default a sixth of it, at most 5s")
	set.BoolVar(&u.restart, "restart", false,
		"if the lock is lost, reacquire it and rerun the command")
	set.WithoutVariables("ttl", "on-lost", "grace", "restart")
}

// check refuses a grace that leaves no time to renew.
func (u *tenure) check() error {
	if u.set.Given("grace") && u.grace.Value > u.ttl.Value/2 {
		return options.Usagef("--grace %s leaves too little of --ttl %s for renewals; it may be half of it at most", u.grace.Value, u.ttl.Value)
	}
	if u.restart && u.onLost.Value == string(underlock.Ignore) {
		return options.Usagef("--restart and --on-lost=ignore cannot be used together: a command " +
			"that continues without the lock is not restarted")
	}
	return nil
}

func (u *tenure) schedule() underlock.Schedule {
	grace := time.Duration(-1)
	if u.set.Given("grace") {
		grace = u.grace.Value
	}
	return underlock.NewSchedule(underlock.OnLost(u.onLost.Value), u.ttl.Value, grace)
}

// open opens the session that is to hold the lock, with a connection of its own.
func (u *tenure) open(ctx context.Context, where *reach, about string) (*heldLock, error) {
	cluster, err := where.connect(ctx, caller())
	if err != nil {
		return nil, err
	}
	session, err := cluster.OpenSession(ctx, u.session(about))
	if err != nil {
		return nil, errors.Join(clusterFailure(err), cluster.Close())
	}
	u.reached = true
	return &heldLock{cluster: cluster, session: session}, nil
}

// resume continues the session that an earlier process has left in a file, or opens one and keeps
// it there. held is what the session holds.
func (u *tenure) resume(
	ctx context.Context, where *reach, about, file string,
) (lock *heldLock, held []*client.Held, err error) {
	cluster, err := where.connect(ctx, caller())
	if err != nil {
		return nil, nil, err
	}
	session, held, err := cluster.ResumeSession(ctx, file, u.session(about))
	if errors.Is(err, client.ErrSessionInUse) {
		err = cli.Fail(cli.ExitTemporary, err)
	}
	if err != nil {
		return nil, nil, errors.Join(clusterFailure(err), cluster.Close())
	}
	u.reached = true
	return &heldLock{cluster: cluster, session: session}, held, nil
}

// Pauses between attempts to reach a cluster that does not answer.
const (
	firstOutagePause = 100 * time.Millisecond
	lastOutagePause  = 5 * time.Second
)

// outlast makes take wait for a cluster that has answered before and does not now, however long
// that lasts. One that never answered may be a wrong address.
func (u *tenure) outlast(env *cli.Env, take underlock.Take) underlock.Take {
	return func(ctx context.Context) (underlock.Lock, []string, error) {
		pause := firstOutagePause
		for {
			lock, environment, err := take(ctx)
			if err == nil || !u.reached || !isOutage(err) || ctx.Err() != nil {
				return lock, environment, err
			}
			if pause == firstOutagePause {
				fmt.Fprintf(env.Stderr, "coordd: waiting for the cluster: %v\n", err)
			}
			select {
			case <-time.After(pause):
			case <-ctx.Done():
			}
			pause = min(2*pause, lastOutagePause)
		}
	}
}

// isOutage reports whether an error says that the cluster cannot be reached, or has no leader.
func isOutage(err error) bool {
	coded, ok := errors.AsType[*cli.Error](err)
	return errors.Is(err, client.ErrLost) || ok && coded.Code == cli.ExitUnreachable
}

func (u *tenure) session(about string) client.SessionOptions {
	return client.SessionOptions{
		TTL: u.ttl.Value, Name: caller(), Metadata: about,
		RenewInterval: renewInterval(u.ttl.Value, u.schedule()),
	}
}

// renewInterval returns the time between renewals. A grace above a sixth of the TTL brings SIGTERM
// forward, so renewals come earlier by as much, down to a twelfth of the TTL. The longest grace
// begins after about a fifth of the TTL.
func renewInterval(ttl time.Duration, schedule underlock.Schedule) time.Duration {
	if schedule.OnLost != underlock.Term {
		return ttl / 3
	}
	return min(max(ttl/2-schedule.Grace, ttl/12), ttl/3)
}
