package nemesis

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/coordd/coordd/test/jepsen-lite/cluster"
)

var tokenNemeses = []Nemesis{{
	Name: "raise-tokens", Row: 35, Inject: raiseTokens,
	About: "tokens are raised above a number and to the clock, and then the leader is killed",
}}

// raiseVersion is the first machine version that can raise tokens.
const raiseVersion = 14

// raiseTokens checks that acknowledged raises survive their leader. The checkers compare the token
// of every grant with the raises in the log.
func raiseTokens(ctx context.Context, env *Env) error {
	leader := env.leader(ctx)
	if status, err := leader.Status(ctx); err == nil && status.MachineVersion < raiseVersion {
		env.Printf("machine version %d cannot raise tokens", status.MachineVersion)
		return nil
	}
	var reached int64
	for _, toClock := range []bool{false, env.Random.IntN(2) == 0, false} {
		if err := cluster.Pause(ctx, env.between(0, env.Hold/8)); err != nil {
			return err
		}
		target := []string{strconv.FormatInt(reached+1+env.Random.Int64N(1000), 10), "AHEAD"}
		if toClock {
			target = []string{"CLOCK"}
		}
		var err error
		if reached, err = env.sendRaise(ctx, reached, target...); err != nil {
			return err
		}
	}
	env.Printf("tokens were raised above %d; kill %s", reached, leader.Name)
	leader.Kill()
	if err := env.comeBack(ctx, time.Second, []*cluster.Node{leader}); err != nil {
		return err
	}
	_, err := env.sendRaise(ctx, reached, "1") // too low to change anything
	return err
}

// sendRaise repeats a raise until it succeeds, and returns the number that later tokens exceed.
// That must not be below the result of the previous raise.
func (e *Env) sendRaise(ctx context.Context, previous int64, target ...string) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, changePatience)
	defer cancel()
	for {
		reply, err := e.Admin.Do(ctx, append([]string{"COORDD.RAISETOKENS"}, target...)...)
		if err == nil {
			reached, _ := reply.Int()
			if reached < previous {
				return 0, &Broken{fmt.Sprintf("tokens went back from %d to %d", previous, reached)}
			}
			return reached, nil
		}
		if cluster.Pause(ctx, 100*time.Millisecond) != nil {
			return 0, fmt.Errorf("raise tokens to %s: %w", target[0], err)
		}
	}
}
