package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/endpoint"
	"github.com/coordd/coordd/cmd/coordd/internal/options"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
)

const (
	// changePatience bounds how long a change is followed up whose answer was lost.
	changePatience = 30 * time.Second
	// changePause is the time between two looks at what became of it.
	changePause = 200 * time.Millisecond
	// farewellPatience bounds the wait for a removed node to stop. It hears of its removal within
	// two election timeouts.
	farewellPatience = 5 * time.Second
)

// memberRequest is one change of the members.
type memberRequest struct {
	words []string
	// isDone reports whether the change shows in the members that the leader knows.
	isDone func([]transport.Member) bool
}

func addMember(
	ctx context.Context, env *cli.Env, where *reach, nodeID, peerAddress string, nonVoter bool,
) error {
	if err := options.CheckAddress(peerAddress); err != nil {
		return options.Usagef("%s: %v", peerAddress, err)
	}
	request := memberRequest{
		words: []string{"COORDD.MEMBERS", "ADD", nodeID, peerAddress},
		isDone: func(members []transport.Member) bool {
			return slices.ContainsFunc(members, func(m transport.Member) bool {
				return m.NodeID == nodeID && m.PeerAddress == peerAddress && (m.Voter || nonVoter)
			})
		},
	}
	if nonVoter {
		request.words = append(request.words, "NONVOTER")
	}
	if err := request.carryOut(ctx, where); err != nil {
		return err
	}
	_, err := fmt.Fprintf(env.Stdout, "added %s at %s\n", nodeID, peerAddress)
	return err
}

func removeMember(ctx context.Context, env *cli.Env, where *reach, wanted string) error {
	status, err := firstStatus(ctx, where)
	if err != nil {
		return err
	}
	nodeID, err := fullID(status.Members, wanted)
	if err != nil {
		return err
	}
	request := memberRequest{
		words: []string{"COORDD.MEMBERS", "REMOVE", nodeID},
		isDone: func(members []transport.Member) bool {
			return !slices.ContainsFunc(members, func(m transport.Member) bool { return m.NodeID == nodeID })
		},
	}
	if err := request.carryOut(ctx, where); err != nil {
		return err
	}
	if address := redisAddressOf(status.Members, nodeID); !hasStopped(ctx, where, address, nodeID) {
		_, _ = fmt.Fprintf(env.Stderr,
			"the node at %s still answers; until it stops, it shows the members of before\n", address)
	}
	_, err = fmt.Fprintln(env.Stdout, "removed", nodeID)
	return err
}

func redisAddressOf(members []transport.Member, nodeID string) string {
	for _, m := range members {
		if m.NodeID == nodeID {
			return m.RedisAddress
		}
	}
	return ""
}

// hasStopped waits until the removed node does not answer at its address any more. Until then it
// would tell whoever asks it first that it is still a member.
func hasStopped(ctx context.Context, where *reach, address, nodeID string) bool {
	if address == "" {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, farewellPatience)
	defer cancel()
	there := *where
	there.endpoints.Values = []string{address}
	for {
		if status, err := firstStatus(ctx, &there); err != nil || status.NodeID != nodeID {
			return ctx.Err() == nil
		}
		select {
		case <-time.After(changePause):
		case <-ctx.Done():
			return false
		}
	}
}

func moveMember(
	ctx context.Context, env *cli.Env, where *reach, wanted, peerAddress string,
) error {
	if err := options.CheckAddress(peerAddress); err != nil {
		return options.Usagef("%s: %v", peerAddress, err)
	}
	status, err := firstStatus(ctx, where)
	if err != nil {
		return err
	}
	nodeID, err := fullID(status.Members, wanted)
	if err != nil {
		return err
	}
	request := memberRequest{
		words: []string{"COORDD.MEMBERS", "MOVE", nodeID, peerAddress},
		isDone: func(members []transport.Member) bool {
			return slices.ContainsFunc(members, func(m transport.Member) bool {
				return m.NodeID == nodeID && m.PeerAddress == peerAddress
			})
		},
	}
	if err := request.carryOut(ctx, where); err != nil {
		return err
	}
	_, err = fmt.Fprintf(env.Stdout, "moved %s to %s\n", nodeID, peerAddress)
	return err
}

// fullID completes the beginning of a generated id, as status shows it. Chosen names count only
// whole: after n1 was removed, a repeated "remove n1" must not mean n10. What matches no member
// stays as it is, for the leader to judge.
func fullID(members []transport.Member, wanted string) (string, error) {
	var found []string
	for _, m := range members {
		switch shown := short(m.NodeID); {
		case m.NodeID == wanted:
			return wanted, nil
		case shown != m.NodeID && strings.HasPrefix(wanted, shown) && strings.HasPrefix(m.NodeID, wanted):
			found = append(found, m.NodeID)
		}
	}
	switch len(found) {
	case 0:
		return wanted, nil
	case 1:
		return found[0], nil
	}
	return "", options.Usagef("%s may be %s; give more of the id", wanted, strings.Join(found, " or "))
}

// carryOut asks for the change. When the answer is lost, as when the leader goes away, it finds out
// at the other members what became of the change, and asks again if it was not made.
func (r *memberRequest) carryOut(ctx context.Context, where *reach) error {
	everyone := *where
	if status, err := firstStatus(ctx, where); err == nil {
		everyone.endpoints.Values = withMembers(where.endpoints.Values, status.Members)
	}
	err := r.ask(ctx, where)
	if !isFateOpen(err) {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, changePatience)
	defer cancel()
	for ctx.Err() == nil {
		if r.isDoneAt(ctx, &everyone) {
			return nil
		}
		again := r.ask(ctx, &everyone)
		if again == nil || r.isDoneAt(ctx, &everyone) {
			return nil
		}
		if code := cli.ExitCode(again); !isFateOpen(again) && code != cli.ExitUnreachable {
			return again
		}
		select {
		case <-time.After(changePause):
		case <-ctx.Done():
		}
	}
	return fmt.Errorf("%w; look at coordd members, and repeat the command if need be", err)
}

// ask sends the request to the first endpoint that answers.
func (r *memberRequest) ask(ctx context.Context, where *reach) error {
	conn, err := where.dial(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	reply, err := conn.Do(ctx, r.words...)
	if err != nil {
		return err
	}
	if refusal := reply.Err(); refusal != nil {
		return replyFailure(refusal)
	}
	return nil
}

// isFateOpen reports whether a request may have been carried out in spite of its error.
func isFateOpen(err error) bool {
	if broken, ok := errors.AsType[*endpoint.BrokenError](err); ok {
		return !broken.Unsent
	}
	return err != nil && strings.HasPrefix(err.Error(), command.CodeUnknownOutcome.Prefix()+" ")
}

// isDoneAt asks the leader, whose configuration is the newest.
func (r *memberRequest) isDoneAt(ctx context.Context, where *reach) bool {
	answers, err := askAll(ctx, where)
	return err == nil && slices.ContainsFunc(answers, func(answer nodeAnswer) bool {
		return answer.Status != nil && answer.Status.Role == transport.RoleLeader &&
			r.isDone(answer.Status.Members)
	})
}

// withMembers adds the Redis addresses of the members to the endpoints.
func withMembers(endpoints []string, members []transport.Member) []string {
	all := slices.Clone(endpoints)
	for _, m := range members {
		if m.RedisAddress != "" && !slices.Contains(all, m.RedisAddress) {
			all = append(all, m.RedisAddress)
		}
	}
	return all
}
