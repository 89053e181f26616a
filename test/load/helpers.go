package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"

	"github.com/coordd/coordd/test/load/beside"
	"github.com/coordd/coordd/test/load/traffic"
)

// The subcommands with which this program starts its child processes.
const (
	generatorHelper = "generate"
	controlHelper   = "control"
)

// helpers maps each subcommand to its entry point.
var helpers = map[string]func(context.Context, []string) error{
	generatorHelper: generate,
	controlHelper:   control,
}

// generate runs one load. Its only argument is the plan as JSON.
func generate(ctx context.Context, arguments []string) error {
	var plan traffic.Plan
	if len(arguments) != 1 {
		return fmt.Errorf("%s takes a plan", generatorHelper)
	}
	if err := json.Unmarshal([]byte(arguments[0]), &plan); err != nil {
		return err
	}
	chosen, err := choose(plan.Load)
	if err != nil {
		return err
	}
	if err := lowerPriority(); err != nil {
		return err
	}
	return traffic.Serve(ctx, plan, chosen[0].Run, os.Stdin, os.Stdout)
}

// control runs the server for [beside.Control]. Its arguments are the address and the file.
func control(ctx context.Context, arguments []string) error {
	if len(arguments) != 2 {
		return fmt.Errorf("%s takes an address and a file", controlHelper)
	}
	listener, err := net.Listen("tcp", arguments[0])
	if err != nil {
		return err
	}
	return beside.ServeControl(ctx, listener, arguments[1])
}
