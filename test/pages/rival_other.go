//go:build !linux

package main

import (
	"context"

	"github.com/coordd/coordd/internal/testkit/pages"
)

// The run beside a rival needs the network namespace of Linux.

func recordEvents(commands []pages.Command) []pages.Command { return commands }

func runBesideRival(context.Context, pages.Shell, string, []pages.Command) ([]error, error) {
	return nil, nil
}
