package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/endpoint"
	"github.com/coordd/coordd/cmd/coordd/internal/remote"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/options"
	"github.com/coordd/coordd/transport"
)

const (
	// changeTimeout bounds the retries of a change whose reply was lost.
	changeTimeout = 30 * time.Second
	// changePollInterval is the delay between checks of its outcome.
	changePollInterval = 200 * time.Millisecond
	// removalTimeout bounds the wait for a removed node to stop. The node learns of its removal within
	// two election timeouts.
	removalTimeout = 5 * time.Second
)

// memberRequest is one membership change.
type memberRequest struct {
	words []string
	// isDone reports whether the leader's member list reflects the change.
	isDone func([]transport.Member) bool
}

func addMember(
	ctx context.Context, env *cli.Env, where *remote.Flags, nodeID, peerAddress string, nonVoter bool,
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
	if err := request.apply(ctx, where); err != nil {
		return err
	}
	_, err := fmt.Fprintf(env.Stdout, "added %s at %s\n", nodeID, peerAddress)
	return err
}

func removeMember(ctx context.Context, env *cli.Env, where *remote.Flags, wanted string) error {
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
	if err := request.apply(ctx, where); err != nil {
		return err
	}
	if address := redisAddressOf(status.Members, nodeID); !hasStopped(ctx, where, address, nodeID) {
		_, _ = fmt.Fprintf(env.Stderr,
			"the node at %s still answers; until it stops, it shows the old member list\n", address)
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

// hasStopped waits until the removed node stops responding at its address. Until then it would
// still list itself as a member.
func hasStopped(ctx context.Context, where *remote.Flags, address, nodeID string) bool {
	if address == "" {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, removalTimeout)
	defer cancel()
	target := *where
	target.Endpoints.Values = []string{address}
	for {
		if status, err := firstStatus(ctx, &target); err != nil || status.NodeID != nodeID {
			return ctx.Err() == nil
		}
		select {
		case <-time.After(changePollInterval):
		case <-ctx.Done():
			return false
		}
	}
}

func moveMember(
	ctx context.Context, env *cli.Env, where *remote.Flags, wanted, peerAddress string,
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
	if err := request.apply(ctx, where); err != nil {
		return err
	}
	_, err = fmt.Fprintf(env.Stdout, "moved %s to %s\n", nodeID, peerAddress)
	return err
}

// fullID expands a prefix of a generated ID, as status shows it. Custom IDs must match exactly:
// after n1 was removed, a repeated "remove n1" must not mean n10. An unknown ID is returned
// unchanged, for the leader to reject.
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

// apply requests the change. If the reply is lost, for example because the leader stops, it checks
// the outcome through the other members and retries if necessary.
func (r *memberRequest) apply(ctx context.Context, where *remote.Flags) error {
	all := *where
	if status, err := firstStatus(ctx, where); err == nil {
		all.Endpoints.Values = withMembers(where.Endpoints.Values, status.Members)
	}
	err := r.send(ctx, where)
	if !isOutcomeUnknown(err) {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	for ctx.Err() == nil {
		if r.isDoneAt(ctx, &all) {
			return nil
		}
		again := r.send(ctx, &all)
		if again == nil || r.isDoneAt(ctx, &all) {
			return nil
		}
		if code := cli.ExitCode(again); !isOutcomeUnknown(again) && code != cli.ExitUnreachable {
			return again
		}
		select {
		case <-time.After(changePollInterval):
		case <-ctx.Done():
		}
	}
	return fmt.Errorf("%w; check coordd members, and repeat the command if necessary", err)
}

// send sends the request to the first endpoint that can serve.
func (r *memberRequest) send(ctx context.Context, where *remote.Flags) error {
	conn, err := where.Dial(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	reply, err := conn.Do(ctx, r.words...)
	if err != nil {
		return err
	}
	if refusal := reply.Err(); refusal != nil {
		return remote.ReplyFailure(refusal)
	}
	return nil
}

// isOutcomeUnknown reports whether a request may have been applied despite its error.
func isOutcomeUnknown(err error) bool {
	if broken, ok := errors.AsType[*endpoint.BrokenError](err); ok {
		return !broken.Unsent
	}
	return err != nil && strings.HasPrefix(err.Error(), command.CodeUnknownOutcome.Prefix()+" ")
}

// isDoneAt asks the leader, whose configuration is the newest.
func (r *memberRequest) isDoneAt(ctx context.Context, where *remote.Flags) bool {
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
