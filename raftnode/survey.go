package raftnode

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/peer"
)

// classStatus asks a node for its status, as JSON. Every node answers, not only the leader. Builds
// that do not know the class respond with nothing.
const classStatus frameClass = 8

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
	ctx, cancel := context.WithTimeout(ctx, surveyTimeout)
	defer cancel()
	here := n.Status()
	if len(here.Members) == 0 {
		return []transport.Health{here.Own()}
	}
	all := make([]transport.Health, len(here.Members))
	var asking sync.WaitGroup
	for i, member := range here.Members {
		if member.Self {
			all[i] = here.Own()
			continue
		}
		asking.Go(func() { all[i] = n.healthOf(ctx, member) })
	}
	asking.Wait()
	for i := range all {
		n.locations.remember(&all[i].Member)
	}
	return all
}

func (n *Node) healthOf(ctx context.Context, member transport.Member) transport.Health {
	health := transport.Health{Member: member}
	target := peer.Target{NodeID: peer.NodeID(member.NodeID), Address: member.PeerAddress}
	asked := time.Now()
	answer, err := n.port.Forward(ctx, target, []byte{byte(classStatus)})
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
		} else {
			health.Host, health.Zone = health.Status.Host, health.Status.Zone
		}
	}
	return health
}

// Activity implements transport.Active.
func (n *Node) Activity() []transport.Second { return n.activity.Last() }
