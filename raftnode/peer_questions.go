package raftnode

import (
	"context"
	"errors"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/syncutil"
	"github.com/coordd/coordd/raftnode/internal/peers"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/peer"
)

// askInterval is the pause before a member that has not responded is asked again.
const askInterval = 50 * time.Millisecond

// Answer implements transport.Node.
func (n *Node) Answer(answer func(question []byte) []byte) { n.questionHandler.Store(&answer) }

func (n *Node) answerQuestion(question []byte) []byte {
	if answer := n.questionHandler.Load(); answer != nil {
		return (*answer)(question)
	}
	return nil
}

// Ask implements transport.Node.
func (n *Node) Ask(ctx context.Context, question []byte) ([][]byte, error) {
	ask := func(ctx context.Context, to peer.Target) ([]byte, error) {
		if to.NodeID == n.self().NodeID {
			return n.answerQuestion(question), nil
		}
		return n.askMember(ctx, to, question)
	}
	members := targetsOf(n.Status().Members)
	answers, failures := make([][]byte, len(members)), make([]error, len(members))
	for reply := range peers.Ask(ctx, 2*n.timeouts.silent(), members, ask) {
		answers[reply.Index], failures[reply.Index] = reply.Value, reply.Err
	}
	if err := errors.Join(failures...); err != nil {
		return nil, transport.Errorf(command.CodeBusy,
			"not every member of the cluster responds, so the result would be incomplete: %v", err)
	}
	return answers, nil
}

// askMember retries until the member responds, or until the leader confirms that it is cut off and
// so has no standing requests. It then has no answer.
func (n *Node) askMember(ctx context.Context, member peer.Target, question []byte) ([]byte, error) {
	for !n.isCutOff(ctx, member.NodeID) {
		attempt, cancel := context.WithTimeout(ctx, surveyTimeout)
		answer, err := n.ask(attempt, member, classQuestion, question)
		cancel()
		if err == nil || ctx.Err() != nil || n.Connected().Err() != nil {
			return answer, err
		}
		syncutil.Sleep(ctx, askInterval)
	}
	return nil, nil
}

// isCutOff asks the leader about a member. That this node cannot reach the member proves nothing,
// because the member may still hear the leader.
func (n *Node) isCutOff(ctx context.Context, member peer.NodeID) bool {
	route, _ := n.leadership.route()
	if !route.known() || route.term != nil || route.leader.NodeID == member {
		return len(n.cutOffAnswer(member)) > 0
	}
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	answer, _ := n.ask(ctx, route.leader, classCutOff, []byte(member))
	return len(answer) > 0
}

// cutOffAnswer is empty unless this node leads and has not reached the member for long. Time
// before the term began to serve does not count, because the member keeps its clients until then.
func (n *Node) cutOffAnswer(member peer.NodeID) []byte {
	route, _ := n.leadership.route()
	if route.term == nil ||
		min(route.term.Age(), n.transport.Silence(member, route.term.Number())) < n.timeouts.silent() {
		return nil
	}
	return []byte{1}
}
