package main

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/internal/buildinfo"
	"github.com/coordd/coordd/internal/options"
)

var versionCommand = options.Command{
	Name:    "version",
	Summary: "print the version",
	Usage:   []string{"[--json]"},
	Examples: []options.Example{
		{Line: "coordd version --json", Says: "for programs"},
	},
}

func runVersion(_ context.Context, env *cli.Env, arguments []string) error {
	set := options.New(versionCommand)
	asJSON := set.Bool("json", false, "write one JSON object")
	if done, err := env.ParseFlags(set, arguments); done || err != nil {
		return err
	}
	build := buildinfo.Read()
	if *asJSON {
		return json.NewEncoder(env.Stdout).Encode(build)
	}
	line := fmt.Sprintf("coordd %s (%s)", build.Version, build.GoVersion)
	if build.Revision != "" {
		line += " revision " + build.Revision
	}
	if build.Modified {
		line += ", with uncommitted changes"
	}
	_, err := fmt.Fprintln(env.Stdout, line)
	return err
}
