package identity

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/coordd/coordd/internal/syncutil"
	"github.com/coordd/coordd/raftnode/internal/peers"
	"github.com/coordd/coordd/raftnode/store"
	"github.com/coordd/coordd/transport/peer"
)

// pastInterval is how often voters that have not responded are asked again.
const pastInterval = time.Second

// Pasts records the highest term and committed index that each member has shown to this node. A
// data directory that was restored whole from an older copy, such as a machine snapshot, looks
// consistent to its own node, so only the other members can detect it. The zero value is empty.
type Pasts struct {
	mu     sync.Mutex
	byNode map[peer.NodeID]store.Mark
	former []peer.NodeID // the recorded nodes that are not members, in the order in which they left
}

// Note records what a request or a response shows of a member.
func (p *Pasts) Note(id peer.NodeID, term, commit uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.byNode == nil {
		p.byNode = make(map[peer.NodeID]store.Mark)
	}
	known := p.byNode[id]
	p.byNode[id] = store.Mark{Term: max(known.Term, term), Commit: max(known.Commit, commit)}
}

// Of returns the record of a member.
func (p *Pasts) Of(id peer.NodeID) store.Mark {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.byNode[id]
}

// Retain forgets the nodes that are not among the members, except the given number of those that
// left last.
func (p *Pasts) Retain(members map[peer.NodeID]string, former int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	listed := make(map[peer.NodeID]bool, len(p.former))
	p.former = slices.DeleteFunc(p.former, func(id peer.NodeID) bool {
		_, member := members[id]
		listed[id] = true
		return member
	})
	for id := range p.byNode {
		if _, member := members[id]; !member && !listed[id] {
			p.former = append(p.former, id)
		}
	}
	excess := max(len(p.former)-former, 0)
	for _, id := range p.former[:excess] {
		delete(p.byNode, id)
	}
	p.former = slices.Delete(p.former, 0, excess)
}

// past is what one member knows of another. Unknown values are 0.
type past struct {
	term, commit uint64
	commitTerm   uint64 // of the entry at commit
	// witnessCommit is the witness's own commit index.
	witnessCommit uint64
}

// Encode returns the record of a member for that member. entryTerm is that of Log, and commit is
// this node's commit index.
func (p *Pasts) Encode(
	id peer.NodeID, entryTerm func(index uint64) uint64, commit uint64,
) (answer []byte) {
	known := p.Of(id)
	for _, value := range []uint64{known.Term, known.Commit, entryTerm(known.Commit), commit} {
		answer = binary.AppendUvarint(answer, value)
	}
	return answer
}

// pastOf decodes the result of Pasts.Encode.
func pastOf(answer []byte) (known past) {
	fields := []*uint64{&known.term, &known.commit, &known.commitTerm, &known.witnessCommit}
	for _, field := range fields {
		value, width := binary.Uvarint(answer)
		if width <= 0 {
			break
		}
		*field, answer = value, answer[width:]
	}
	return known
}

// Log is this node's Raft state.
type Log struct {
	// End returns the current term and the last index.
	End func() (term, last uint64)
	// EntryTerm returns the term of an entry, or 0 if the log does not have it.
	EntryTerm func(index uint64) uint64
}

// Witnesses are the other voters.
type Witnesses struct {
	// List returns them.
	List func() []peer.Target
	// Ask returns the result of Pasts.Encode at one of them, and Timeout bounds that.
	Ask     peers.Func[[]byte]
	Timeout time.Duration
	// CaughtUp reports whether this node has caught up with a leader since its start.
	CaughtUp func() bool
}

// LearnPast asks the other voters for their record of this node, until each has responded. It calls
// cleared after each round that shows no loss. Raft must contact no peer before that: a rolled-back
// node could vote twice in a term, or elect a leader that lacks entries which it acknowledged.
// Voters that are down are not waited for. One that refuses this node's new address is, because the
// leader would refill the log as soon as it has accepted the address. That wait ends
// SightingTimeout after the first answer. Before it, no witness works with this node anyway. The
// wait also ends when that voter's process does, because its record is only in memory.
//
// With Config.Voters, the voters in an older copy may all have been replaced. The node then also
// asks the nodes that it discovers, until it has caught up.
func (c *Cluster) LearnPast(ctx context.Context, own Log, witnesses Witnesses, cleared func()) {
	asked := make(map[peer.NodeID]bool)
	refusing := make(map[peer.NodeID]bool) // until they answer, so timeouts do not end the wait
	if c.config.Voters > 0 {
		c.awaitDiscovery(ctx)
	}
	for start := time.Now(); ; {
		others := c.listWitnesses(ctx, witnesses)
		sign := c.askPast(ctx, own, witnesses, others, asked, refusing)
		if sign != "" {
			lost := &store.ForgottenError{Part: c.config.Path, Sign: sign}
			// The witness may be down at the next start.
			c.config.OnFatal(errors.Join(lost, c.config.Dir.SetRolledBack(sign)))
			return
		}
		if ctx.Err() != nil {
			return
		}
		if len(asked) == 0 {
			start = time.Now()
		}
		maps.DeleteFunc(refusing, func(id peer.NodeID, _ bool) bool {
			return asked[id] || !hasNode(others, id)
		})
		if len(refusing) > 0 && time.Since(start) < c.config.SightingTimeout {
			syncutil.Sleep(ctx, discoverInterval)
			continue
		}
		cleared()
		if c.config.Voters > 0 {
			maps.DeleteFunc(asked, func(id peer.NodeID, _ bool) bool { return !hasNode(others, id) })
			c.witnesses.Store(new(maps.Clone(asked)))
		}
		voters := witnesses.List()
		isMissing := func(voter peer.Target) bool { return !asked[voter.NodeID] }
		if len(voters) > 0 && !slices.ContainsFunc(voters, isMissing) &&
			(c.config.Voters == 0 || witnesses.CaughtUp()) {
			return
		}
		syncutil.Sleep(ctx, pastInterval)
		if ctx.Err() != nil {
			return
		}
	}
}

// HasAskedForPast reports whether a node's record of this one has shown no loss. It is false
// without Config.Voters.
func (c *Cluster) HasAskedForPast(witness peer.NodeID) bool {
	asked := c.witnesses.Load()
	return asked != nil && (*asked)[witness]
}

// WitnessedCommit returns the highest index that a witness has reported as committed, or 0 without
// Config.Voters. The witnesses may have no record of this node, because all that had one were
// replaced. Older copies of two former voters must still not elect one of themselves.
func (c *Cluster) WitnessedCommit() uint64 { return c.witnessedCommit.Load() }

func (c *Cluster) listWitnesses(ctx context.Context, witnesses Witnesses) []peer.Target {
	others := witnesses.List()
	if c.config.Voters == 0 {
		return others
	}
	for _, node := range c.Advertised(ctx) {
		if node.NodeID != c.config.Self().NodeID && !slices.Contains(others, node) {
			others = append(others, node)
		}
	}
	return others
}

func hasNode(nodes []peer.Target, id peer.NodeID) bool {
	return slices.ContainsFunc(nodes, func(node peer.Target) bool { return node.NodeID == id })
}

// askPast asks the voters that have not responded yet, and returns the first result of checkPast.
// It adds those that know this node at another address to refusing, and removes those whose
// process has ended.
func (c *Cluster) askPast(
	ctx context.Context, own Log, witnesses Witnesses, all []peer.Target,
	asked, refusing map[peer.NodeID]bool,
) (sign string) {
	others := slices.DeleteFunc(slices.Clone(all), func(t peer.Target) bool {
		return asked[t.NodeID]
	})
	for reply := range peers.Ask(ctx, witnesses.Timeout, others, witnesses.Ask) {
		if reply.Err != nil {
			refusal, refused := peer.AsRefusal(reply.Err)
			if refused && refusal.ByPeer && refusal.Code == peer.RefusedAddress {
				refusing[reply.From.NodeID] = true
			} else if peer.IsRefused(reply.Err) {
				delete(refusing, reply.From.NodeID)
			}
			continue
		}
		asked[reply.From.NodeID] = true
		known := pastOf(reply.Value)
		if c.config.Voters > 0 {
			c.witnessedCommit.Store(max(c.witnessedCommit.Load(), known.witnessCommit))
		}
		term, last := own.End()
		has := past{term: term, commit: last, commitTerm: own.EntryTerm(known.commit)}
		if sign := checkPast(reply.From.NodeID, has, known); sign != "" {
			return sign
		}
	}
	return ""
}

// checkPast says what this node lacks of what a witness has seen it have, or returns "". own has
// this node's term, its last index, and the term of its entry at the witness's commit index.
func checkPast(witness peer.NodeID, own, known past) (sign string) {
	if own.term < known.term || own.commit < known.commit {
		return fmt.Sprintf(
			"is an older copy: it ends in term %d with entry %d, and node %s has seen this node in "+
				"term %d with entry %d", own.term, own.commit, witness, known.term, known.commit)
	}
	// A witness that responds late may find a log that has grown again, with other entries.
	if own.commitTerm != 0 && known.commitTerm != 0 && own.commitTerm != known.commitTerm {
		return fmt.Sprintf(
			"was an older copy: its entry %d is of term %d, and node %s has seen this node with a "+
				"committed one of term %d", known.commit, own.commitTerm, witness, known.commitTerm)
	}
	return ""
}
