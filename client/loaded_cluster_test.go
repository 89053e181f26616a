package client

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/client/internal/conn"
	"github.com/coordd/coordd/transport/resp/wire"
)

// loadedCluster models the timing of a cluster whose locks are all free. It commits the requests of
// all connections in batches, in the order of their arrival. Real nodes cannot be overloaded in a
// synctest bubble, because computing takes no time there. Like a node, it signals overload if it
// has been computing for 200 ms and has a queue of 50 ms of work, at two commands for each job.
type loadedCluster struct {
	t        *testing.T
	began    time.Time
	requests chan loadedRequest
	running  sync.WaitGroup
	clients  []*Client
	sessions []*Session

	dials, keepalives atomic.Int64
	queued            atomic.Int64 // acquires

	mu       sync.Mutex
	timing   clusterTiming
	acquired []loadedRequest // in the order of their commits
}

type clusterTiming struct {
	capacity int           // acquires and their releases per second; 0: unlimited
	sync     time.Duration // of each batch; batches do not overlap
	jitter   time.Duration // up to this much is added to sync
	link     time.Duration // added to each reply, without delaying the next batch
	queue    time.Duration // like link, but keepalives are exempt
	older    bool          // the nodes never signal overload
	starved  bool          // they are short of CPU at any load, and signal from 32 acquires on
}

type loadedRequest struct {
	command, name string
	owner         string // of an acquire
	signals       bool   // the connection has the capability OVERLOAD
	replies       chan<- loadedReply
}

type loadedReply struct {
	due  time.Time
	data []byte
}

// withLoadedCluster runs a test with clients that have one session each. None may be lost.
func withLoadedCluster(
	t *testing.T, timing clusterTiming, clients int, test func(*testing.T, *loadedCluster),
) {
	synctest.Test(t, func(t *testing.T) {
		c := &loadedCluster{
			t: t, began: time.Now(), timing: timing, requests: make(chan loadedRequest, 1<<15),
		}
		c.running.Go(c.commit)
		t.Cleanup(c.running.Wait)
		for range clients {
			one, err := Dial(t.Context(), Options{
				Endpoints: []string{"a"}, Dialer: c.dial, Clock: c.elapsed,
			})
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = one.Close() }()
			c.clients = append(c.clients, one)
			c.sessions = append(c.sessions, openSession(t, one, 10*time.Second))
		}
		test(t, c)
		for _, session := range c.sessions {
			if cause := context.Cause(session.Context()); cause != nil {
				t.Fatalf("a session was lost: %v", cause)
			}
		}
	})
}

func (c *loadedCluster) elapsed() time.Duration { return time.Since(c.began) }

func (c *loadedCluster) setTiming(timing clusterTiming) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.timing = timing
}

func (c *loadedCluster) dial(context.Context, string) (net.Conn, error) {
	c.dials.Add(1)
	ours, theirs := net.Pipe()
	replies := make(chan loadedReply, 2*conn.MaxInFlight)
	c.running.Go(func() { c.read(ours, replies) })
	c.running.Go(func() {
		for {
			select {
			case reply := <-replies:
				time.Sleep(time.Until(reply.due))
				_, _ = ours.Write(reply.data)
			case <-c.t.Context().Done():
				return
			}
		}
	})
	return theirs, nil
}

func (c *loadedCluster) read(socket net.Conn, replies chan<- loadedReply) {
	requests := wire.NewRequests(socket, wire.RequestLimits{})
	request, greeting := loadedRequest{replies: replies}, true
	for {
		words, err := requests.Next()
		if errors.Is(err, wire.ErrIncomplete) && requests.Fill() == nil {
			continue
		}
		if err != nil {
			return
		}
		request.command, request.name = string(words[0]), string(words[min(1, len(words)-1)])
		switch request.command {
		case "HELLO", "CLIENT", "INFO":
			request.signals = request.signals || slices.ContainsFunc(words, isWord("OVERLOAD"))
			if greeting {
				replies <- loadedReply{data: c.answer(request)}
				continue
			}
		case "SESSION.OPEN":
			request.name = string(words[2]) // the TTL serves as the session's ID
		case "LOCK.ACQUIRE":
			c.queued.Add(1)
			request.owner = string(words[slices.IndexFunc(words, isWord("OWNER"))+1])
		}
		greeting = false
		select {
		case c.requests <- request:
		case <-c.t.Context().Done():
			return
		}
	}
}

func isWord(want string) func([]byte) bool {
	return func(word []byte) bool { return string(word) == want }
}

func (c *loadedCluster) commit() {
	random := rand.New(rand.NewPCG(1, 2))
	var busy time.Duration // spent on computing, since the cluster last had no queue
	for {
		if len(c.requests) == 0 {
			busy = 0
		}
		var batch []loadedRequest
		select {
		case first := <-c.requests:
			batch = append(batch, first)
		case <-c.t.Context().Done():
			return
		}
		time.Sleep(time.Microsecond) // requests of the same instant share the batch
		c.mu.Lock()
		timing := c.timing
		c.mu.Unlock()
		var work time.Duration
		for {
			if timing.capacity > 0 {
				work += time.Second / time.Duration(2*timing.capacity)
			}
			if len(c.requests) == 0 || work >= 50*time.Millisecond {
				break
			}
			batch = append(batch, <-c.requests)
		}
		time.Sleep(work + timing.sync + time.Duration(random.Int64N(int64(timing.jitter)+1)))
		busy += work
		overloaded := !timing.older && work > 0 && busy > 200*time.Millisecond &&
			int(c.queued.Load()) >= timing.capacity/10 || timing.starved && c.queued.Load() >= 32
		for _, request := range batch {
			delay := timing.link + timing.queue
			if request.command == "SESSION.RENEW" {
				delay = timing.link
				c.keepalives.Add(1)
			}
			var push []byte
			if overloaded && request.signals && request.command == "LOCK.ACQUIRE" {
				push = wire.AppendBulk(wire.AppendPushHeader(nil, wire.RESP3, 1), "overloaded")
			}
			request.replies <- loadedReply{time.Now().Add(delay), append(push, c.answer(request)...)}
		}
	}
}

func (c *loadedCluster) answer(request loadedRequest) []byte {
	now := c.elapsed().Milliseconds()
	switch request.command {
	case "HELLO":
		return appendPairs()
	case "INFO":
		return wire.AppendBulk(nil, "cluster_id:loaded\r\n")
	case "SESSION.OPEN", "SESSION.RENEW":
		ttl, _ := strconv.ParseInt(request.name, 10, 64)
		return appendPairs("session", request.name, "secret", "word", "ttl_ms", ttl,
			"now_ms", now, "deadline_ms", now+ttl)
	case "LOCK.ACQUIRE":
		c.queued.Add(-1)
		c.mu.Lock()
		defer c.mu.Unlock()
		c.acquired = append(c.acquired, request)
		return appendPairs("token", int64(len(c.acquired)), "waiter", strconv.Itoa(len(c.acquired)),
			"ttl_ms", int64(60_000), "remaining_ms", int64(60_000),
			"now_ms", now, "deadline_ms", now+60_000)
	}
	return wire.AppendStatus(nil, "OK")
}

// offeredJobs counts the results of jobs that each take and release a lock.
type offeredJobs struct {
	sync.WaitGroup
	done, failed               atomic.Int64
	slowestLock, slowestUnlock atomic.Int64 // in nanoseconds
}

func raiseTo(value *atomic.Int64, to time.Duration) {
	for old := value.Load(); old < int64(to) && !value.CompareAndSwap(old, int64(to)); {
		old = value.Load()
	}
}

// start runs a job in the background. A timeout of 0 is none.
func (j *offeredJobs) start(
	session *Session, name string, timeout time.Duration, options ...LockOption,
) {
	j.Go(func() {
		ctx, began := context.Background(), time.Now()
		if timeout > 0 {
			limited, cancel := context.WithTimeout(ctx, timeout)
			defer cancel()
			ctx = limited
		}
		held, err := session.Lock(ctx, name, options...)
		if err == nil {
			raiseTo(&j.slowestLock, time.Since(began))
			began = time.Now()
			err = held.Release(context.Background())
			raiseTo(&j.slowestUnlock, time.Since(began))
		}
		if err != nil {
			j.failed.Add(1)
		} else {
			j.done.Add(1)
		}
	})
}

// offer starts jobs as a Poisson process for a time, and does not wait for them.
func (c *loadedCluster) offer(perSecond int, span, timeout time.Duration) *offeredJobs {
	jobs, random := &offeredJobs{}, rand.New(rand.NewPCG(3, 4))
	for end := time.Now().Add(span); time.Now().Before(end); {
		jobs.start(c.sessions[random.IntN(len(c.sessions))], "job", timeout)
		time.Sleep(time.Duration(random.ExpFloat64() * float64(time.Second) / float64(perSecond)))
	}
	return jobs
}

// burst starts jobs together in the first session.
func (c *loadedCluster) burst(count int, timeout time.Duration) *offeredJobs {
	jobs := &offeredJobs{}
	for range count {
		jobs.start(c.sessions[0], "job", timeout)
	}
	return jobs
}

// wantAll checks that every job gets its lock within a time.
func (j *offeredJobs) wantAll(t *testing.T, within time.Duration) {
	t.Helper()
	j.Wait()
	slowest := time.Duration(j.slowestLock.Load())
	if j.failed.Load() > 0 || slowest > within+time.Millisecond {
		t.Errorf("%d jobs failed and %d succeeded; the slowest took %v, want at most %v",
			j.failed.Load(), j.done.Load(), slowest, within)
	}
}
