package commandline

import (
	"errors"
	"flag"
	"fmt"
	"os"

	"github.com/coordd/coordd/test/jepsen-lite/check"
)

// The exit codes.
const (
	ExitValid   = 0
	ExitInvalid = 1
	ExitUnknown = 2
	ExitUsage   = 64
)

// Exited is the exit code of a child process that ran the command and has already printed its
// verdict.
type Exited int

func (e Exited) Error() string { return fmt.Sprintf("exit code %d", int(e)) }

// Finish prints the verdict as the last line and returns the exit code. An error makes the verdict
// unknown, unless a violation was already found.
func Finish(verdict check.Verdict, err error) int {
	if code, ok := errors.AsType[Exited](err); ok {
		return int(code)
	}
	switch {
	case errors.Is(err, flag.ErrHelp):
		return ExitValid
	case errors.Is(err, ErrUsage):
		fmt.Fprintln(os.Stderr, err)
		return ExitUsage
	case err != nil:
		fmt.Fprintln(os.Stderr, err)
		verdict = check.Worst(verdict, check.Unknown)
	case verdict == "":
		return ExitValid
	}
	fmt.Printf("verdict: %s\n", verdict)
	switch verdict {
	case check.Valid:
		return ExitValid
	case check.Invalid:
		return ExitInvalid
	}
	return ExitUnknown
}
