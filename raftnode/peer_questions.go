package raftnode

import (
	"context"
	"errors"
	"sync"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/internal/syncutil"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/peer"
)

// classQuestion carries a request of the Redis server to that of another node. Builds that do not
// know the class respond with nothing.
const classQuestion frameClass = 9

// classCutOff asks the leader whether a member, whose ID follows, is cut off from it.
const classCutOff frameClass = 21

// Answer implements transport.Asker.
func (n *Node) Answer(answer func(question []byte) []byte) { n.questionHandler.Store(&answer) }

func (n *Node) answerQuestion(question []byte) []byte {
	if answer := n.questionHandler.Load(); answer != nil {
		return (*answer)(question)
	}
	return nil
}

// Ask implements transport.Asker.
func (n *Node) Ask(ctx context.Context, question []byte) ([][]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*n.timeouts.silent())
	defer cancel()
	members := n.Status().Members
	answers, failures := make([][]byte, len(members)), make([]error, len(members))
	var asking sync.WaitGroup
	for i, member := range members {
		if member.Self {
			answers[i] = n.answerQuestion(question)
			continue
		}
		target := peer.Target{NodeID: peer.NodeID(member.NodeID), Address: member.PeerAddress}
		asking.Go(func() { answers[i], failures[i] = n.askMember(ctx, target, question) })
	}
	asking.Wait()
	if err := errors.Join(failures...); err != nil {
		return nil, transport.Errorf(command.CodeBusy,
			"not every member of the cluster responds, so the result would be incomplete: %v", err)
	}
	return answers, nil
}

// askMember retries until the member responds, or until the leader confirms that it is cut off and
// so has no standing requests. It then has no answer.
func (n *Node) askMember(ctx context.Context, member peer.Target, question []byte) ([]byte, error) {
	frame := append([]byte{byte(classQuestion)}, question...)
	for !n.isCutOff(ctx, member.NodeID) {
		attempt, cancel := context.WithTimeout(ctx, surveyTimeout)
		answer, err := n.port.Forward(attempt, member, frame)
		cancel()
		if err == nil || ctx.Err() != nil || n.Connected().Err() != nil {
			return answer, err
		}
		syncutil.Sleep(ctx, memberPollInterval)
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
	answer, _ := n.port.Forward(ctx, route.leader, append([]byte{byte(classCutOff)}, member...))
	return len(answer) > 0
}

// cutOffAnswer is empty unless this node leads and has not reached the member for long.
func (n *Node) cutOffAnswer(member peer.NodeID) []byte {
	route, _ := n.leadership.route()
	if route.term == nil || n.transport.Silence(member, route.term.Number()) < n.timeouts.silent() {
		return nil
	}
	return []byte{1}
}
