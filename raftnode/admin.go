package raftnode

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/internal/forward"
	"github.com/coordd/coordd/raftnode/internal/membership"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/peer"
)

// adminAction names what an operator wants.
type adminAction string

const (
	actionAdd      adminAction = "add"
	actionRemove   adminAction = "remove"
	actionMove     adminAction = "move"
	actionTransfer adminAction = "transfer"
	actionFinalize adminAction = "finalize"
)

// adminRequest is an operator's request to the leader.
type adminRequest struct {
	Action  adminAction `json:"action"`
	NodeID  string      `json:"node_id"`
	Address string      `json:"address,omitempty"`
	Voter   bool        `json:"voter,omitempty"`
	// AtMost limits a finalization to a machine version; 0 means the newest.
	AtMost uint32 `json:"at_most,omitempty"`
}

// adminAnswer is what became of it; an empty Text means that it was done.
type adminAnswer struct {
	Code command.Code `json:"code"`
	Text string       `json:"text"`
}

// AddMember implements transport.Admin.
func (n *Node) AddMember(ctx context.Context, nodeID, peerAddress string, voter bool) error {
	if nodeID == "" || len(nodeID) > peer.MaxNodeIDLength {
		return transport.Errorf(command.CodeGeneric,
			"a node id has 1 to %d bytes; find it in the new node's status", peer.MaxNodeIDLength)
	}
	if err := checkAddress("the peer address", peerAddress, true); err != nil {
		return transport.Errorf(command.CodeGeneric, "%v", err)
	}
	return n.administer(ctx, adminRequest{
		Action: actionAdd, NodeID: nodeID, Address: peerAddress, Voter: voter,
	})
}

// RemoveMember implements transport.Admin.
func (n *Node) RemoveMember(ctx context.Context, nodeID string) error {
	return n.administer(ctx, adminRequest{Action: actionRemove, NodeID: nodeID})
}

// TransferLeadership implements transport.Admin.
func (n *Node) TransferLeadership(ctx context.Context, nodeID string) error {
	return n.administer(ctx, adminRequest{Action: actionTransfer, NodeID: nodeID})
}

// administer runs a request on the leader, which may be this node. Every request may be repeated.
func (n *Node) administer(ctx context.Context, request adminRequest) error {
	if err := n.refusal(); err != nil {
		return err
	}
	held, cancel := context.WithTimeout(ctx, n.config.queueTimeout())
	defer cancel()
	for {
		err := n.administerOnce(ctx, request)
		if transport.CodeOf(err) != command.CodeNoLeader {
			return err
		}
		_, changed := n.leadership.route()
		select {
		case <-changed:
		case <-time.After(forward.RetryInterval):
		case <-held.Done():
			return err
		}
	}
}

// administerOnce asks the current leader.
func (n *Node) administerOnce(ctx context.Context, request adminRequest) error {
	switch route, _ := n.leadership.route(); {
	case route.term != nil:
		ctx, cancel := context.WithTimeout(ctx, membership.ChangeTimeout)
		defer cancel()
		return n.administerHere(ctx, request)
	case route.known():
		return n.administerThere(ctx, route.leader, request)
	}
	return forward.ErrNoLeader()
}

// administerThere asks the leader.
func (n *Node) administerThere(
	ctx context.Context, leader peer.Target, request adminRequest,
) error {
	payload, err := json.Marshal(request)
	if err != nil {
		return transport.Errorf(command.CodeGeneric, "cannot encode the request: %v", err)
	}
	ctx, cancel := context.WithTimeout(ctx, membership.ChangeTimeout)
	defer cancel()
	answer, err := n.ask(ctx, leader, classAdmin, payload)
	if peer.Unsent(err) {
		return transport.Errorf(command.CodeNoLeader,
			"the leader %s cannot be reached: %v; retry", leader, err)
	}
	var outcome adminAnswer
	if err == nil {
		err = json.Unmarshal(answer, &outcome)
	}
	if err != nil && request.Action == actionRemove && request.NodeID == string(n.self().NodeID) &&
		n.wasRemoved(ctx) {
		return nil // the leader has closed the connection of a node that is no member any more
	}
	if err != nil {
		return transport.Errorf(command.CodeUnknownOutcome,
			"the leader did not answer (%v); check coordd members, and repeat the request if necessary",
			err)
	}
	if outcome.Text != "" {
		return transport.Errorf(outcome.Code, "%s", outcome.Text)
	}
	return nil
}

// wasRemoved waits a moment for the word that this node was removed.
func (n *Node) wasRemoved(ctx context.Context) bool {
	timer := time.NewTimer(adminMargin)
	defer timer.Stop()
	select {
	case <-n.running.Done():
	case <-timer.C:
	case <-ctx.Done():
	}
	return n.Err() != nil
}

// serveAdmin does for another node what administer does here.
func (n *Node) serveAdmin(payload []byte, respond func([]byte)) {
	var request adminRequest
	if err := json.Unmarshal(payload, &request); err != nil {
		respondAdmin(respond,
			transport.Errorf(command.CodeMalformed, "cannot decode the request: %v", err))
		return
	}
	if route, _ := n.leadership.route(); route.term == nil {
		respondAdmin(respond, forward.ErrNoLeader())
		return
	}
	go func() {
		ctx, cancel := context.WithTimeout(n.running, membership.ChangeTimeout-adminMargin)
		defer cancel()
		respondAdmin(respond, n.administerHere(ctx, request)) // after CodeNoLeader, the sender retries
	}()
}

func respondAdmin(respond func([]byte), err error) {
	var answer adminAnswer
	if err != nil {
		answer = adminAnswer{Code: transport.CodeOf(err), Text: err.Error()}
		if coded, ok := errors.AsType[*transport.Error](err); ok {
			answer.Text = coded.Text
		}
	}
	encoded, _ := json.Marshal(answer) // a struct of a number and a string always encodes
	respond(encoded)
}

// administerHere does what is asked, as leader.
func (n *Node) administerHere(ctx context.Context, request adminRequest) error {
	switch request.Action {
	case actionAdd:
		target := peer.Target{NodeID: peer.NodeID(request.NodeID), Address: request.Address}
		return n.membership.Add(ctx, target, request.Voter)
	case actionRemove:
		if err := n.membership.CheckRemovable(ctx, request.NodeID); err != nil {
			return err
		}
		return n.membership.Remove(ctx, request.NodeID)
	case actionMove:
		return n.membership.Move(ctx, request.NodeID, request.Address)
	case actionTransfer:
		return n.transferHere(ctx, request.NodeID)
	case actionFinalize:
		return n.versions.Finalize(ctx, cmp.Or(request.AtMost, fsm.NewestVersion))
	}
	return transport.Errorf(command.CodeGeneric,
		"the action %q is unknown to this version of coordd", string(request.Action))
}

// MoveMember implements transport.Admin.
func (n *Node) MoveMember(ctx context.Context, nodeID, peerAddress string) error {
	if err := checkAddress("the peer address", peerAddress, true); err != nil {
		return transport.Errorf(command.CodeGeneric, "%v", err)
	}
	return n.administer(ctx, adminRequest{Action: actionMove, NodeID: nodeID, Address: peerAddress})
}
