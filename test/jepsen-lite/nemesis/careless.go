package nemesis

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/internal/freeport"
	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/test/jepsen-lite/cluster"
)

var carelessNemeses = []Nemesis{{
	Name: "careless-operator", Row: 26, MinNodes: 3, Guarded: true, Inject: carelessOperator,
	About: "an operator makes one mistake: wrong members commands, a wiped node that may found a " +
		"cluster, an old build (--old-coordd), a recovery beside the old majority, or a removed user",
}}

// mistake is one thing that a careless operator does.
type mistake func(context.Context, *Env) error

// carelessOperator makes every mistake once, in random order, before it repeats one.
func carelessOperator(ctx context.Context, env *Env) error {
	if len(env.mistakes) == 0 {
		all := []mistake{wrongCommands, wrongCommands, wipeAndFound, recoverTooEarly, removeUser}
		if env.OldBinary != "" {
			all = append(all, addOldBuild)
		} else {
			env.Printf("no old build is added, because --old-coordd is not given")
		}
		env.Random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
		env.mistakes = all
	}
	next := env.mistakes[0]
	env.mistakes = env.mistakes[1:]
	return next(ctx, env)
}

// probeName is a key that no workload uses. Deleting it needs a quorum and changes nothing.
const probeName = "careless/probe"

// expendable returns a random node that may lose its log.
func (e *Env) expendable() *cluster.Node {
	nodes := slices.DeleteFunc(e.Cluster.Nodes(), func(n *cluster.Node) bool { return n == e.Witness })
	return nodes[e.Random.IntN(len(nodes))]
}

// typeCommand sends a command once, and then checks that the cluster still commits. refusal is the
// cluster's error if it is certain that the command had no effect.
func (e *Env) typeCommand(
	ctx context.Context, timeout time.Duration, words ...string,
) (refusal *client.ServerError, err error) {
	limited, cancel := context.WithTimeout(ctx, timeout)
	_, err = e.Admin.Do(limited, words...)
	cancel()
	typed := strings.Join(words, " ")
	if answer, ok := errors.AsType[*client.ServerError](err); ok && answer.Code == "ERR" {
		refusal = answer
		e.Printf("refused: %s: %.100v", typed, err)
	} else if err != nil {
		e.Printf("unanswered: %s: %.100v", typed, err)
	} else {
		e.Printf("accepted: %s", typed)
	}
	limited, cancel = context.WithTimeout(ctx, changePatience)
	defer cancel()
	for {
		if _, err = e.Admin.Do(limited, "DEL", probeName); err == nil {
			return refusal, nil
		}
		if cluster.Pause(limited, 100*time.Millisecond) != nil {
			break
		}
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	return nil, &Broken{fmt.Sprintf("after %s, the cluster commits nothing for %s: %v",
		typed, changePatience, err)}
}

// tryRemoval asks to remove a node. Unless that is refused, Heal replaces the node.
func (e *Env) tryRemoval(ctx context.Context, node *cluster.Node) error {
	refusal, err := e.typeCommand(ctx, changePatience, "COORDD.MEMBERS", "REMOVE", node.ID())
	if refusal == nil && !slices.Contains(e.absent, node) {
		e.absent = append(e.absent, node)
	}
	return err
}

// wrongCommands sends random members commands, usually while a node is down.
func wrongCommands(ctx context.Context, env *Env) error {
	if env.Random.IntN(4) > 0 {
		victim := env.expendable()
		env.Printf("kill %s", victim.Name)
		victim.Kill()
	}
	unused, err := freeport.Address()
	if err != nil {
		return err
	}
	for range 3 + env.Random.IntN(3) {
		one, other := env.anyNode(), env.anyNode()
		commands := [][]string{
			{"COORDD.MEMBERS", "ADD", "mistyped", unused},
			{"COORDD.MEMBERS", "ADD", "mistyped", one.PeerAdvertise},
			{"COORDD.MEMBERS", "MOVE", one.ID(), unused},
			{"COORDD.MEMBERS", "MOVE", one.ID(), other.PeerAdvertise},
			{"COORDD.TRANSFER", one.ID()},
		}
		if env.Random.IntN(2) == 0 {
			err = env.tryRemoval(ctx, env.expendable())
		} else {
			_, err = env.typeCommand(ctx, env.Hold, commands[env.Random.IntN(len(commands))]...)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// wipeAndFound starts a node that has lost its disk as if it were the first of a new cluster, and
// then removes a random member instead of the lost one.
func wipeAndFound(ctx context.Context, env *Env) error {
	victim := env.expendable()
	lost := victim.ID()
	victim.Kill()
	if err := victim.Wipe(); err != nil {
		return err
	}
	victim.Replace()
	env.absent = append(env.absent, victim)
	env.Printf("%s loses its disk, and starts as %s with --bootstrap-expect 1", lost, victim.ID())
	if err := victim.Start("--bootstrap-expect", "1"); err != nil {
		return err
	}
	if err := cluster.Pause(ctx, env.Hold); err != nil {
		return err
	}
	if status, err := victim.Status(ctx); err == nil && status.Role == localcluster.Leader {
		return &Broken{victim.ID() + " has founded a second cluster"}
	}
	if wrong := env.expendable(); wrong != victim {
		if err := env.tryRemoval(ctx, wrong); err != nil {
			return err
		}
	}
	err := env.change(ctx, func(status localcluster.Status) bool {
		isLost := func(member localcluster.Member) bool { return member.NodeID == lost }
		return !slices.ContainsFunc(status.Members, isLost)
	}, "COORDD.MEMBERS", "REMOVE", lost)
	if err == nil {
		err = env.addMember(ctx, victim)
	}
	if err == nil {
		env.present(victim)
	}
	return err
}

// addOldBuild replaces a member by a node whose build cannot run the cluster's machine version.
func addOldBuild(ctx context.Context, env *Env) error {
	victim := env.expendable()
	env.absent = append(env.absent, victim)
	if err := env.removeMember(ctx, victim); err != nil {
		return err
	}
	victim.Kill()
	if err := victim.Wipe(); err != nil {
		return err
	}
	victim.Replace()
	env.Printf("%s starts with an old build", victim.ID())
	if err := victim.StartBinary(env.OldBinary); err != nil {
		return err
	}
	refusal, err := env.typeCommand(ctx, changePatience,
		"COORDD.MEMBERS", "ADD", victim.ID(), victim.PeerAdvertise)
	if err != nil {
		return err
	}
	leader, err := env.leader(ctx).Status(ctx)
	isOld := func(member localcluster.Member) bool { return member.NodeID == victim.ID() }
	switch {
	case err == nil && slices.ContainsFunc(leader.Members, isOld):
		return &Broken{victim.ID() + " became a member with a build below the machine version"}
	case refusal != nil && !strings.Contains(refusal.Error(), "machine version"):
		return fmt.Errorf("the old build was refused for another reason: %w", refusal)
	}
	return nil
}
