package raftnode

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/coordd/coordd/raftnode/internal/peers"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/peer"
)

// surveyTimeout is how long a member may take to report its status.
const surveyTimeout = time.Second

// statusAnswer encodes the status for another node, without the lists that all nodes share.
func (n *Node) statusAnswer() []byte {
	answer, err := json.Marshal(n.Status().Own().Status)
	if err != nil {
		n.log.Error("cannot encode the status as JSON", "error", err)
		return nil
	}
	return answer
}

// Survey implements transport.Surveyor.
func (n *Node) Survey(ctx context.Context) []transport.Health {
	here := n.Status()
	if len(here.Members) == 0 {
		return []transport.Health{here.Own()}
	}
	ask := func(ctx context.Context, to peer.Target) (transport.Health, error) {
		if string(to.NodeID) == here.NodeID {
			return here.Own(), nil
		}
		return n.healthOf(ctx, to), nil
	}
	all := make([]transport.Health, len(here.Members))
	for reply := range peers.Ask(ctx, surveyTimeout, targetsOf(here.Members), ask) {
		health := reply.Value
		health.Member = here.Members[reply.Index]
		if health.Status != nil {
			health.Host, health.Zone = health.Status.Host, health.Status.Zone
		}
		n.locations.remember(&health.Member)
		all[reply.Index] = health
	}
	return all
}

// healthOf asks another node. It leaves Health.Member to the caller.
func (n *Node) healthOf(ctx context.Context, target peer.Target) (health transport.Health) {
	asked := time.Now()
	answer, err := n.ask(ctx, target, classStatus, nil)
	health.RoundTrip = time.Since(asked)
	switch {
	case ctx.Err() != nil:
		health.Problem = fmt.Sprintf("it does not answer within %s", surveyTimeout)
	case err != nil:
		health.Problem = err.Error()
	case len(answer) == 0:
		health.Problem = "it runs an older build, which does not report its status to other nodes"
	default:
		health.Status = new(transport.Status)
		if err := json.Unmarshal(answer, health.Status); err != nil {
			health.Status, health.Problem = nil, "its answer is not a status: "+err.Error()
		}
	}
	return health
}

// Activity implements transport.Active.
func (n *Node) Activity() []transport.Second { return n.activity.Last() }
