package main

import (
	"context"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/internal/options"
)

var transferCommand = options.Command{
	Name:    "transfer",
	Summary: "transfer Raft leadership to another node",
	Usage:   []string{"[NODE-ID] [flags]"},
	Details: `The leader hands over to an up-to-date voter: the named one, or one of its choice. A
node does this automatically when it stops.`,
	Examples: []options.Example{
		{Line: "coordd transfer", Says: "move leadership to any other voter"},
	},
}

func runTransfer(ctx context.Context, env *cli.Env, arguments []string) error {
	set := options.New(transferCommand)
	var where reach
	where.declare(set)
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
