package peer

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// A pipeline sends no further request while this many requests, or bytes of entries, await their
// response. The entries that arrive meanwhile share the next request.
const (
	maxPipelinedRequests = 512
	maxPipelinedBytes    = 2 * maxAppendBytes
)

// emptyRequestBytes is what a request without entries counts for. During a leadership transfer,
// Raft sends them in a loop until the follower has acknowledged the whole log.
const emptyRequestBytes = maxPipelinedBytes / 64

// pipeline sends appends to one follower without waiting for earlier responses. It lasts for at
// most one term and one connection. At the first error or refusal it stops, and Raft continues with
// single requests after the last acknowledged entry. DESIGN.md has the invariants.
type pipeline struct {
	transport *RaftTransport
	follower  raft.ServerID
	conn      *raftConn
	sent      *boundedQueue[*appendFuture] // those without a response, oldest first
	responses chan raft.AppendFuture
	notify    chan struct{} // signals that the commit index has advanced

	stopOnce sync.Once
	stopped  chan struct{}
	err      error // why it stopped; set before stopped is closed

	// writing is the lock of conn.buffer and tail. It is held during writes, and waiting for a mutex
	// would stop the clock of the simulation.
	writing chan struct{}
	tail    raft.AppendEntriesRequest // the empty request that continues the last one sent
}

// appendFuture is a pipelined request.
type appendFuture struct {
	start    time.Time
	request  raft.AppendEntriesRequest
	response *raft.AppendEntriesResponse
}

// Error is nil, because only requests with a response are passed to Raft.
func (f *appendFuture) Error() error                          { return nil }
func (f *appendFuture) Start() time.Time                      { return f.start }
func (f *appendFuture) Request() *raft.AppendEntriesRequest   { return &f.request }
func (f *appendFuture) Response() *raft.AppendEntriesResponse { return f.response }

// AppendEntriesPipeline starts a pipeline on the connection of an earlier request. It returns
// raft.ErrPipelineReplicationNotSupported if there is none. Raft asks again after each successful
// request.
//
// Results are available only through the pipeline's Consumer, which is all that Raft uses.
func (t *RaftTransport) AppendEntriesPipeline(
	id raft.ServerID, address raft.ServerAddress,
) (raft.AppendPipeline, error) {
	conn := t.streams.getIdle(targetOf(id, address))
	if conn == nil {
		return nil, raft.ErrPipelineReplicationNotSupported
	}
	// A blocked write ends when receive times out and closes the connection.
	_ = conn.conn.SetWriteDeadline(time.Time{}) // if this fails, the first write does too
	p := &pipeline{
		transport: t, follower: id, conn: conn,
		sent:      newBoundedQueue[*appendFuture](maxPipelinedRequests, maxPipelinedBytes),
		responses: make(chan raft.AppendFuture), notify: make(chan struct{}, 1),
		stopped: make(chan struct{}), writing: make(chan struct{}, 1),
	}
	t.commits.subscribe(p)
	go p.receive()
	go p.notifyOfCommits()
	return p, nil
}

// Consumer implements raft.AppendPipeline.
func (p *pipeline) Consumer() <-chan raft.AppendFuture { return p.responses }

// Close implements raft.AppendPipeline. The connection stays open until the requests in flight are
// answered or time out: Raft closes a pipeline right after its last request to a removed member.
func (p *pipeline) Close() error {
	p.stop(raft.ErrPipelineShutdown)
	return nil
}

func (p *pipeline) stop(reason error) {
	p.stopOnce.Do(func() {
		p.err = reason
		close(p.stopped)
		p.sent.close()
		p.transport.commits.unsubscribe(p)
	})
}

// AppendEntries implements raft.AppendPipeline. It blocks while the pipeline is full. After a
// failure it waits as RaftTransport.AppendEntries does.
func (p *pipeline) AppendEntries(
	request *raft.AppendEntriesRequest, response *raft.AppendEntriesResponse,
) (raft.AppendFuture, error) {
	p.transport.fill(request)
	p.transport.awaitRelease(p.follower, request)
	// A large request is split, not truncated: Raft would send the rest only after its next timeout.
	for rest := *request; ; {
		future := &appendFuture{start: time.Now(), request: rest, response: response}
		if err := p.send(future); err != nil {
			p.stop(err)
			if !errors.Is(p.err, raft.ErrPipelineShutdown) {
				p.transport.awaitFollower(p.follower, request.Term)
			}
			return nil, p.err
		}
		rest.PrevLogEntry, rest.PrevLogTerm = lastEntry(&future.request)
		if rest.Entries = rest.Entries[len(future.request.Entries):]; len(rest.Entries) == 0 {
			return future, nil
		}
		response = new(raft.AppendEntriesResponse)
	}
}

func (p *pipeline) send(future *appendFuture) error {
	request := &future.request
	if err := p.transport.prepareAppend(request); err != nil {
		return err
	}
	bytes := entryBytes(request.Entries)
	if len(request.Entries) == 0 {
		bytes = emptyRequestBytes
	}
	if !p.sent.push(future, bytes) {
		return raft.ErrPipelineShutdown
	}
	p.writing <- struct{}{}
	defer func() { <-p.writing }()
	p.encode(frameRequest, request)
	p.encodeCommit() // the entries may have been committed without this follower
	return p.conn.send()
}

// encode buffers a request. p.writing must be held.
func (p *pipeline) encode(kind frameKind, request *raft.AppendEntriesRequest) {
	p.conn.buffer = appendRaftFrame(p.conn.buffer, kind, methodAppend, request)
	index, term := lastEntry(request)
	p.tail = raft.AppendEntriesRequest{
		RPCHeader: request.RPCHeader, Term: request.Term, PrevLogEntry: index, PrevLogTerm: term,
		LeaderCommitIndex: max(p.tail.LeaderCommitIndex, request.LeaderCommitIndex),
	}
}

// receive passes responses to Raft in request order.
func (p *pipeline) receive() {
	defer func() { _ = p.conn.conn.Close() }()
	var response raft.AppendEntriesResponse
	for answered := 0; ; answered-- { // how many requests the response still answers
		future, ok := p.sent.peek()
		if !ok {
			return
		}
		var err error
		if answered == 0 {
			answered, err = p.readResponse(&future.request, &response)
		}
		*future.response = response
		if err = p.deliver(future, err); err != nil {
			p.stop(err)
			return
		}
		p.sent.pop()
	}
}

// readResponse reads the response to the oldest request, and returns how many requests it answers.
// The timeout starts after the previous response, so a slow follower that makes progress keeps its
// pipeline.
func (p *pipeline) readResponse(
	oldest *raft.AppendEntriesRequest, response *raft.AppendEntriesResponse,
) (requests int, err error) {
	timeout := p.transport.port.timeouts.Request + transferTime(entryBytes(oldest.Entries))
	if err := p.conn.conn.SetReadDeadline(time.Now().Add(timeout)); err != nil {
		return 0, err
	}
	f, err := p.conn.readResponse(methodAppend)
	switch inFlight := p.sent.len(); {
	case err != nil:
		return 0, err
	case f.kind == frameError:
		return 0, errors.New(string(f.payload))
	case f.id == 0 || f.id > uint64(inFlight):
		return 0, fmt.Errorf("a response answers %d of %d requests", f.id, inFlight)
	}
	return int(f.id), decodeRaft(f.payload, response)
}

// deliver handles the outcome of a request. An error ends the pipeline.
func (p *pipeline) deliver(future *appendFuture, err error) error {
	select {
	case <-p.stopped:
		return err // newer requests describe the follower now
	default:
	}
	t, request, response := p.transport, &future.request, future.response
	err = t.finishAppend(p.follower, request, response, err)
	t.blocked.record(p.follower, request.Term, err == nil)
	if err != nil {
		return err // Raft ignores the error of a future, and would count it as contact
	}
	select {
	case p.responses <- future:
	case <-p.stopped:
	}
	if !response.Success || response.Term > request.Term {
		// Raft reads no further response, but may still send (hashicorp/raft#612).
		return raft.ErrPipelineShutdown
	}
	return nil
}
