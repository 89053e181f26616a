package lockcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/remote"
	"github.com/coordd/coordd/cmd/coordd/internal/underlock"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/jobrun"
	"github.com/coordd/coordd/internal/options"
)

// LockCommand describes coordd lock.
var LockCommand = options.Command{
	Name:    "lock",
	Summary: "run a command while holding a lock",
	Usage:   []string{"NAME [NAME…] [flags] -- COMMAND [ARGUMENT…]"},
	Details: `Acquires the lock, waiting if necessary, runs the command, and releases the lock when
the command exits. Several names are acquired atomically. While it waits for one of them, it is
queued for all, so later clients cannot get the free ones either. The command gets these
environment variables:
  COORDD_FENCING_TOKEN    token of this grant; send it with each write and reject older tokens
  COORDD_LOCK_NAME        the NAME; unset if there are several, because each must be fenced
  COORDD_LOCK_NAMES       all names, one per line
  COORDD_LOCK_HOLD        ID of this grant, for coordd check
  COORDD_LOCK_DEADLINE_MS the lock's deadline at the start, in ms on the clock of /proc/uptime

If the lock is lost, because the cluster is unreachable or an operator revoked it, the command
and its descendants get SIGTERM, and SIGKILL after the grace period. All have exited before
another client can get the lock, even if coordd itself is killed. Processes that outlive the
command are stopped before the lock is released. A daemon survives the command's own exit and a
cancellation, so run a service with coordd elect. A set-user-ID command such as sudo is refused:
write sudo coordd lock instead.

With --tick, a scheduled job succeeds once among all machines and retries. With --period, its
successful calls begin at least half a period apart. Exit code 0 marks the run as done, unless the
lock was lost or the command was asked to end. The command must commit its work before it exits.
A run that is done is skipped, with exit code 0. While any run of the job is under way, the exit
code is 75; with --wait, the call takes over if that fails.

If nodes accept connections but answer late, coordd keeps trying to connect for 30s. With both
--skip-if-held and --at-least it does not, because a late start could repeat a job that another
machine has finished. An explicit --wait replaces either limit.

Signals are forwarded to the command, Ctrl-Z suspends it (the lock stays held), and it uses the
standard streams directly. After SIGTERM, the lock stays held until all processes have stopped.
Those that outlive the command are killed after --stop-timeout; another signal ends that wait.

The exit code is the command's, or 128 plus the signal that ended it. coordd's own codes come
with a line on stderr: 75 the lock is held (0 with --skip-if-held), or a job was asked to end and
exited with 0; 69 the cluster is unreachable or has no leader; 70 the lock was lost; 64 the command
line is wrong; 126 and 127 the command cannot be run or was not found.`,
	Examples: []options.Example{
		{Line: "coordd lock nightly-report -- ./report.sh",
			Says: "one at a time, in the order of arrival"},
		{Line: "coordd lock deploy --wait 5m -- ./deploy.sh production",
			Says: "give up after five minutes"},
		{Line: "coordd lock hourly-report --period 1h --wait 20m -- ./report.sh",
			Says: "in the crontab of several machines: run on one of them each hour"},
		{Line: "coordd lock invoices --tick 2027-01 --keep 40d -- ./invoices.sh",
			Says: "succeed once for this month, however often it is started"},
		{Line: "coordd lock disk-a disk-b -- ./copy.sh", Says: "both or none"},
		{Line: "coordd lock index --shared -- ./read.sh",
			Says: "share with other readers, and exclude writers"},
		{Line: "coordd lock encoders --permits 1/4 -- ./encode.sh", Says: "four at a time"},
		{Line: "coordd lock db -- sh -c 'psql -v token=$COORDD_FENCING_TOKEN -f migrate.sql'",
			Says: "pass the token on"},
	},
}

// lockRequest is what the command line of lock asks for.
type lockRequest struct {
	where      remote.Flags
	names      []string
	command    []string
	tenure     SessionFlags
	wait       options.Duration
	forever    bool
	skipIfHeld bool
	shared     bool
	permits    permits
	atLeast    options.Duration
	job        jobFlags
}

// longestWait is the longest wait, and the longest floor, that the cluster accepts.
const longestWait = 24 * time.Hour

// RunLock runs coordd lock.
func RunLock(_ context.Context, env *cli.Env, arguments []string) error {
	request, done, err := parseLock(env, arguments)
	if done || err != nil {
		return err
	}
	path, err := FindCommand(request.command[0])
	if err != nil {
		return err
	}
	take := func(ctx context.Context) (underlock.Lock, []string, error) {
		return request.take(ctx, env)
	}
	if request.forever || request.wait.Value > 0 || request.tenure.Restart {
		request.tenure.outages.limited = !request.forever
		request.tenure.outages.limit = request.wait.Value
		take = request.tenure.RetryOutages(env, take)
	}
	job := request.tenure.newJob(path, request.command)
	err = RunUnderLock(env, LockCommand.Name, arguments, request.tenure.Restart, job, take)
	if request.skipIfHeld && isBusy(err) || errors.Is(err, jobrun.ErrDone) {
		if cli.IsTerminal(env.Stderr) || cli.LogsToJournal() { // cron would send mail
			fmt.Fprintf(env.Stderr, "coordd: skipped: %v\n", err)
		}
		return nil
	}
	return err
}

// isBusy reports whether somebody else had the lock.
func isBusy(err error) bool {
	var held *client.HeldError
	return errors.As(err, &held)
}

func parseLock(env *cli.Env, arguments []string) (*lockRequest, bool, error) {
	r := &lockRequest{
		wait:    options.Duration{AtMost: longestWait, AllowNothing: true},
		atLeast: options.Duration{AtMost: longestWait, AllowNothing: true},
	}
	set := options.New(LockCommand)
	r.where.Declare(set)
	r.tenure.declare(set)
	set.Var(&r.wait, "wait",
		"how long to wait for the lock; 0 tries once; without the flag there is no limit, "+
			"and a job with --tick or --period tries once")
	set.BoolVar(&r.skipIfHeld, "skip-if-held", false,
		"do nothing, with exit code 0, when the lock is taken; implies --wait 0 unless it is given")
	set.BoolVar(&r.shared, "shared", false, "share the lock with other holders that use --shared")
	set.Var(&r.permits, "permits",
		"take N of the M permits of a semaphore; all clients must use the same M")
	set.Var(&r.atLeast, "at-least", "keep the name reserved for this long after the grant, even if "+
		"the command exits or is killed earlier")
	set.WithoutVariables("wait", "skip-if-held", "shared", "permits", "at-least")
	r.job.declare(set)
	words, command, hasCommand := CutCommand(arguments)
	names, done, err := env.Parse(set, words)
	if mistake, ok := errors.AsType[*options.UsageError](err); ok && !hasCommand {
		err = options.Usagef("%s; a command goes after two dashes: coordd lock NAME -- COMMAND",
			mistake.Text)
	}
	if done || err != nil {
		return nil, done, err
	}
	r.forever = !set.Given("wait") && !r.skipIfHeld && !r.job.given()
	if set.Given("wait") {
		r.tenure.outages.slowLimit = new(r.wait.Value)
	} else if r.skipIfHeld && r.atLeast.Value > 0 {
		// A cron job that connects after the reservation of another machine has ended runs twice.
		// The difference between the clocks may need all of that time.
		r.tenure.outages.slowLimit = new(time.Duration(0))
	}
	switch {
	case len(names) == 0:
		return nil, false, options.Usagef("specify which lock to take: coordd lock NAME -- COMMAND")
	case !hasCommand || len(command) == 0:
		missing := "COMMAND"
		if !hasCommand && len(names) > 1 {
			missing = strings.Join(names[1:], " ")
		}
		return nil, false, options.Usagef(
			"specify the command after two dashes: coordd lock %s -- %s", names[0], missing)
	case len(names) > client.MaxNames:
		return nil, false, options.Usagef("%d names are too many; at most %d can be locked together",
			len(names), client.MaxNames)
	case len(names) > 1 && (r.shared || r.permits.limit > 0):
		return nil, false, options.Usagef(
			"several names are taken exclusively: leave out --shared and --permits")
	case r.shared && r.permits.limit > 0:
		return nil, false, options.Usagef("--shared and --permits cannot be used together")
	}
	r.names, r.command = names, command
	return r, false, errors.Join(checkLockNames(names...), r.tenure.Check(), r.checkJob())
}

// CutCommand splits the words at the first pair of dashes. No command begins with a dash: if one
// follows, names do, as in "-- -job -- COMMAND", and the command stands after the second pair.
func CutCommand(arguments []string) (before, command []string, found bool) {
	at := slices.Index(arguments, "--")
	if at < 0 {
		return arguments, nil, false
	}
	rest := arguments[at+1:]
	if len(rest) > 0 && strings.HasPrefix(rest[0], "-") {
		if next := slices.Index(rest, "--"); next >= 0 {
			return arguments[:at+1+next], rest[next+1:], true
		}
	}
	return arguments[:at], rest, true
}

// about is what others see of this holder: what runs, without its arguments, which may be nobody
// else's business.
func (r *lockRequest) about() string {
	const longest = 200
	text := "coordd lock: " + r.command[0]
	return text[:min(len(text), longest)]
}

// take takes the lock, in the keeper.
func (r *lockRequest) take(ctx context.Context, env *cli.Env) (underlock.Lock, []string, error) {
	lock, err := r.tenure.open(ctx, &r.where, r.about())
	if err != nil {
		return nil, nil, err
	}
	how, taken := r.how(lock.session), underlock.Lock(lock)
	if r.job.given() {
		run := &runLock{heldLock: lock}
		how, taken = r.howForJob(run), run
	}
	held, err := r.acquire(ctx, env, how)
	if err != nil {
		return nil, nil, errors.Join(err, lock.abandon())
	}
	lock.hold(held)
	return taken, lock.environment(os.Environ()), nil
}

// acquiring is a way to take a lock: at once or not at all, and with a wait.
type acquiring struct {
	try, wait func(context.Context) (*client.Held, error)
}

// identity returns the options that tell others who holds the lock.
func (r *lockRequest) identity() []client.LockOption {
	return []client.LockOption{client.Owner(remote.Caller()), client.Metadata(r.about())}
}

// how says in which way the lock is taken.
func (r *lockRequest) how(session *client.Session) acquiring {
	more := r.identity()
	if r.atLeast.Value > 0 {
		more = append(more, client.AtLeast(r.atLeast.Value))
	}
	switch {
	case r.permits.limit > 0:
		semaphore := session.Semaphore(r.names[0], r.permits.limit, more...)
		return acquiring{
			func(ctx context.Context) (*client.Held, error) {
				return semaphore.TryAcquire(ctx, r.permits.count)
			},
			func(ctx context.Context) (*client.Held, error) {
				return semaphore.Acquire(ctx, r.permits.count)
			},
		}
	case len(r.names) > 1:
		locks := session.MultiLock(r.names, more...)
		return acquiring{locks.TryLock, locks.Lock}
	case r.shared:
		lock := session.RWLock(r.names[0], more...)
		return acquiring{lock.TryRLock, lock.RLock}
	}
	lock := session.Mutex(r.names[0], more...)
	return acquiring{lock.TryLock, lock.Lock}
}

// acquire takes the lock at once or waits for it.
func (r *lockRequest) acquire(
	ctx context.Context, env *cli.Env, lock acquiring,
) (*client.Held, error) {
	held, err := lock.try(ctx)
	var taken *client.HeldError
	if err == nil || !errors.As(err, &taken) || !r.forever && r.wait.Value == 0 {
		return held, remote.ClusterFailure(err)
	}
	if cli.IsTerminal(env.Stderr) {
		fmt.Fprintf(env.Stderr, "coordd: waiting: %v\n", taken)
	}
	waiting := ctx
	if !r.forever {
		var cancel context.CancelFunc
		waiting, cancel = context.WithTimeout(ctx, r.wait.Value-r.tenure.outages.waited)
		defer cancel()
	}
	held, err = lock.wait(waiting)
	switch {
	case err == nil:
		return held, nil
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case errors.Is(err, context.DeadlineExceeded):
		errors.As(err, &taken) // who has it now, as far as that is known
		return nil,
			cli.Fail(cli.ExitTemporary, fmt.Errorf("not acquired within %v: %w", r.wait.Value, taken))
	case errors.Is(err, client.ErrLost):
		return nil, cli.Fail(cli.ExitUnreachable, fmt.Errorf("the cluster was unreachable for more "+
			"than %v while waiting for the lock: %w", r.tenure.TTL.Value, err))
	}
	return nil, remote.ClusterFailure(err)
}

// maxNameBytes is the longest name of a lock.
const maxNameBytes = command.MaxNameBytes

// checkLockNames refuses what the cluster would refuse, before anything is asked of it.
func checkLockNames(names ...string) error {
	seen := map[string]bool{}
	for _, name := range names {
		switch {
		case name == "":
			return options.Usagef("the name of a lock must not be empty")
		case len(name) > maxNameBytes:
			return options.Usagef("the name %.20s… has %d bytes; a lock's name has at most %d", name,
				len(name), maxNameBytes)
		case strings.HasPrefix(name, "coordd:"):
			return options.Usagef("names that begin with coordd: are reserved, so %q cannot be a lock", name)
		case seen[name]:
			return options.Usagef("%q is named twice", name)
		}
		seen[name] = true
	}
	return nil
}
