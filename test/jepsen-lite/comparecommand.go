package main

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/test/jepsen-lite/check"
	"github.com/coordd/coordd/test/jepsen-lite/commandline"
)

// compareCommand builds and runs the comparison with other systems, which has a module of its own,
// since it needs them. It prints its verdict itself.
func compareCommand(ctx context.Context, arguments []string) (check.Verdict, error) {
	shop, err := openCheckout(ctx, "")
	if err != nil {
		return "", err
	}
	defer shop.close()
	program := filepath.Join(shop.folder, "compare")
	bench := filepath.Join(shop.repository, "bench")
	if err := localcluster.BuildProgram(ctx, bench, "./compare", program); err != nil {
		return "", err
	}
	command := exec.CommandContext(ctx, program, arguments...)
	command.Cancel = func() error { return command.Process.Signal(os.Interrupt) }
	command.Stdout, command.Stderr = os.Stdout, os.Stderr
	err = command.Run()
	if ended, ok := errors.AsType[*exec.ExitError](err); ok && ended.ExitCode() > 0 {
		return "", commandline.Exited(ended.ExitCode())
	}
	return "", err
}
