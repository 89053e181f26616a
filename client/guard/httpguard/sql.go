package httpguard

import (
	"context"
	"errors"

	"github.com/coordd/coordd/client/guard"
	"github.com/coordd/coordd/client/guard/sqlguard"
)

// SQL keeps marks in a database, for any number of processes that guard the same resource. Each
// running write keeps one connection of the database busy, with a transaction that holds
// the mark; so give it a pool of its own (sql.DB) and bound that: requests beyond it wait. The
// database's limits for idle transactions are switched off for it, so a process that is stopped
// keeps newer tokens out until it goes on or ends.
//
// If such a transaction ends while its request is at work, because the database was restarted for
// example, the next holder no longer waits for it. The request's context then ends, and the
// request gets no answer.
//
// SQLite can do this for one request at a time in all; prefer a [File] there.
func SQL(db sqlguard.DB, marks *sqlguard.Guard) Marks { return &sqlMarks{db, marks} }

type sqlMarks struct {
	db    sqlguard.DB
	marks *sqlguard.Guard
}

var _ BreakableMarks = (*sqlMarks)(nil)

// Enter implements [Marks].
func (s *sqlMarks) Enter(ctx context.Context, fence guard.Fence) (leave func(), err error) {
	_, release, err := s.EnterUntil(ctx, fence)
	if err != nil {
		return nil, err
	}
	return func() { _ = release() }, nil
}

// EnterUntil implements [BreakableMarks].
func (s *sqlMarks) EnterUntil(
	ctx context.Context, fence guard.Fence,
) (inside context.Context, leave func() error, err error) {
	inside, leave, err = s.hold(ctx, fence)
	if _, ok := errors.AsType[*guard.NotEnteredError](err); !ok {
		return inside, leave, err
	}
	if err := s.marks.Enter(ctx, s.db, fence); err != nil {
		return nil, nil, err
	}
	return s.hold(ctx, fence)
}

// hold begins the transaction with a context of its own, since database/sql ends a transaction
// with its context, and this one bounds only the waiting.
func (s *sqlMarks) hold(
	ctx context.Context, fence guard.Fence,
) (inside context.Context, leave func() error, err error) {
	outlasting, end := context.WithCancelCause(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() { end(context.Cause(ctx)) })
	held, err := s.marks.Keep(outlasting, s.db, fence)
	if err == nil && !stop() {
		err = errors.Join(context.Cause(ctx), held.Release())
	}
	if err != nil {
		stop()
		cause := context.Cause(ctx)
		end(nil)
		return nil, nil, errors.Join(err, cause)
	}
	return held.Context(), func() error {
		defer end(nil)
		return held.Release()
	}, nil
}
