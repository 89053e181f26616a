package poolcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/lockcmd"
	"github.com/coordd/coordd/cmd/coordd/internal/poolwork"
	"github.com/coordd/coordd/cmd/coordd/internal/remote"
	"github.com/coordd/coordd/cmd/coordd/internal/table"
	"github.com/coordd/coordd/cmd/coordd/internal/underlock"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/options"
)

var poolWorkCommand = options.Command{
	Name:    "pool work",
	Summary: "run a command as a worker of a pool",
	Usage:   []string{"POOL [flags] -- COMMAND [ARGUMENT…]"},
	Details: `Joins the pool and runs the command, which reads one JSON object per line on stdin and
replies on stdout. Its own output belongs on stderr. Each object has a "type":
  joined    the first message, with "pool", "worker", "incarnation" and "partitions"
  assigned  serve "partition", and send "token" with each write
  revoked   stop serving it, then reply "released" with the same partition and token
  prepare   warm up "partition" from "owner" at "address", then reply "ready" with the partition
  discard   drop what was prepared for "partition"
  ping      reply "pong" with the number of messages "read" so far, and a reason if "unhealthy"
The command may also send "load" with a "partition" and the "load" that it has just handled, and
"lookup" with a "key", which is answered by "owner".

On SIGTERM or SIGINT, or when an operator drains it, the worker hands over its partitions. Then
stdin ends, and the command has the grace period to exit. A second signal is forwarded at once.

If the pool membership cannot be renewed, the command and its descendants get SIGTERM and then
SIGKILL, and have exited before another worker gets their partitions. The same happens if a command
that answers "ping" gives a wrong number, or stops answering for the pool's drain time. coordd then
exits with 70. Otherwise it exits with the command's exit code.`,
	Examples: []options.Example{
		{Line: "coordd pool work orders -- python3 worker.py", Says: "the host name is the worker's ID"},
		{
			Line: "coordd pool work orders --id w1 --address 10.0.0.1:8000 --restart -- ./worker",
			Says: "tell routers where it listens, and rejoin after an outage",
		},
	},
}

// poolWorkRequest is what the command line of pool work asks for.
type poolWorkRequest struct {
	where             remote.Flags
	tenure            lockcmd.SessionFlags
	pool              string
	command           []string
	id, zone, address options.Text
	weight            options.Number
	reserve           options.Duration

	previous *poolwork.Member // the membership that was lost, with --restart
}

func runPoolWork(env *cli.Env, arguments []string) error {
	r := new(poolWorkRequest)
	if done, err := r.parse(env, arguments); done || err != nil {
		return err
	}
	path, err := lockcmd.FindCommand(r.command[0])
	if err != nil {
		return err
	}
	r.tenure.LimitRetryPause(time.Second) // as in the client, to be back before the session expires
	take := func(ctx context.Context) (underlock.Lock, []string, error) { return r.join(ctx, env) }
	job := underlock.Job{
		Path: path, Arguments: r.command, Schedule: r.tenure.Schedule(),
		Subject: underlock.SubjectMembership, IsService: true,
	}
	return lockcmd.RunUnderLock(env, Command.Name, append([]string{"work"}, arguments...),
		r.tenure.Restart, job, r.tenure.RetryOutages(env, take))
}

func (r *poolWorkRequest) declare(set *options.Set) {
	r.where.Declare(set)
	r.id, r.zone = options.Text{Placeholder: "ID"}, options.Text{Placeholder: "ZONE"}
	r.address = options.Text{Placeholder: "ADDRESS"}
	r.weight = options.Number{Value: 1, AtLeast: 1, AtMost: command.MaxWeight}
	r.reserve = options.Duration{AtMost: command.MaxGrace * time.Millisecond, AllowNothing: true}
	set.Var(&r.id, "id", "the worker's ID, unique in the pool; by default the host name")
	set.Var(&r.address, "address", "where routers and other workers reach the command")
	set.Var(&r.zone, "zone", "the worker's zone")
	set.Var(&r.weight, "weight", "the worker's share, relative to the weights of the others")
	set.Var(&r.reserve, "reserve",
		"how long to reserve the partitions for this ID if the command exits or is lost")
	u := &r.tenure
	u.Set = set
	u.TTL = options.Duration{
		Value: client.DefaultSessionTTL, AtLeast: lockcmd.MinTTL, AtMost: lockcmd.MaxTTL,
	}
	u.OnLost = options.Choice{
		Value: string(underlock.Term), Of: []string{string(underlock.Term), string(underlock.Kill)},
	}
	u.Grace = options.Duration{AtMost: lockcmd.MaxTTL, AllowNothing: true}
	set.Var(&u.TTL, "ttl", "time for which the membership survives without a renewal")
	set.Var(&u.OnLost, "on-lost", "how to stop the command if the membership cannot be renewed")
	set.Var(&u.Grace, "grace",
		"time between SIGTERM and SIGKILL, at most half the TTL; by default a sixth of it, at most 5s")
	set.BoolVar(&u.Restart, "restart", false,
		"if the membership is lost, join again and rerun the command")
	set.WithoutVariables(
		"id", "address", "zone", "weight", "reserve", "ttl", "on-lost", "grace", "restart")
}

func (r *poolWorkRequest) parse(env *cli.Env, arguments []string) (done bool, err error) {
	set := options.New(poolWorkCommand)
	r.declare(set)
	words, program, _ := lockcmd.CutCommand(arguments)
	names, done, err := env.Parse(set, words)
	if done || err != nil {
		return done, err
	}
	if len(names) != 1 || len(program) == 0 {
		return false, errPoolWorkUsage()
	}
	r.pool, r.command = names[0], program
	if r.id.Value == "" {
		if r.id.Value, err = os.Hostname(); err != nil {
			return false, options.Usagef("give the worker an --id; the host name is unknown: %v", err)
		}
	}
	return false, r.tenure.Check()
}

func errPoolWorkUsage() error {
	return options.Usagef("specify a pool, and the command after two dashes: " +
		"coordd pool work POOL [flags] -- COMMAND")
}

// join joins the pool, in the keeper.
func (r *poolWorkRequest) join(
	ctx context.Context, env *cli.Env,
) (underlock.Lock, []string, error) {
	if r.previous != nil && r.previous.Final() != nil {
		// Not wrapped, because outlast would take a loss for an outage and try again.
		return nil, nil, cli.Fail(cli.ExitLost,
			errors.New("not joining again: "+r.previous.Final().Error()))
	}
	cluster, err := r.tenure.Connect(ctx, &r.where)
	if err != nil {
		return nil, nil, err
	}
	member, err := r.joinWith(ctx, env, cluster)
	if err != nil {
		return nil, nil, errors.Join(remote.ClusterFailure(err), cluster.Close())
	}
	r.previous = member
	return member, os.Environ(), nil
}

func (r *poolWorkRequest) joinWith(
	ctx context.Context, env *cli.Env, cluster *client.Client,
) (*poolwork.Member, error) {
	info, err := cluster.Pool(r.pool).Info(ctx)
	if err != nil {
		return nil, err
	}
	// An outage stops the cluster's clock, so the previous session may still be alive there. Its
	// command has exited, which makes the takeover safe.
	var previous client.Credentials
	if r.previous != nil {
		previous = r.previous.Credentials()
	}
	if slices.ContainsFunc(info.Workers, func(w client.WorkerInfo) bool {
		return w.ID == r.id.Value && w.Session != "" && w.Session != previous.Session
	}) {
		fmt.Fprintf(env.Stderr, "coordd: the worker ID %s is in use; waiting until its session "+
			"ends. Each worker needs its own --id\n", table.Printable(r.id.Value))
	}
	return poolwork.Join(ctx, cluster, info, client.WorkerConfig{
		ID: r.id.Value, Zone: r.zone.Value, Address: r.address.Value, Weight: int(r.weight.Value),
		Grace: r.reserve.Value, Session: r.tenure.Session("coordd pool work"), Takeover: previous,
	}, env.Stderr)
}
