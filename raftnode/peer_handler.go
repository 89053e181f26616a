package raftnode

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/coordd/coordd/raftnode/internal/frame"
	"github.com/coordd/coordd/raftnode/internal/request"
	"github.com/coordd/coordd/transport/peer"
)

// peerHandler answers the other nodes.
type peerHandler struct{ node *Node }

// Forward implements peer.Handler.
func (h *peerHandler) Forward(
	ctx context.Context,
	from peer.NodeID,
	payload []byte,
	respond func(answer []byte),
) {
	h.ForwardInParts(ctx, from, payload, nil, respond)
}

// ForwardInParts implements peer.PartHandler: it serves a frame if this node leads.
func (h *peerHandler) ForwardInParts(
	_ context.Context,
	from peer.NodeID,
	payload []byte,
	part, respond func(answer []byte),
) {
	if len(payload) == 0 {
		respond(nil)
		return
	}
	if handle := messageHandlers[frameClass(payload[0])]; handle != nil {
		handle(h.node, message{from: from, body: payload[1:], respond: respond})
		return
	}
	route, _ := h.node.leadership.route()
	class := frame.ClassOf(payload)
	var submit func([]request.Request)
	// The sender may not know yet that the cluster grants nothing.
	if route.term != nil &&
		(class != request.Commands || h.node.cluster.CheckGrants(&h.node.progress) == nil) {
		submit = route.term.Submit
	}
	frame.Serve(payload, submit, part, respond)
}

// Term implements peer.Handler.
func (h *peerHandler) Term() peer.TermAnswer {
	clock := h.node.config.Clock
	answer := peer.TermAnswer{
		WallUnixMs:  clock.Wall().UnixMilli(),
		UnstoppedMs: int64(h.node.arrivals.Unstopped(clock.Monotonic())),
	}
	if engine := h.node.engine(); engine != nil {
		answer.Term = engine.CurrentTerm()
	}
	return answer
}

// LostLeader implements peer.Handler.
func (h *peerHandler) LostLeader(
	from peer.NodeID, question peer.LostLeaderQuestion,
) peer.LostLeaderVerdict {
	return h.node.failover.LostLeader(from, question)
}

// Bootstrap implements peer.Handler.
func (h *peerHandler) Bootstrap(ctx context.Context, from peer.Identity, payload []byte) ([]byte, error) {
	return h.node.cluster.Handle(ctx, from, payload)
}

// peerObserver watches connections, for early elections and for a node that must learn that it was removed.
type peerObserver struct{ node *Node }

// ConnectionEnded implements peer.Observer.
func (o *peerObserver) ConnectionEnded(remote peer.NodeID, _ peer.Purpose, _ bool, _ error) {
	o.node.failover.ConnectionEnded(remote)
}

// DialFailed implements peer.Observer. A name that does not resolve may belong to a machine that
// starts later, or be mistyped.
func (o *peerObserver) DialFailed(_ peer.Target, _ peer.Purpose, _ bool, err error) {
	unknown, ok := errors.AsType[*net.DNSError](err)
	if !ok {
		return
	}
	if skipped, due := o.node.nameless.Note(unknown.Name, time.Now()); due {
		log := o.node.log.Warn
		if skipped == 0 { // the first failure
			log = o.node.log.Info
		}
		log("a name does not resolve yet; retrying", "name", unknown.Name, "error", err)
	}
}

// HandshakeRefused implements peer.Observer.
func (o *peerObserver) HandshakeRefused(
	_ peer.Target, _ peer.Purpose, _ bool, refusal *peer.Refusal,
) {
	if refusal.ByPeer && refusal.Code == peer.RefusedRemoved {
		go o.node.membership.ConfirmRemoval(o.node.running)
	}
	if refusal.DeclaresReplacement() {
		o.node.cluster.Retire(refusal.Reason)
	}
}
