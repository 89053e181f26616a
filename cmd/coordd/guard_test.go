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

// writeGuarded is the program `guard MARKS LOCK FILE`: it writes as a holder of the lock does, with
// the token in the file, to something that remembers the largest token in MARKS. It fails when the
// guard refuses.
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
