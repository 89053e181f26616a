package remote

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/user"
	"strings"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/endpoint"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/advice"
	"github.com/coordd/coordd/internal/dial"
)

// Connect reaches the cluster as a native client, which follows the leader and repeats what may be
// repeated.
func (r *Flags) Connect(ctx context.Context, name string) (*client.Client, error) {
	dialOptions, err := r.DialOptions(0)
	if err != nil {
		return nil, err
	}
	cluster, err := client.Dial(ctx, client.Options{
		Endpoints: r.Endpoints.Values, Username: dialOptions.User, Password: dialOptions.Password,
		TLS: dialOptions.TLS, Name: name,
	})
	var refused *client.ServerError
	switch {
	case err == nil:
		return cluster, nil
	case errors.Is(err, dial.ErrSlow) && !errors.Is(ctx.Err(), context.Canceled):
		return nil, cli.Fail(cli.ExitUnreachable, fmt.Errorf("no endpoint could be reached: %w. "+
			"Check whether the nodes are overloaded or paused", err))
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case errors.As(err, &refused):
		return nil, ClusterFailure(err)
	}
	return nil, unreachable(err)
}

// unreachable says where to look when nobody answers, or nobody who could serve. Only nodes that
// have too much to do are a matter of a better moment.
func unreachable(err error) error {
	var answered *client.ServerError
	switch {
	case errors.As(err, &answered) && strings.Contains(answered.Error(), advice.WaitAfterRestore):
		return cli.Fail(cli.ExitUnreachable, errors.New(answered.Text))
	case errors.Is(err, client.ErrNoLeader):
		return cli.Fail(cli.ExitUnreachable, fmt.Errorf("the cluster has no leader: %w. Check with "+
			"coordd status that a majority of nodes is running and connected", err))
	case errors.As(err, &answered) && answered.Code == command.CodeBusy.Prefix():
		return cli.Fail(cli.ExitTemporary, err)
	case errors.As(err, &answered):
		return cli.Fail(cli.ExitUnreachable, err)
	}
	return cli.Fail(cli.ExitUnreachable,
		fmt.Errorf("no endpoint could be reached: %w. %s", err, endpoint.Advice(err)))
}

// ClusterFailure gives an error of the client the exit code that it asks for.
func ClusterFailure(err error) error {
	var (
		held     *client.HeldError
		unheard  *client.UnreachableError
		answered *client.ServerError
	)
	switch {
	case err == nil:
		return nil
	case errors.As(err, &held):
		return cli.Fail(cli.ExitTemporary, err)
	// before the next: it holds the last answer of a node that could not serve
	case errors.As(err, &unheard):
		return unreachable(err)
	case errors.As(err, &answered):
		return cli.Fail(cli.ExitFailure, withAdvice(answered, err))
	}
	return err
}

// withAdvice says what helps against a refusal, where that is known.
func withAdvice(refused *client.ServerError, err error) error {
	switch refused.Code {
	case "NOAUTH":
		return errors.New(endpoint.NeedsPassword)
	case "WRONGPASS":
		return fmt.Errorf("%w (give --user and --password, or COORDD_USER and COORDD_PASSWORD)", err)
	case "NOPOOL":
		return fmt.Errorf("%w (on the command line: coordd pool create)", err)
	case "NOPERM":
		return fmt.Errorf("%w (an operator can see the permissions with coordd users)", err)
	}
	return err
}

// Caller tells other people who this is: user@host[process].
func Caller() string {
	name := "somebody"
	if current, err := user.Current(); err == nil {
		name = current.Username
	}
	host, err := os.Hostname()
	if err != nil {
		host = "unknown"
	}
	pid := os.Getpid()
	if len(os.Args) > 1 && os.Args[1] == cli.KeepCommand {
		pid = os.Getppid() // what was typed
	}
	const maxClientName = 256
	// the cluster takes no blanks in a client's name
	text := strings.ReplaceAll(fmt.Sprintf("%s@%s[%d]", name, host, pid), " ", "-")
	return text[:min(len(text), maxClientName)]
}
