package lockcmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/remote"
	"github.com/coordd/coordd/cmd/coordd/internal/table"
	"github.com/coordd/coordd/cmd/coordd/internal/underlock"
	"github.com/coordd/coordd/internal/options"
	"github.com/coordd/coordd/internal/pathcheck"
)

// ElectCommand describes coordd elect.
var ElectCommand = options.Command{
	Name:    "elect",
	Summary: "take part in an election, and run a command while leading",
	Usage: []string{
		"NAME [--value TEXT] [--as CANDIDATE] [--control SOCKET] [--resume FILE] [flags] [-- COMMAND…]",
		"campaign NAME …      (the same, for a NAME that is one of these words)",
		"observe NAME [flags]", "resign --control SOCKET", "transfer --to CANDIDATE --control SOCKET",
	},
	Details: `Waits to become the leader, in order of arrival. With a command, runs it while
leading, as coordd lock does: with the same variables and exit codes, and the same guarantee that
it has exited before another candidate leads. Unlike coordd lock, it also stops the command's
daemons when it is stopped or killed. Without a command, prints a line for each change of leader,
and leads until Ctrl-C, which resigns.

observe shows the leader without being a candidate. --value is published with the leadership,
such as an address. --as is this candidate's name.

With --control, the leading process accepts requests to hand over: resign lets the next candidate
lead, and transfer a named one. The command is stopped first, as if leadership had been lost; the
exit code is then 0.

With --resume, a process that restarts with the same file within the TTL continues to lead, with
the same token. A signal then does not resign; resign and the command's own exit do. The file
contains a secret and is readable only by its owner. An election is a lock with that name:
lock-info, history, watch and force-unlock apply.`,
	Examples: []options.Example{
		{
			Line: "coordd elect scheduler --value 10.0.0.5:8080 -- ./scheduler",
			Says: "one scheduler among many machines",
		},
		{Line: "coordd elect observe scheduler", Says: "who leads, and each change"},
		{
			Line: "coordd elect scheduler --as blue --control /run/scheduler.sock -- ./scheduler",
			Says: "with a way to hand over",
		},
		{Line: "coordd elect scheduler --resume /var/lib/scheduler/session -- ./scheduler",
			Says: "keep leading across a restart"},
		{
			Line: "coordd elect transfer --to green --control /run/scheduler.sock",
			Says: "hand over to the candidate green",
		},
	},
}

// electRequest is what the command line of elect asks for.
type electRequest struct {
	*remote.Query
	tenure  SessionFlags
	name    string
	command []string
	value   options.Text
	as      options.Text
	to      options.Text
	control options.Text
	resume  options.Text
	count   options.Number
}

// RunElect runs coordd elect.
func RunElect(ctx context.Context, env *cli.Env, arguments []string) error {
	r := &electRequest{Query: remote.NewQuery(env, ElectCommand)}
	r.value, r.as = options.Text{Placeholder: "TEXT"}, options.Text{Placeholder: "CANDIDATE"}
	r.to, r.control = options.Text{Placeholder: "CANDIDATE"}, options.Text{Placeholder: "SOCKET"}
	r.resume = options.Text{Placeholder: "FILE"}
	r.tenure.declare(r.Set)
	r.Var(&r.value, "value", "value to publish while leading; at most 1024 bytes")
	r.Var(&r.as, "as", "this candidate's name; user@host[pid] by default")
	r.Var(&r.control, "control",
		"Unix socket on which campaign listens, and to which resign and transfer connect")
	r.Var(&r.resume, "resume",
		"campaign: keep the session in this file, so that a restarted process continues to lead")
	r.Var(&r.to, "to", "transfer: the candidate that is to lead")
	r.count = options.Number{AtMost: 1 << 30}
	r.Var(&r.count, "count",
		"observe: exit after this many lines; 1 shows the current leader; 0: never")
	r.Path("resume", pathcheck.Output)
	r.WithoutVariables("value", "as", "control", "resume", "to", "count")
	words, command, _ := CutCommand(arguments)
	words, done, err := r.Operands(words, 1, 2, "the name of an election")
	if done || err != nil {
		return err
	}
	r.command = command
	action := "campaign"
	switch words[0] {
	case "campaign", "observe", "resign", "transfer":
		action, words = words[0], words[1:]
	}
	return r.run(ctx, action, words, arguments)
}

func (r *electRequest) run(ctx context.Context, action string, words, arguments []string) error {
	switch {
	case action == "resign" || action == "transfer":
		return r.tellCandidate(ctx, action)
	case len(words) != 1:
		return options.Usagef("coordd elect takes one name; a command goes after two dashes: coordd " +
			"elect NAME -- COMMAND")
	}
	r.name = words[0]
	if err := errors.Join(checkLockNames(r.name), r.tenure.Check()); err != nil {
		return err
	}
	switch {
	case action == "observe":
		return r.Ask(ctx, func(cluster *client.Client) error { return r.observe(ctx, cluster, "") })
	case r.Given("count"):
		return options.Usagef("--count is for observe")
	case r.control.Value != "" && r.tenure.OnLost.Value == string(underlock.Ignore):
		return options.Usagef("--control ends the command when the leadership is handed over, " +
			"which --on-lost=ignore forbids")
	case len(r.command) == 0:
		return r.campaignAlone(ctx)
	}
	path, err := FindCommand(r.command[0])
	if err != nil {
		return err
	}
	take := func(ctx context.Context) (underlock.Lock, []string, error) {
		leading, err := r.campaign(ctx)
		if err != nil {
			return nil, nil, err
		}
		return leading, leading.environment(os.Environ()), nil
	}
	job := r.tenure.newJob(path, r.command)
	job.IsService = true
	return RunUnderLock(r.Env, ElectCommand.Name, arguments, r.tenure.Restart, job,
		r.tenure.RetryOutages(r.Env, take))
}

// candidate is the name under which this process stands.
func (r *electRequest) candidate() string {
	if r.as.Value != "" {
		return r.as.Value
	}
	return remote.Caller()
}

// campaign waits until this process leads.
func (r *electRequest) campaign(ctx context.Context) (*leading, error) {
	about := "coordd elect"
	if len(r.command) > 0 {
		about += ": " + r.command[0]
	}
	lock, leadership, err := r.open(ctx, about)
	if err != nil {
		return nil, err
	}
	// Report an unusable socket now, instead of after a long wait.
	trial, err := listenForControl(r.control.Value)
	if err := errors.Join(err, trial.close()); err != nil {
		return nil, errors.Join(err, lock.abandon())
	}
	election := lock.cluster.Election(r.name)
	if leadership == nil {
		leadership, err = election.Campaign(ctx, lock.session, r.value.Value, client.Owner(r.candidate()))
	} else {
		err = leadership.Proclaim(ctx, r.value.Value)
	}
	if err != nil {
		if ctx.Err() != nil {
			err = context.Cause(ctx)
		} else if errors.Is(err, client.ErrLost) {
			err = cli.Fail(cli.ExitUnreachable, fmt.Errorf("the cluster could not be reached for longer "+
				"than %v while waiting to lead: %w", r.tenure.TTL.Value, err))
		}
		return nil, errors.Join(remote.ClusterFailure(err), lock.abandon())
	}
	lock.hold(leadership.Held)
	control, err := listenForControl(r.control.Value)
	if err != nil {
		return nil, errors.Join(err, leadership.Resign(ctx), lock.abandon())
	}
	leading := lead(lock, leadership, election, control)
	leading.outlives = r.resume.Value != ""
	return leading, nil
}

// open opens the session to lead under. With --resume it is that of the process before, if it still
// lives; leadership is not nil when that process led.
func (r *electRequest) open(
	ctx context.Context, about string,
) (lock *heldLock, leadership *client.Leadership, err error) {
	if r.resume.Value == "" {
		lock, err = r.tenure.open(ctx, &r.Remote, about)
		return lock, nil, err
	}
	lock, held, err := r.tenure.resume(ctx, &r.Remote, about, r.resume.Value)
	if err != nil {
		return nil, nil, err
	}
	for _, one := range held {
		if one.Name() == r.name {
			leadership = &client.Leadership{Held: one}
		} else if err := ignoreLoss(one.Release(ctx)); err != nil { // from an earlier election
			return nil, nil, errors.Join(remote.ClusterFailure(err), lock.abandon())
		}
	}
	return lock, leadership, nil
}

// resignTimeout bounds the release of a leadership that has no command.
const resignTimeout = 10 * time.Second

// campaignAlone campaigns without a command: it shows who leads, and leads until the context ends.
func (r *electRequest) campaignAlone(ctx context.Context) error {
	observing, stop := context.WithCancel(ctx)
	defer stop()
	observed := make(chan error, 1)
	go func() {
		observer := outages{reached: true} // the campaign reports a wrong address
		observed <- observer.retry(observing, io.Discard, false, func() error {
			return r.Ask(observing, func(cluster *client.Client) error {
				return r.observe(observing, cluster, r.candidate())
			})
		})
	}()
	var leading *leading
	err := r.tenure.outages.retry(ctx, r.Env.Stderr, r.tenure.Restart, func() (err error) {
		leading, err = r.campaign(ctx)
		return err
	})
	if err != nil {
		stop()
		if ctx.Err() != nil {
			return nil // Ctrl-C while it waited
		}
		<-observed //nolint:errcheck // the error of the campaign is the cause
		return err
	}
	select {
	case <-ctx.Done():
	case <-leading.Lost().Done():
	case err = <-observed:
	}
	if ctx.Err() != nil { // a signal also ends the observer, so either case may be selected
		leading.Interrupted()
	}
	stop()
	lost := context.Cause(leading.Lost())
	releasing, cancel := context.WithTimeout(context.Background(), resignTimeout)
	defer cancel()
	released := leading.Release(releasing)
	switch {
	case lost == nil:
		return errors.Join(err, released)
	case errors.Is(lost, errHandedOver):
		return released
	}
	return cli.Fail(cli.ExitLost, lost)
}

// leaderView is what --json writes for each leader.
type leaderView struct {
	Election   string `json:"election"`
	Leader     string `json:"leader,omitempty"`
	Vacant     bool   `json:"vacant"`
	Self       bool   `json:"self"`
	Value      string `json:"value,omitempty"`
	Token      string `json:"token,omitempty"`
	Hold       string `json:"hold,omitempty"`
	Session    string `json:"session,omitempty"`
	Client     string `json:"client,omitempty"`
	Candidates int    `json:"candidates"`
}

// observe shows each leader until the context ends. self is this candidate's name, if it is one.
func (r *electRequest) observe(ctx context.Context, cluster *client.Client, self string) error {
	seen := 0
	for leader, err := range cluster.Election(r.name).Observe(ctx) {
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil:
			return err
		}
		if err := r.showLeader(leader, self); err != nil {
			return err
		}
		seen++
		if seen == r.count.Value {
			return nil
		}
	}
	return nil
}

func (r *electRequest) showLeader(leader client.Leader, self string) error {
	isSelf := self != "" && leader.Candidate == self
	if r.AsJSON {
		view := leaderView{
			Election: r.name, Vacant: leader.Vacant(), Self: isSelf, Candidates: leader.Candidates,
		}
		if !leader.Vacant() {
			view.Leader, view.Value, view.Token = leader.Candidate, leader.Value, tokenText(leader.Token)
			view.Hold, view.Session, view.Client = leader.ID, leader.Session, leader.Client
		}
		return json.NewEncoder(r.Env.Stdout).Encode(view)
	}
	text := "no leader"
	if !leader.Vacant() {
		text = fmt.Sprintf("leader %s  token %d  %s", table.Printable(leader.Candidate), leader.Token,
			table.Printable(leader.Value))
	}
	if isSelf {
		text += "  (this process)"
	}
	_, err := fmt.Fprintf(r.Env.Stdout, "%s  %s\n", time.Now().Format(time.TimeOnly), text)
	return err
}
