//go:build integration

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/coordd/coordd/client/guard"
	"github.com/coordd/coordd/client/guard/httpguard"
	"github.com/coordd/coordd/cmd/coordd/internal/cli"
)

// writeGuarded is the program `guard MARKS LOCK FILE`. It presents the token in FILE to a guard
// that stores the highest token in MARKS, and fails if the guard rejects it.
func writeGuarded() {
	if err := enter(os.Args[1], os.Args[2], os.Args[3]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(cli.ExitFailure)
	}
}

func enter(marks, lock, tokenFile string) error {
	token, err := os.ReadFile(tokenFile)
	if err != nil {
		return err
	}
	fence, err := guard.Parse(lock, strings.TrimSpace(string(token)))
	if err != nil {
		return err
	}
	file, err := httpguard.OpenFile(marks)
	if err != nil {
		return err
	}
	leave, err := file.Enter(context.Background(), fence)
	if err == nil {
		leave()
	}
	return errors.Join(err, file.Close())
}
