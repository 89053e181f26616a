package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/options"
	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/raftnode/recovery"
)

const takeoverDetails = `
It prepares an empty data directory. The node that is started there founds a new cluster alone,
whatever its --bootstrap-expect says; other nodes join it with empty directories. Nodes of the
former cluster never can.
Redis keys stay, with the time that they had left. Sessions, native locks and queues end.
Nothing is granted before --grant-after has passed, since former clients may still hold locks.`

var restoreCommand = options.Command{
	Name:    "restore",
	Summary: "prepare a new cluster from a backup",
	Usage: []string{
		"FILE --data-dir DIR [flags]",
		"- --data-dir DIR [flags]        (from the standard input)",
	},
	Details: `Takes over the state of a cluster from a file of coordd backup.` +
		takeoverDetails,
	Examples: []options.Example{
		{Line: "coordd restore monday.backup --data-dir /var/lib/coordd", Says: "then start the node"},
	},
}

var recoverCommand = options.Command{
	Name:    "recover",
	Summary: "prepare a new cluster from a node that survived",
	Usage:   []string{"OLD-DIR --data-dir DIR [flags]"},
	Details: `For a cluster that lost its majority for good. OLD-DIR is the data directory of a stopped
node, and stays as it is. Of several survivors take the one with the highest term, and then the
highest log index, which this command tells.` + takeoverDetails,
	Examples: []options.Example{
		{Line: "coordd recover /var/lib/coordd.old --data-dir /var/lib/coordd",
			Says: "then start the node"},
		{Line: "coordd recover old --data-dir new --token-floor 7773",
			Says: "tokens a million above 7773"},
		{Line: "coordd recover old --data-dir new --until 4710",
			Says: "the state before entry 4711, at which the nodes stop"},
	},
}

// takeover is the flags of restore and recover.
type takeover struct {
	set        *options.Set
	dataDir    string
	tokenFloor uint64
	grantAfter options.Duration
}

func newTakeover(command options.Command) *takeover {
	t := &takeover{set: options.New(command)}
	t.grantAfter = options.Duration{AtMost: 7 * 24 * time.Hour}
	t.set.StringVar(&t.dataDir, "data-dir", "", "empty directory for the first node; required")
	t.set.Uint64Var(&t.tokenFloor, "token-floor", 0, "largest token that any guard has seen; new "+
		"ones begin a million above it. Without it they begin with a number taken from the clock")
	t.set.Var(&t.grantAfter, "grant-after", "how long the new cluster grants nothing: the longest "+
		"TTL of the former clients, or 0s if all are stopped. Without it, the longest session TTL "+
		"and at least a minute")
	t.set.WithoutVariables("token-floor", "grant-after")
	return t
}

// source parses the command line, and gives the one operand.
func (t *takeover) source(
	around *surroundings, arguments []string, what string,
) (source string, done bool, err error) {
	operands, done, err := parse(around, t.set, arguments)
	name := t.set.Command.Name
	switch {
	case done || err != nil:
		return "", done, err
	case len(operands) != 1:
		return "", false, options.Usagef("say %s: coordd %s %s", what, name, t.set.Command.Usage[0])
	case t.dataDir == "":
		return "", false, options.Usagef("--data-dir is missing: name an empty directory for the first " +
			"node of the new cluster")
	}
	return operands[0], false, nil
}

// prepare writes the new directory and tells how the cluster will begin.
func (t *takeover) prepare(around *surroundings, former *fsm.Machine) error {
	wanted := recovery.Options{
		TokenFloor: t.tokenFloor, Quiet: t.grantAfter.Value, Now: time.Now(),
	}
	if !t.set.Given("grant-after") {
		wanted.Quiet = -1
	}
	plan, err := recovery.WriteSeed(t.dataDir, former, wanted)
	if err != nil {
		return failWith(exitCannotMake, err)
	}
	fmt.Fprintf(around.stdout, "%s is ready: start one node there, and let others join it\n",
		t.dataDir)
	fmt.Fprintf(around.stdout, "  names    %d\n", plan.Names)
	fmt.Fprintf(around.stdout, "  tokens   above %d\n", plan.LastToken)
	_, err = fmt.Fprintf(around.stdout, "  grants   %s after the start\n", plan.Quiet)
	defer warnAboutTokens(around.stderr, t.tokenFloor, plan.LastToken)
	key, left := former.LongestValue()
	if left > plan.Quiet.Milliseconds() && !t.set.Given("grant-after") {
		fmt.Fprintf(around.stdout, "           key %q lasts %s longer; if such keys are locks, others "+
			"may be held that this state does not know: take --grant-after from their TTL\n",
			key.Key, (time.Duration(left)*time.Millisecond - plan.Quiet).Round(time.Second))
	}
	return err
}

func runRestore(_ context.Context, around *surroundings, arguments []string) error {
	t := newTakeover(restoreCommand)
	path, done, err := t.source(around, arguments, "what to restore")
	if done || err != nil {
		return err
	}
	source := around.stdin
	if path != "-" {
		file, err := os.Open(path)
		if err != nil {
			return err
		}
		defer file.Close()
		source = file
	}
	former, err := recovery.ReadBackup(source)
	if err != nil {
		return fmt.Errorf("%s cannot be restored, and nothing was written: %w", path, err)
	}
	return t.prepare(around, former)
}

func runRecover(_ context.Context, around *surroundings, arguments []string) error {
	t := newTakeover(recoverCommand)
	var until uint64
	t.set.Uint64Var(&until, "until", 0, "last log index to apply; later entries are dropped, "+
		"even if they were acknowledged. Without it, the whole log")
	t.set.WithoutVariables("until")
	path, done, err := t.source(around, arguments, "which directory survived")
	if done || err != nil {
		return err
	}
	var survivor recovery.Survivor
	switch {
	case !t.set.Given("until"):
		survivor, err = recovery.ReadNode(path)
	case until == 0:
		return options.Usagef("--until must be a log index, which is at least 1")
	default:
		survivor, err = recovery.ReadNodeUntil(path, until)
	}
	if err != nil {
		return failWith(exitCannotMake, err)
	}
	fmt.Fprintf(around.stdout, "%s ends in term %d with log index %d\n",
		path, survivor.Term, survivor.Index)
	if until > 0 && until < survivor.Index {
		fmt.Fprintf(around.stdout, "entries %d to %d are dropped\n", until+1, survivor.Index)
		if t.tokenFloor > 0 { // the dropped entries may have granted tokens
			t.tokenFloor = max(t.tokenFloor, survivor.Index)
		}
	}
	return t.prepare(around, survivor.State)
}
