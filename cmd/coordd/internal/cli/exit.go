package cli

import (
	"errors"
	"fmt"
	"strings"

	"github.com/coordd/coordd/cmd/coordd/internal/endpoint"
	"github.com/coordd/coordd/internal/options"
)

// The exit codes follow sysexits.h, so that a supervisor can distinguish a usage error from a
// temporary failure.
const (
	ExitOK           = 0
	ExitFailure      = 1
	ExitUsage        = 64
	ExitUnreachable  = 69
	ExitInternal     = 70
	ExitLost         = 70 // the lock was lost, so the command did not finish
	ExitCannotCreate = 73
	ExitTemporary    = 75
	ExitConfig       = 78
	ExitCannotRun    = 126 // as in a shell
	ExitNotFound     = 127
)

// ExitMeanings documents the exit codes. docs/cli.md repeats the table.
var ExitMeanings = []struct {
	Code    int
	Meaning string
}{
	{ExitOK, "done"},
	{ExitFailure, "failure; for cli, the reply was an error; for check, a token is not current"},
	{ExitUsage, "the command line is wrong"},
	{ExitUnreachable, "no endpoint answers, or the cluster has no leader"},
	{ExitInternal, "fatal error in a node (stalled disk, diverged state, removal from the cluster, " +
		"or a bug); for lock, elect and pool work, the lock or pool membership was lost"},
	{ExitCannotCreate, "the data directory or a port cannot be used"},
	{ExitTemporary, "the lock is held, or the node is busy; nothing was done, so you can retry"},
	{ExitConfig, "the environment, the config file or a combination of settings is invalid"},
	{ExitCannotRun, "lock, elect and pool work: the command cannot be run"},
	{ExitNotFound, "lock, elect and pool work: the command was not found"},
}

// ExitCodeTable formats ExitMeanings for the help text.
func ExitCodeTable() string {
	var out strings.Builder
	out.WriteString("Exit codes:\n")
	for _, row := range ExitMeanings {
		fmt.Fprintf(&out, "  %-4d %s\n", row.Code, row.Meaning)
	}
	return out.String()
}

// Error is an error with an exit code.
type Error struct {
	Code int
	err  error // nil if the error was already reported
}

// Error implements error.
func (e *Error) Error() string {
	if e.err == nil {
		return ""
	}
	return e.err.Error()
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.err }

// Fail attaches an exit code to an error. It returns nil if err is nil.
func Fail(code int, err error) error {
	if err == nil {
		return nil
	}
	return &Error{code, err}
}

// ExitCode returns the exit code of the process for an error, which may be nil.
func ExitCode(err error) int {
	var (
		coded       *Error
		usage       *options.UsageError
		config      *options.ConfigError
		unreachable *endpoint.UnreachableError
	)
	switch {
	case err == nil:
		return ExitOK
	case errors.As(err, &coded):
		return coded.Code
	case errors.As(err, &usage):
		return ExitUsage
	case errors.As(err, &config):
		return ExitConfig
	case errors.As(err, &unreachable):
		return ExitUnreachable
	}
	return ExitFailure
}
