package client

import (
	"context"
	"errors"

	"github.com/coordd/coordd/client/internal/lifecycle"
)

// Run takes part in the election until ctx ends. It opens a session, campaigns with the value and
// options as [Election.Campaign] does, and calls lead when this process has become the leader.
//
// The context of lead ends when the leadership or ctx does, and lead must then stop its work and
// return. Run resigns only after that. If the leadership was lost or given up, Run discards the
// result of lead and campaigns again with a new session. It waits out outages of any length,
// and temporary refusals such as those of a full node or a quota.
//
// Run closes a lost session as soon as lead has returned and the cluster answers, so that the next
// candidate need not wait for the TTL. With a [LockDelay], the session expires instead.
//
// If lead returns while it still leads, Run resigns and returns its result. When ctx ends, Run
// resigns or leaves the queue, which takes at most [Options.AttemptTimeout], and returns nil unless
// lead failed for another reason. It also returns errors that a retry cannot fix, such as an
// invalid option, a missing permission or [ErrClosed].
func (e *Election) Run(
	ctx context.Context, session SessionOptions, value string,
	lead func(ctx context.Context, leadership *Leadership) error, options ...LockOption,
) (err error) {
	if lead == nil {
		return errors.New("an election loop needs a function to run while it leads")
	}
	defer e.client.runs.add(ctx, "election", e.name)()
	var retired retiredSessions
	defer retired.closeAtExit()
	led := false
	defer func() {
		if led {
			err = afterWork(err)
		}
	}()
	for attempt := 1; ; attempt++ {
		leadership, err := e.campaignInNewSession(ctx, &retired, session, value, options)
		switch {
		case err == nil:
			attempt, led = 1, true
			if again, err := leadership.run(ctx, &retired, lead); !again {
				return err
			}
		case ctx.Err() != nil:
			return nil
		case e.client.ctx.Err() != nil:
			return ErrClosed
		case !isTemporary(err) && !errors.Is(err, ErrLost):
			return err
		}
		retired.closeWithRetries(ctx)
		if pause(ctx, attempt) != nil {
			return nil
		}
	}
}

func (e *Election) campaignInNewSession(
	ctx context.Context, retired *retiredSessions, sessionOptions SessionOptions, value string,
	options []LockOption,
) (*Leadership, error) {
	session, err := e.client.OpenSession(ctx, sessionOptions)
	if err != nil {
		return nil, err
	}
	leadership, err := e.Campaign(ctx, session, value, options...)
	if err != nil {
		retired.add(session, lifecycle.WorkStopped)
	}
	return leadership, err
}

// run calls lead and then retires the session. again reports that the leadership ended first.
func (l *Leadership) run(
	ctx context.Context, retired *retiredSessions, lead func(context.Context, *Leadership) error,
) (again bool, err error) {
	defer retired.add(l.Session(), lifecycle.WorkStopped)
	defer l.hold.awaitTransfer() // closing the session would elect the next in line
	leading, stop := newWorkContext(ctx, l.Context())
	defer stop()
	if l.Remaining() > 0 && ctx.Err() == nil {
		err = lead(leading, l)
	}
	if ctx.Err() != nil && (errors.Is(err, ctx.Err()) || errors.Is(err, context.Cause(ctx))) {
		return false, nil
	}
	return l.Remaining() == 0 || (errors.Is(err, ErrLost) && l.Check(leading) != nil), err
}
