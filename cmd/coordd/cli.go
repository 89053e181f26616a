package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/endpoint"
	"github.com/coordd/coordd/cmd/coordd/internal/remote"
	"github.com/coordd/coordd/cmd/coordd/internal/replyformat"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/options"
	"github.com/coordd/coordd/transport/resp/wire"
)

var cliCommand = options.Command{
	Name:    "cli",
	Summary: "send commands to the Redis port",
	Usage:   []string{"[flags] COMMAND [ARGUMENT…]", "[flags]                        (commands from the prompt, or one a line from a pipe)"},
	Details: `A small redis-cli. Flags come before the command; everything after its first word
belongs to the command. At the prompt and in a pipe, arguments may be in double quotes, with \n,
\" and \xHH, or in single quotes. Replies look as in redis-cli on a terminal, even in a pipe; use
--raw or --json in scripts.
The exit code is 1 after an error reply, 69 if there is no leader, and 75 if the node is
overloaded. A command on the command line waits up to 5 s for a leader.`,
	Examples: []options.Example{
		{Line: "coordd cli SET job me NX PX 30000", Says: "take a lock for 30 seconds, if it is free"},
		{Line: "coordd cli FENCE job me", Says: "its fencing token, as long as \"me\" holds it"},
		{Line: "coordd cli --raw FENCE job me", Says: "the bare number, for a script"},
		{Line: "coordd cli", Says: "a prompt"},
		{Line: "coordd cli --endpoints 10.0.0.1:7379,10.0.0.2:7379 PING", Says: "another cluster"},
	},
}

// cliSession is one run of the cli: what was asked for, and the connection while there is one.
type cliSession struct {
	env      *cli.Env
	reach    remote.Flags
	database options.Number
	write    func(wire.Value) []byte
	conn     *endpoint.Conn
}

func runCLI(ctx context.Context, env *cli.Env, arguments []string) error {
	set := options.New(cliCommand)
	set.StopAtOperand = true
	s := &cliSession{env: env, database: options.Number{AtMost: command.MaxDatabases - 1}}
	s.reach.Declare(set)
	set.Var(&s.database, "n", "number of the database, 0 to 15")
	raw := set.Bool("raw", false, "print replies without formatting")
	asJSON := set.Bool("json", false, "write each reply as a line of JSON")
	for _, name := range []string{"n", "raw", "json"} {
		set.Variable(name, "")
	}
	operands, done, err := env.Parse(set, arguments)
	if done || err != nil {
		return err
	}
	if *raw && *asJSON {
		return options.Usagef("--raw and --json cannot be used together")
	}
	s.write = replyWriter(*raw, *asJSON)
	defer s.disconnect()
	switch {
	case len(operands) > 0:
		return s.once(ctx, operands)
	case cli.IsTerminal(env.Stdin):
		return s.converse(ctx)
	}
	return s.drain(ctx)
}

func replyWriter(raw, asJSON bool) func(wire.Value) []byte {
	switch {
	case raw:
		return replyformat.Raw
	case asJSON:
		return replyformat.JSON
	}
	return func(value wire.Value) []byte { return []byte(replyformat.Text(value)) }
}

// once sends the command of the command line, again while there is no leader: then nothing
// happened, and an election is mostly over soon.
func (s *cliSession) once(ctx context.Context, arguments []string) error {
	last := time.Now().Add(electionWait)
	reply, err := s.exchange(ctx, arguments)
	for err == nil && lacksLeader(reply) && time.Now().Before(last) {
		s.disconnect() // a node without a leader closes older connections, perhaps during the retry
		select {
		case <-time.After(electionPause):
		case <-ctx.Done():
			return ctx.Err()
		}
		reply, err = s.exchange(ctx, arguments)
	}
	if err != nil {
		return err
	}
	return s.show(reply)
}

const (
	electionWait  = 5 * time.Second
	electionPause = 100 * time.Millisecond
)

func lacksLeader(reply wire.Value) bool {
	refusal := reply.Err()
	return refusal != nil &&
		strings.HasPrefix(refusal.Error(), command.CodeNoLeader.Prefix()+" ")
}

// show writes a reply, and makes an error reply the failure that the exit code tells; its text was written already.
func (s *cliSession) show(reply wire.Value) error {
	if _, err := s.env.Stdout.Write(s.write(reply)); err != nil {
		return err
	}
	if refusal := reply.Err(); refusal != nil {
		return cli.Fail(cli.ExitCode(remote.ReplyFailure(refusal)), cli.ErrShown)
	}
	return nil
}

// exchange sends one command over the connection, which it makes when there is none.
func (s *cliSession) exchange(ctx context.Context, arguments []string) (wire.Value, error) {
	if s.conn == nil {
		dialOptions, err := s.reach.DialOptions(s.database.Value)
		if err != nil {
			return wire.Value{}, err
		}
		if s.conn, err = endpoint.DialAny(ctx, s.reach.Endpoints.Values, dialOptions); err != nil {
			return wire.Value{}, err
		}
		s.conn.OnPush = func(push wire.Value) { _, _ = s.env.Stdout.Write(s.write(push)) }
	}
	reply, err := s.conn.Do(ctx, arguments...)
	if err != nil {
		s.disconnect()
	}
	return reply, err
}

func (s *cliSession) disconnect() {
	if s.conn != nil {
		_ = s.conn.Close()
		s.conn = nil
	}
}

// drain runs the lines of a pipe. It goes on after an error reply, as redis-cli does, and fails at the end if there was one; it stops when the
// connection is lost, since the lines after may rest on the one whose fate is unknown.
func (s *cliSession) drain(ctx context.Context) error {
	var failed error
	for line, err := range lines(ctx, s.env.Stdin) {
		if err != nil {
			return err
		}
		arguments, err := splitLine(line)
		if err != nil {
			fmt.Fprintf(s.env.Stderr, "coordd: %v: %s\n", err, line)
			failed = cli.Fail(cli.ExitFailure, cli.ErrShown)
			continue
		}
		if len(arguments) == 0 {
			continue
		}
		reply, err := s.exchange(ctx, arguments)
		if err != nil {
			return err
		}
		if err := s.show(reply); err != nil {
			failed = err
		}
	}
	if ctx.Err() != nil {
		return cli.Fail(cli.ExitFailure, errors.New("interrupted before the input ended"))
	}
	return failed
}
