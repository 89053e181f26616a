package main

import (
	"context"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/internal/options"
)

var idleCommand = options.Command{
	Name:    "idle",
	Summary: "do nothing until SIGTERM",
	Usage:   []string{"[flags]"},
	Details: `It keeps a container running, because the image has no other program. The exit code
is 0 after SIGTERM or Ctrl-C.`,
	Examples: []options.Example{
		{Line: "coordd idle", Says: "the container gate of the template for Fargate"},
	},
}

func runIdle(ctx context.Context, env *cli.Env, arguments []string) error {
	if done, err := env.ParseFlags(options.New(idleCommand), arguments); done || err != nil {
		return err
	}
	<-ctx.Done()
	return nil
}
