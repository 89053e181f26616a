package raftnode

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/coordd/coordd/raftnode/internal/peers"
	"github.com/coordd/coordd/raftnode/internal/syncutil"
	"github.com/coordd/coordd/raftnode/store"
	"github.com/coordd/coordd/transport/peer"
)

// pastInterval is how often voters that have not responded are asked again.
const pastInterval = time.Second

// pasts records the highest term and committed index that each member has shown to this node. A
// data directory that was restored whole from an older copy, such as a machine snapshot, looks
// consistent to its own node, so only the other members can detect it.
type pasts struct {
	mu     sync.Mutex
	byNode map[peer.NodeID]store.Mark
}

// note records what a request or a response shows of a member.
func (p *pasts) note(id peer.NodeID, term, commit uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.byNode == nil {
		p.byNode = make(map[peer.NodeID]store.Mark)
	}
	known := p.byNode[id]
	p.byNode[id] = store.Mark{Term: max(known.Term, term), Commit: max(known.Commit, commit)}
}

func (p *pasts) of(id peer.NodeID) store.Mark {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.byNode[id]
}

// retain forgets the nodes that are not among the members.
func (p *pasts) retain(members map[peer.NodeID]string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.byNode, func(id peer.NodeID, _ store.Mark) bool {
		_, member := members[id]
		return !member
	})
}

// past is what one member knows of another. Unknown values are 0.
type past struct {
	term, commit uint64
	commitTerm   uint64 // of the entry at commit; older builds do not send it
}

// pastAnswer encodes this node's record of a member.
func (n *Node) pastAnswer(id peer.NodeID) (answer []byte) {
	known := n.pasts.of(id)
	for _, value := range []uint64{known.Term, known.Commit, n.entryTerm(known.Commit)} {
		answer = binary.AppendUvarint(answer, value)
	}
	return answer
}

// pastOf decodes the result of pastAnswer.
func pastOf(answer []byte) (known past) {
	for _, field := range []*uint64{&known.term, &known.commit, &known.commitTerm} {
		value, width := binary.Uvarint(answer)
		if width <= 0 {
			break
		}
		*field, answer = value, answer[width:]
	}
	return known
}

// learnPast asks the other voters for their record of this node, until each has responded. Raft
// contacts no peer before the first round: a rolled-back node could vote twice in a term, or elect
// a leader that lacks entries which it acknowledged. Voters that are down are not waited for.
func (n *Node) learnPast(ctx context.Context) {
	asked := make(map[peer.NodeID]bool)
	for {
		if lost := n.askPast(ctx, asked); lost != nil {
			// The witness may be down at the next start.
			n.fatal(errors.Join(lost, n.dir.SetRolledBack(lost.Sign)))
			return
		}
		n.openRaft()
		if _, others := n.voters(); len(asked) >= len(others) && len(others) > 0 {
			return
		}
		if syncutil.Sleep(ctx, pastInterval); ctx.Err() != nil {
			return
		}
	}
}

// askPast asks the voters that have not responded yet. An error means that this node has lost data.
func (n *Node) askPast(ctx context.Context, asked map[peer.NodeID]bool) *store.ForgottenError {
	_, others := n.voters()
	others = slices.DeleteFunc(others, func(other peer.Target) bool { return asked[other.NodeID] })
	ask := func(ctx context.Context, to peer.Target) ([]byte, error) {
		return n.ask(ctx, to, classPast, nil)
	}
	for reply := range peers.Ask(ctx, n.config.RaftTimeout, others, ask) {
		if reply.Err != nil {
			continue
		}
		asked[reply.From.NodeID] = true
		if lost := n.checkPast(reply.From.NodeID, pastOf(reply.Value)); lost != nil {
			return lost
		}
	}
	return nil
}

// checkPast returns an error if this node lacks what another has seen it have.
func (n *Node) checkPast(witness peer.NodeID, known past) *store.ForgottenError {
	term, last := n.raft.CurrentTerm(), n.raft.LastIndex()
	if term < known.term || last < known.commit {
		return &store.ForgottenError{Part: n.config.DataDir, Sign: fmt.Sprintf(
			"is an older copy: it ends in term %d with entry %d, and node %s has seen this node in "+
				"term %d with entry %d", term, last, witness, known.term, known.commit)}
	}
	// A witness that responds late may find a log that has grown again, with other entries.
	own := n.entryTerm(known.commit)
	if own != 0 && known.commitTerm != 0 && own != known.commitTerm {
		return &store.ForgottenError{Part: n.config.DataDir, Sign: fmt.Sprintf(
			"was an older copy: its entry %d is of term %d, and node %s has seen this node with a "+
				"committed one of term %d", known.commit, own, witness, known.commitTerm)}
	}
	return nil
}
