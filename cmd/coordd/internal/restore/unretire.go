package restore

import (
	"context"
	"fmt"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/internal/options"
	"github.com/coordd/coordd/raftnode/datadir"
)

// UnretireCommand describes coordd unretire.
var UnretireCommand = options.Command{
	Name:    "unretire",
	Summary: "let a retired node start again",
	Usage:   []string{"DIR"},
	Details: `A node retires its data directory when it meets the cluster that replaced its own.
If that was a mistake, stop the other cluster, and run this command for each retired directory as
the user that runs the node. The nodes then start with all their data.
If clients have used the other cluster, use coordd recover instead: they may still hold its locks,
and guards have seen its higher tokens.`,
	Examples: []options.Example{
		{Line: "coordd unretire /var/lib/coordd", Says: "then start the node"},
	},
}

// RunUnretire runs coordd unretire.
func RunUnretire(_ context.Context, env *cli.Env, arguments []string) error {
	operands, done, err := env.Parse(options.New(UnretireCommand), arguments)
	if done || err != nil {
		return err
	}
	if len(operands) != 1 {
		return options.Usagef("specify one data directory: coordd unretire DIR")
	}
	dir := operands[0]
	reason, err := datadir.Unretire(dir)
	switch {
	case err != nil:
		return cli.Fail(cli.ExitCannotCreate, err)
	case reason == "":
		_, err = fmt.Fprintf(env.Stdout, "%s is not retired\n", dir)
	default:
		_, err = fmt.Fprintf(env.Stdout, "%s can be started again\nit was retired because %s\n"+
			"stop the other cluster first, or the node retires again\n", dir, reason)
	}
	return err
}
