package admin

import (
	"bufio"
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/remote"
	"github.com/coordd/coordd/internal/options"
	"github.com/coordd/coordd/internal/tokenscale"
)

// TokensCommand describes coordd tokens.
var TokensCommand = options.Command{
	Name:    "tokens",
	Summary: "show or raise the fencing tokens of a running cluster",
	Usage:   []string{"[flags]", "raise [--above TOKEN] [flags]"},
	Details: `Guards refuse every holder if they have stored higher tokens than the cluster grants,
as after a switch between clusters. Make sure that no other cluster serves these locks,
and then raise the tokens to the clock, or above the highest token of all guards.

A raise ends no lock or session, never lowers tokens, and cannot be undone. Current
holders keep their tokens, so those that a guard refuses must release and acquire again.`,
	Examples: []options.Example{
		{Line: "coordd tokens", Says: "where the tokens and the clock are"},
		{Line: "coordd tokens raise", Says: "to the clock, which has 14 digits"},
		{Line: "coordd tokens raise --above 7773 --yes", Says: "a million above 7773, in a script"},
	},
}

// clockSkewTolerance is how far the cluster's clock may be ahead of this machine's before a raise
// counts as ahead of the clock.
const clockSkewTolerance = time.Minute

// tokenStatus is the reply to COORDD.TOKENS.
type tokenStatus struct {
	clusterID, clusterName string
	now                    time.Time
	last                   uint64
}

// raiseRequest holds the flags of coordd tokens raise.
type raiseRequest struct {
	above      uint64 // 0 for the clock
	yes, ahead bool
	// answers reads from the terminal. It is nil if there is none.
	answers *bufio.Scanner
}

// RunTokens runs coordd tokens.
func RunTokens(ctx context.Context, env *cli.Env, arguments []string) error {
	set, r := options.New(TokensCommand), new(raiseRequest)
	var where remote.Flags
	where.Declare(set)
	set.Uint64Var(&r.above, "above", 0, "largest token that any guard has seen; new tokens start a "+
		"million above it. By default they start at the clock")
	set.BoolVar(&r.yes, "yes", false, "confirm the raise without a question")
	set.BoolVar(&r.ahead, "ahead-of-clock", false, "also confirm tokens that are ahead of the clock, "+
		"after which you need a new backup, and reinstalls need --token-floor")
	set.WithoutVariables("above", "yes", "ahead-of-clock")
	operands, done, err := env.Parse(set, arguments)
	raises := len(operands) == 1 && operands[0] == "raise"
	switch {
	case done || err != nil:
		return err
	case !raises && (len(operands) > 0 || set.Given("above") || r.yes || r.ahead):
		return options.Usagef("coordd tokens has one action: coordd tokens raise")
	case set.Given("above") && (r.above == 0 || r.above > tokenscale.MaxFloor):
		return options.Usagef("--above must be a token from 1 to %d", uint64(tokenscale.MaxFloor))
	}
	status, err := readTokenStatus(ctx, &where)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(env.Stdout, "cluster   %s (%s)\nclock     %d (%s)\ntokens    %d\n",
		status.clusterName, status.clusterID,
		tokenscale.At(status.now), status.now.UTC().Format(time.RFC3339), status.last)
	if err != nil || !raises {
		return err
	}
	r.answers = env.Answers()
	request, err := r.confirmRaise(ctx, env, status, time.Now())
	if request == nil {
		return err
	}
	reply, err := where.Do(ctx, request...)
	if err != nil {
		return err
	}
	last, _ := reply.Int()
	_, err = fmt.Fprintf(env.Stdout, "raised: new tokens are above %d\n"+
		"Holders that a guard refuses must release their locks and acquire them again.\n", last)
	return err
}

func readTokenStatus(ctx context.Context, where *remote.Flags) (tokenStatus, error) {
	reply, err := where.Do(ctx, "COORDD.TOKENS")
	if err != nil {
		return tokenStatus{}, err
	}
	id, _ := reply.Lookup("cluster_id")
	name, _ := reply.Lookup("cluster_name")
	now, _ := reply.Lookup("now_unix_ms")
	last, _ := reply.Lookup("last_token")
	return tokenStatus{
		clusterID: string(id.Text), clusterName: string(name.Text),
		now: time.UnixMilli(now.Integer), last: uint64(last.Integer),
	}, nil
}

// confirmRaise describes the raise, and returns its native command once the operator has confirmed
// it. The command is nil after an error, and if the tokens are high enough.
func (r *raiseRequest) confirmRaise(
	ctx context.Context, env *cli.Env, status tokenStatus, localTime time.Time,
) ([]string, error) {
	clock := tokenscale.At(status.now)
	floor, target, argument := clock, clock, "CLOCK"
	if r.above > 0 {
		floor, target, argument = r.above, r.above+tokenscale.Margin, strconv.FormatUint(r.above, 10)
	} else if err := tokenscale.CheckClock(status.now); err != nil {
		return nil, fmt.Errorf("%w; set the clocks of the nodes, or use --above", err)
	}
	if target <= status.last {
		_, err := fmt.Fprintf(env.Stdout, "nothing to do: new tokens are already above %d\n", target)
		return nil, err
	}
	fmt.Fprintf(env.Stdout, "raise to  %d\n", target)
	warning := "Make sure that no other cluster serves these locks, and that tokens are stored in\n" +
		"64-bit columns. A raise cannot be undone."
	if target >= tokenscale.FirstLong {
		warning += "\nTokens will have more than 14 digits, which Lua rounds in tostring, .. and cjson."
	}
	if err := r.confirmWarning(ctx, env, warning, "--yes", r.yes); err != nil {
		return nil, err
	}
	// The endpoints may lead to two clusters, and only this one was confirmed.
	request := []string{"COORDD.RAISETOKENS", argument, "CLUSTER", status.clusterID}
	if floor <= min(clock, tokenscale.At(localTime.Add(clockSkewTolerance))) {
		return request, nil
	}
	warning = fmt.Sprintf("Tokens will be ahead of the clock until at least %s; this machine's\n"+
		"clock shows %s. Take a new backup after the raise. Until that time,\n"+
		"a reinstall or a restore of an earlier backup needs --token-floor.",
		tokenscale.Time(target).Format(time.RFC3339), localTime.UTC().Format(time.RFC3339))
	if err := r.confirmWarning(ctx, env, warning, "--ahead-of-clock", r.ahead); err != nil {
		return nil, err
	}
	return append(request, "AHEAD"), nil
}

// confirmWarning prints a warning, and returns nil if the flag was given or the operator types yes.
func (r *raiseRequest) confirmWarning(
	ctx context.Context, env *cli.Env, warning, flag string, given bool,
) error {
	fmt.Fprintln(env.Stderr, warning)
	if given {
		return nil
	}
	return env.Confirm(ctx, r.answers, flag)
}
