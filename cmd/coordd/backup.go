package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/options"
	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/raftnode/recovery"
)

var backupCommand = options.Command{
	Name:    "backup",
	Summary: "write the state of a running cluster to a file",
	Usage:   []string{"FILE [flags]", "- [flags]                       (to the standard output)"},
	Details: `Any node gives the whole state as it is at one moment, with everything acknowledged
before, and goes on meanwhile. The file is there once it is whole and its checksum was right. It has
the values of all keys. Only operators may take one.`,
	Examples: []options.Example{
		{Line: "coordd backup monday.backup", Says: "a file for coordd restore"},
		{Line: "coordd backup - | gzip >monday.gz", Says: "a stream"},
	},
}

func runBackup(ctx context.Context, env *cli.Env, arguments []string) error {
	set := options.New(backupCommand)
	var where reach
	where.declare(set)
	operands, done, err := env.Parse(set, arguments)
	if done || err != nil {
		return err
	}
	if len(operands) != 1 {
		return options.Usagef("say where the backup goes: coordd backup FILE, or coordd backup - " +
			"for the standard output")
	}
	path := operands[0]
	if path == "-" {
		state, err := takeBackup(ctx, &where, env.Stdout)
		return tellBackup(env.Stderr, state, err)
	}
	if _, err := os.Lstat(path); err == nil {
		return cli.Fail(cli.ExitCannotCreate,
			fmt.Errorf("%s exists; name another file, or remove it", path))
	}
	draft, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*.tmp")
	if err != nil {
		return cli.Fail(cli.ExitCannotCreate, err)
	}
	defer func() { _ = os.Remove(draft.Name()) }()
	state, err := takeBackup(ctx, &where, draft)
	if err == nil {
		err = cli.Fail(cli.ExitCannotCreate, errors.Join(draft.Sync(), draft.Close()))
	}
	if err == nil {
		err = cli.Fail(cli.ExitCannotCreate, os.Rename(draft.Name(), path))
	}
	return tellBackup(env.Stdout, state, err)
}

func tellBackup(out io.Writer, state *fsm.Machine, err error) error {
	if err != nil {
		return fmt.Errorf("there is no backup: %w", err)
	}
	_, name := state.Identity()
	_, _, names, _ := state.Counts()
	_, err = fmt.Fprintf(out, "backup of cluster %s at log index %d, with %d names\n",
		name, state.AppliedIndex(), names)
	return err
}

// takeBackup copies a backup from the first endpoint that answers, and reads it as a restore would.
func takeBackup(ctx context.Context, where *reach, out io.Writer) (*fsm.Machine, error) {
	conn, err := where.dial(ctx)
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }() // it was only read
	reader, writer := io.Pipe()
	type checked struct {
		state *fsm.Machine
		err   error
	}
	check := make(chan checked, 1)
	go func() {
		state, err := recovery.ReadBackup(reader)
		_ = reader.CloseWithError(err)
		check <- checked{state, err}
	}()
	for {
		piece, err := conn.Do(ctx, "COORDD.BACKUP")
		if err == nil && piece.Err() != nil {
			err = replyFailure(piece.Err())
		}
		if err == nil && len(piece.Text) > 0 {
			if _, err = out.Write(piece.Text); err == nil {
				_, err = writer.Write(piece.Text)
			}
		}
		if err != nil || len(piece.Text) == 0 {
			_ = writer.CloseWithError(err)
			result := <-check
			return result.state, errors.Join(err, result.err)
		}
	}
}
