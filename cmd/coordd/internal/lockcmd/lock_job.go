package lockcmd

import (
	"context"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/underlock"
	"github.com/coordd/coordd/internal/jobrun"
	"github.com/coordd/coordd/internal/options"
)

// jobFlags are the flags with which coordd lock runs a scheduled job once.
type jobFlags struct {
	set          *options.Set
	tick         string
	period, keep options.Duration
	began        time.Duration // on the boot clock; before the connection, which may take long
}

func (j *jobFlags) declare(set *options.Set) {
	j.set, j.began = set, underlock.BootClock()
	j.period = options.Duration{AtLeast: jobrun.MinPeriod, AtMost: jobrun.MaxPeriod}
	j.keep = options.Duration{AtLeast: jobrun.MinKeep, AtMost: jobrun.MaxKeep}
	set.StringVar(&j.tick, "tick", "",
		"skip the command if it has succeeded for this text, which names one scheduled run")
	set.Var(&j.period, "period", "for work for which any call will do: skip the command "+
		"if a successful call began less than half of this time earlier")
	set.Var(&j.keep, "keep", "how long a tick counts as done; by default 26h")
	set.WithoutVariables("tick", "period", "keep")
}

// given also counts an empty tick, so that an unset shell variable is an error and not a plain
// lock.
func (j *jobFlags) given() bool { return j.set.Given("tick") || j.set.Given("period") }

// checkJob refuses the flags that do not go with a job.
func (r *lockRequest) checkJob() error {
	switch set := r.job.set; {
	case !r.job.given() && set.Given("keep"):
		return options.Usagef("--keep needs --tick or --period")
	case !r.job.given():
		return nil
	case set.Given("tick") && set.Given("period"):
		return options.Usagef("--tick and --period cannot be used together")
	case len(r.names) > 1 || r.shared || r.permits.limit > 0:
		return options.Usagef("a job with --tick or --period takes one name exclusively: " +
			"leave out further names, --shared and --permits")
	case r.skipIfHeld:
		return options.Usagef("--skip-if-held would report success for a run that may still fail " +
			"elsewhere; leave it out, because --tick and --period skip a run that is done, " +
			"and use --wait to wait for the result")
	case r.atLeast.Value > 0:
		return options.Usagef("--at-least would block the retry of a failed run; leave it out, " +
			"because --tick and --period skip a run that is done")
	case set.Given("period"):
		return nil
	}
	if err := jobrun.CheckTick(r.names[0], r.job.tick); err != nil {
		return options.Usagef("--tick: %v", err)
	}
	return nil
}

// runLock is the lock of a job's run.
type runLock struct {
	*heldLock
	mark func(context.Context) error
}

// Mark implements underlock.Marking.
func (l *runLock) Mark(ctx context.Context) error { return l.mark(ctx) }

// howForJob returns the ways to take the lock of a run, which also set its mark.
func (r *lockRequest) howForJob(lock *runLock) acquiring {
	acquire := func(waits bool) func(context.Context) (*client.Held, error) {
		return func(ctx context.Context) (held *client.Held, err error) {
			run := jobrun.Run{
				Tick: r.job.tick, Period: r.job.period.Value, Keep: r.job.keep.Value,
				Age: underlock.BootClock() - r.job.began,
			}
			held, lock.mark, err = lock.session.LockRun(ctx, r.names[0], run, waits, r.identity()...)
			return held, err
		}
	}
	return acquiring{try: acquire(false), wait: acquire(true)}
}
