package raftnode

import (
	"context"
	"errors"
	"sync"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/peer"
)

// classQuestion carries a request of the Redis server to that of another node. Builds that do not
// know the class respond with nothing.
const classQuestion frameClass = 9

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
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	members := n.Status().Members
	answers, failures := make([][]byte, len(members)), make([]error, len(members))
	var asking sync.WaitGroup
	for i, member := range members {
		if member.Self {
			answers[i] = n.answerQuestion(question)
			continue
		}
		asking.Go(func() {
			target := peer.Target{NodeID: peer.NodeID(member.NodeID), Address: member.PeerAddress}
			frame := append([]byte{byte(classQuestion)}, question...)
			answers[i], failures[i] = n.port.Forward(ctx, target, frame)
		})
	}
	asking.Wait()
	if err := errors.Join(failures...); err != nil {
		return nil, transport.Errorf(command.CodeBusy,
			"not every member of the cluster responds, so the result would be incomplete: %v", err)
	}
	return answers, nil
}
