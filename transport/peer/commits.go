package peer

import (
	"slices"
	"sync"
)

// commits has the newest entry that is known to be committed, and the pipelines that announce it.
type commits struct {
	mu          sync.Mutex
	index, term uint64
	pipelines   []*pipeline
}

// TellCommitted notifies the followers that an entry is committed. Raft would do so only with the
// next entry or after a timeout, which delays events and grants at followers. That still applies to
// a follower without a pipeline.
//
// The entry must be committed and belong to the given term. The call never blocks, and does nothing
// unless this node is the leader of that term.
func (t *RaftTransport) TellCommitted(index, term uint64) {
	c := &t.commits
	c.mu.Lock()
	defer c.mu.Unlock()
	c.index, c.term = index, term
	for _, p := range c.pipelines {
		select {
		case p.notify <- struct{}{}:
		default:
		}
	}
}

// indexIn returns the index of the newest committed entry if it belongs to the term, or else 0.
func (c *commits) indexIn(term uint64) uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if term != c.term {
		return 0
	}
	return c.index
}

func (c *commits) subscribe(p *pipeline) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pipelines = append(c.pipelines, p)
}

func (c *commits) unsubscribe(p *pipeline) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pipelines = slices.DeleteFunc(c.pipelines, func(other *pipeline) bool { return other == p })
}

// notifyOfCommits sends commit notifications until the pipeline stops.
func (p *pipeline) notifyOfCommits() {
	for {
		select {
		case <-p.notify:
		case <-p.stopped:
			return
		}
		p.writing <- struct{}{}
		if p.encodeCommit() {
			if err := p.conn.send(); err != nil {
				p.stop(err)
			}
		}
		<-p.writing
	}
}

// encodeCommit buffers a notification if the follower was sent a committed entry, but no commit
// index that covers it. A notification is the empty append that Raft would send later, so the
// follower compares its log first. It has no response. p.writing must be held.
func (p *pipeline) encodeCommit() bool {
	notice := p.tail
	notice.LeaderCommitIndex = p.transport.commits.indexIn(notice.Term)
	if p.transport.prepareAppend(&notice) != nil ||
		notice.LeaderCommitIndex <= p.tail.LeaderCommitIndex {
		return false
	}
	p.encode(frameNotice, &notice)
	return true
}
