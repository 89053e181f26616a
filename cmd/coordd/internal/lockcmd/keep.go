package lockcmd

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/remote"
	"github.com/coordd/coordd/cmd/coordd/internal/underlock"
)

// RunUnderLock runs a command under a lock. It is called twice: in the process that was typed,
// which becomes the front, and in the one that the front starts with the same arguments, where take
// is called.
//
// With restart the command is run again, under a new grant, when the lock was lost.
func RunUnderLock(
	env *cli.Env,
	subcommand string,
	arguments []string,
	restart bool,
	job underlock.Job,
	take underlock.Take,
) error {
	if env.Keeper == nil {
		code, err := underlock.RunFront(job.Schedule, env.Stderr,
			func(inherited underlock.KeeperArguments) []string {
				return slices.Concat([]string{os.Args[0], cli.KeepCommand, inherited.String(), subcommand},
					arguments)
			})
		if err != nil {
			return cli.Fail(cli.ExitInternal, err)
		}
		return exitWith(code)
	}
	for {
		code, err := env.Keeper.Keep(job, take)
		if err == nil {
			return exitWith(code)
		}
		loss, lost := errors.AsType[*underlock.LostError](err)
		if !restart || !lost || loss.Cancelled || errors.Is(err, errHandedOver) || env.Keeper.Alone() {
			return jobFailure(err)
		}
		fmt.Fprintf(env.Stderr, "coordd: %v; the command restarts once %v is reacquired\n",
			err, job.Subject)
	}
}

// exitWith ends with a command's exit code; there is nothing to say about it.
func exitWith(code int) error {
	if code == cli.ExitOK {
		return nil
	}
	return cli.Fail(code, cli.ErrShown)
}

// jobFailure gives what went wrong its exit code.
func jobFailure(err error) error {
	var (
		interrupted *underlock.InterruptedError
		lost        *underlock.LostError
		unstarted   *underlock.StartError
		unmarked    *underlock.UnmarkedError
		coded       *cli.Error
	)
	switch {
	case errors.As(err, &coded):
		return err
	case errors.Is(err, errHandedOver):
		return nil
	case errors.As(err, &interrupted):
		return cli.Fail(128+int(interrupted.Signal), err)
	case errors.As(err, &lost):
		return cli.Fail(cli.ExitLost, err)
	case errors.As(err, &unmarked) && unmarked.Loss != nil:
		return cli.Fail(cli.ExitLost, err)
	case unmarked != nil:
		return cli.Fail(cli.ExitTemporary, err)
	case errors.As(err, &unstarted):
		return cli.Fail(cli.ExitCannotRun, err)
	}
	return remote.ClusterFailure(err)
}

// FindCommand finds the program to run, before any lock is taken for it.
func FindCommand(name string) (path string, err error) {
	path, err = exec.LookPath(name)
	switch {
	case err == nil:
		return path, nil
	case errors.Is(err, exec.ErrNotFound), errors.Is(err, os.ErrNotExist):
		return "", cli.Fail(cli.ExitNotFound, err)
	}
	return "", cli.Fail(cli.ExitCannotRun, err)
}
