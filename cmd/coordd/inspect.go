package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/inspect"
	"github.com/coordd/coordd/internal/options"
	"github.com/coordd/coordd/internal/pathcheck"
)

var inspectCommand = options.Command{
	Name:    "inspect",
	Summary: "show or verify the log and snapshots of a stopped node",
	Usage:   []string{"log DIR [--json] [--no-apply]", "snapshot DIR [--json]", "verify DIR [--json]"},
	Details: `DIR is the data directory of a stopped node, or a copy. Nothing in it is changed.
log shows every entry with its commands, their replies, and which ownerships began and ended. snapshot shows the state of the newest snapshot.
Values are shown; session secrets are not in the log, and their hashes are not shown.
If an entry cannot be applied, log shows it and all later ones without replies, and exits with 1.
verify checks every file, names those that are damaged, and exits with 1 if there are any.` +
		inspectJSON,
	Examples: []options.Example{
		{Line: "coordd inspect log ./data/n1", Says: "as text"},
		{Line: "coordd inspect log --json ./data/n1 | grep '\"began\"'",
			Says: "a line of JSON for each entry"},
		{Line: "coordd inspect verify ./data/n1", Says: "look for damaged files"},
	},
}

// inspectJSON specifies the JSON lines. Programs read them, so fields are added and never changed.
const inspectJSON = `

With --json, log writes an object for each entry:
  index, term, type  type is command, configuration, noop, barrier or other
  now_ms             cluster time after the entry
  committed          true or "unknown". A log does not say how far it is committed, so its
                     last entries are usually unknown, and a new leader may remove them
  replayed           false before the oldest snapshot, with --no-apply, and from an
                     apply_error on: replies and events are unknown
  apply_error        why the entry could not be applied
  term_matched       false: the entry was written in another term than Raft gave it, and
                     nothing ran
  commands, events   in the order in which they ran
  pools              changed partitions: pool, incarnation, version, and partition, owner,
                     token, draining of each
  servers            of a configuration: node_id, peer_address, voter
  error              the entry could not be decoded, on any node

A command has a kind, such as set, script, transaction, hold_acquire, session_renew, pool_join or
tick, its own fields, and a reply. A native lock command is inside a numbered one if it has a
request number. request is session/number; a repeated one is a retry and ran once. A status is
{"status":"OK"}, an error {"error":"ERR …"}, and {"again":true} means that nothing ran and the
request follows in a later entry. Texts that are not UTF-8 are {"base64":"…"}.

Events are began and ended (a holder, with token and reason), changed, waiter_granted, waiter_gone,
session_ended, pool_changed, pool_partition (parked, resumed, pinned, unpinned) and pool_worker
(joined, left, lost, unhealthy, restarts, taken_over, evicting, evicted, expired). Each hold begins
and ends once, and the tokens of a name strictly rise.

The first line of a snapshot has snapshot_id, index, term, cluster_id, cluster_name, now_ms,
clock_offset_ms, state_hash, sessions, locks, names, waiters, marks and servers. The others have
name, database, value, token and remaining_ms (null without expiry).

verify writes one object. Its field damage lists a message for each finding.`

func runInspect(ctx context.Context, env *cli.Env, arguments []string) error {
	set := options.New(inspectCommand)
	asJSON := set.Bool("json", false, "print one JSON object per line")
	noApply := set.Bool("no-apply", false, "log: only decode the entries; show no replies or events")
	set.WithoutVariables("no-apply")
	operands, done, err := env.Parse(set, arguments)
	if done || err != nil {
		return err
	}
	if len(operands) == 0 {
		return options.Usagef("specify what to inspect: coordd inspect log DIR, coordd inspect " +
			"snapshot DIR, or coordd inspect verify DIR")
	}
	show, known := map[string]func(context.Context, io.Writer, *inspect.Directory, bool) error{"log": inspectLog, "snapshot": inspectSnapshot}[operands[0]]
	if !known && operands[0] != "verify" {
		return cli.UnknownWord("thing to inspect", operands[0], []string{"log", "snapshot", "verify"},
			"coordd inspect --help")
	}
	if len(operands) != 2 {
		return options.Usagef("inspect %s takes one directory: coordd inspect %s DIR", operands[0], operands[0])
	}
	operands[1] = pathcheck.Input.Hide("DIR", operands[1])
	if *noApply && operands[0] != "log" {
		return options.Usagef("--no-apply is for inspect log only")
	}
	if operands[0] == "verify" {
		return inspectVerify(env.Stdout, operands[1], *asJSON)
	}
	directory, err := inspect.Open(operands[1])
	if err != nil {
		return cli.Fail(cli.ExitCannotCreate, err)
	}
	directory.NoApply = *noApply
	out := bufio.NewWriterSize(env.Stdout, 64<<10)
	err = show(ctx, out, directory, *asJSON)
	return errors.Join(err, out.Flush(), directory.Close())
}

func inspectVerify(out io.Writer, dir string, asJSON bool) error {
	damage, err := inspect.Verify(dir)
	if err != nil {
		return cli.Fail(cli.ExitCannotCreate, errors.Join(append(damage, err)...))
	}
	messages := make([]string, len(damage))
	for i, one := range damage {
		messages[i] = one.Error()
	}
	switch {
	case asJSON:
		err = json.NewEncoder(out).Encode(map[string][]string{"damage": messages})
	case len(damage) == 0:
		_, err = fmt.Fprintf(out, "no damage found in %s\n", dir)
	default:
		_, err = fmt.Fprintln(out, strings.Join(messages, "\n"))
	}
	if err == nil && len(damage) > 0 {
		err = fmt.Errorf("%s is damaged", dir)
	}
	return err
}

func inspectLog(ctx context.Context, out io.Writer, directory *inspect.Directory, asJSON bool) error {
	lines := json.NewEncoder(out)
	lines.SetEscapeHTML(false)
	return directory.Replay(func(record inspect.Record) error {
		if ctx.Err() != nil {
			return errors.New("interrupted")
		}
		if asJSON {
			return lines.Encode(record)
		}
		return inspect.WriteRecord(out, record)
	})
}

func inspectSnapshot(ctx context.Context, out io.Writer, directory *inspect.Directory, asJSON bool) error {
	machine, err := directory.RestoreNewest()
	if err != nil {
		return err
	}
	summary := directory.Summarise(machine)
	lines := json.NewEncoder(out)
	lines.SetEscapeHTML(false)
	if asJSON {
		err = lines.Encode(summary)
	} else {
		err = inspect.WriteSummary(out, summary)
	}
	if err != nil {
		return err
	}
	return inspect.Names(machine, func(row inspect.NameRow) error {
		if ctx.Err() != nil {
			return errors.New("interrupted")
		}
		if asJSON {
			return lines.Encode(row)
		}
		return inspect.WriteName(out, row)
	})
}
