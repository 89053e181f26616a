package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/coordd/coordd/internal/jobrun"
)

// job is one call of a scheduled job. Its acquire and its mark name the same run.
type job struct {
	run   jobrun.Run
	began time.Duration // on the client's clock
}

// jobAcquisition returns an acquire that the cluster refuses with DONE if the run has succeeded.
func (c *Client) jobAcquisition(name string, run jobrun.Run, options lockOptions) acquisition {
	a := exclusive(name, options)
	a.job = &job{run: run, began: c.clock.now() - run.Age}
	return a
}

// LockRun takes the lock of a job for the command coordd lock, and returns it with the function
// that marks the run and releases the lock. Programs cannot call it; they use [Locker.Once].
func (s *Session) LockRun(
	ctx context.Context, name string, run jobrun.Run, waits bool, options ...LockOption,
) (held *Held, mark func(context.Context) error, err error) {
	a := s.client.jobAcquisition(name, run, optionsOf(options))
	if held, err = checkedForJob(s.observed(ctx, &a, waits)); err != nil {
		return nil, nil, err
	}
	return held, func(ctx context.Context) error { return a.job.mark(ctx, held) }, nil
}

// hasAge reports whether the acquire carries the age of its call. j may be nil.
func (j *job) hasAge() bool { return j != nil && j.run.Period != 0 }

// withAge adds the age of the call to an encoded acquire.
func (j *job) withAge(request []byte, now time.Duration) []byte {
	return appendWords(request, "AGE", strconv.FormatInt(max(0, now-j.began).Milliseconds(), 10))
}

// errUnchecked is for a wait that a node of release 0.15 queued before machine version 16, as that
// of a plain lock.
var errUnchecked = errors.New("the cluster granted the lock, but did not confirm that the run " +
	"is still to be done; try again")

// checkedForJob interprets the result of a job's acquire. It returns no lock for a run that may be
// done.
func checkedForJob(held *Held, err error) (*Held, error) {
	switch {
	case hasCode(err, "DONE"):
		return nil, jobrun.ErrDone
	case err == nil && !held.hold.grant.checked:
		held.ReleaseLater()
		return nil, indefiniteError{fmt.Errorf("lock %q: %w", held.Name(), errUnchecked)}
	}
	return held, err
}

// mark records that the run has succeeded, which also releases its lock. It tries for one TTL or
// until ctx ends, whatever becomes of the session. After an error, the caller must release the
// lock.
func (j *job) mark(ctx context.Context, held *Held) error {
	ctx, cancel := context.WithTimeout(ctx, held.Session().timing.TTL)
	defer cancel()
	if err := j.sendMark(ctx, held); err != nil {
		return err
	}
	held.releasing.Do(func() { held.beginRelease(false).startAfterMark() })
	return nil
}

// sendMark repeats JOB.DONE with further options until the cluster answers, or ctx ends.
func (j *job) sendMark(ctx context.Context, held *Held, options ...string) error {
	s := held.Session()
	words := slices.Concat(
		[]string{"JOB.DONE", held.Name(), strconv.FormatUint(held.Token(), 10)}, j.run.Words())
	if j.hasAge() {
		words = append(words, "BEGAN", strconv.FormatInt(held.hold.grant.beganMs, 10))
	}
	words = append(words, "SESSION", s.id, s.secret, "OWNER", held.hold.owner)
	words = append(words, options...)

	how := singleAttempt.harmlessIfLate()
	// A short TTL must leave time for other nodes.
	how.timeout = min(s.client.options.AttemptTimeout, s.timing.TTL/3)
	var failure error
	for attempt := 1; ; attempt++ {
		_, _, err := s.client.request(ctx, how, words...)
		if err == nil {
			return nil
		}
		if failure == nil || ctx.Err() == nil { // the end of ctx would hide the cause
			failure = err
		}
		if isAnswer(err) || s.client.ctx.Err() != nil || pause(ctx, attempt) != nil {
			return failure
		}
	}
}
