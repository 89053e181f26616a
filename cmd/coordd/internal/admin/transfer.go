package admin

import (
	"context"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/remote"
	"github.com/coordd/coordd/internal/options"
)

// TransferCommand describes coordd transfer.
var TransferCommand = options.Command{
	Name:    "transfer",
	Summary: "transfer Raft leadership to another node",
	Usage:   []string{"[NODE-ID] [flags]"},
	Details: `The leader hands over to an up-to-date voter: the named one, or one of its choice. A
node does this automatically when it stops.`,
	Examples: []options.Example{
		{Line: "coordd transfer", Says: "move leadership to any other voter"},
	},
}

// RunTransfer runs coordd transfer.
func RunTransfer(ctx context.Context, env *cli.Env, arguments []string) error {
	set := options.New(TransferCommand)
	var where remote.Flags
	where.Declare(set)
	operands, done, err := env.Parse(set, arguments)
	if done || err != nil {
		return err
	}
	switch len(operands) {
	case 0:
		return administer(ctx, env, &where, "leadership was handed over", "COORDD.TRANSFER")
	case 1:
		return administer(ctx, env, &where, "leadership was handed to "+operands[0], "COORDD.TRANSFER",
			operands[0])
	}
	return options.Usagef("transfer takes one node id at most; see coordd transfer --help")
}
