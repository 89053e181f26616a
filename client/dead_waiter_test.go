package client_test

import (
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

// bufferedLinks connects one client to the nodes through buffers, as TCP does: a write succeeds
// while the node does not read, and the end of a connection arrives after its data.
type bufferedLinks struct {
	nodes *served

	mu      sync.Mutex
	dead    bool
	ends    []net.Conn           // towards the client
	stalled map[string]time.Time // until when an endpoint reads nothing
	late    time.Duration        // how long the end of a connection takes to reach its node
}

func (l *bufferedLinks) dial(ctx context.Context, endpoint string) (net.Conn, error) {
	l.mu.Lock()
	dead := l.dead
	l.mu.Unlock()
	if dead {
		return nil, errors.New("the process is dead")
	}
	node, err := l.nodes.dial(ctx, endpoint)
	if err != nil {
		return nil, err
	}
	ours, end := net.Pipe()
	l.change(func() { l.ends = append(l.ends, end) })
	buffer := make(chan []byte, 4096)
	go func() {
		defer close(buffer)
		data := make([]byte, 1<<16)
		for n, err := end.Read(data); err == nil; n, err = end.Read(data) {
			buffer <- slices.Clone(data[:n])
		}
	}()
	go func() {
		defer node.Close()
		var delay time.Duration
		for data := range buffer {
			l.change(func() { delay = time.Until(l.stalled[endpoint]) })
			time.Sleep(delay)
			_, _ = node.Write(data) // the other direction notices a node that has left
		}
		l.change(func() { delay = max(l.late, time.Until(l.stalled[endpoint])) })
		time.Sleep(delay)
	}()
	go func() {
		_, _ = io.Copy(end, node)
		_ = end.Close()
		_, _ = io.Copy(io.Discard, node)
	}()
	return ours, nil
}

// awaitDelays lets the goroutines of closed connections end, which a bubble requires.
func (l *bufferedLinks) awaitDelays() {
	var longest time.Duration
	l.change(func() {
		for _, until := range l.stalled {
			longest = max(longest, time.Until(until))
		}
		longest += l.late
	})
	time.Sleep(longest + time.Second)
}

func (l *bufferedLinks) change(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
}

// disconnect closes all connections, as a load balancer does.
func (l *bufferedLinks) disconnect() {
	l.change(func() {
		for _, end := range l.ends {
			_ = end.Close()
		}
	})
}

func (l *bufferedLinks) kill() {
	l.change(func() { l.dead = true })
	l.disconnect()
}

// queueTest has a holder of the lock "job", the subject's wait at a follower, and a rival's wait
// behind it. No session expires during a test.
type queueTest struct {
	*faultTest
	link           *bufferedLinks
	node           int // that the subject starts at
	waiting        *client.Client
	session        *client.Session // of waiting
	holder         *client.Held
	subject, rival chan *client.Held // nil after an error
}

type waitFunc func(context.Context, *client.Client, *client.Session) (*client.Held, error)

func lockWith(options ...client.LockOption) waitFunc {
	return func(ctx context.Context, _ *client.Client, s *client.Session) (*client.Held, error) {
		return s.Lock(ctx, "job", options...)
	}
}

var waitKinds = map[string]waitFunc{
	"lock":      lockWith(),
	"reentrant": lockWith(client.Owner("me"), client.Reentrant()),
	"shared": func(ctx context.Context, _ *client.Client, s *client.Session) (*client.Held, error) {
		return s.RWLock("job").RLock(ctx)
	},
	"multi": func(ctx context.Context, _ *client.Client, s *client.Session) (*client.Held, error) {
		return s.MultiLock([]string{"job", "job/2"}).Lock(ctx)
	},
	"election": func(ctx context.Context, c *client.Client, s *client.Session) (*client.Held, error) {
		leadership, err := c.Election("job").Campaign(ctx, s, "value")
		if err != nil {
			return nil, err
		}
		return leadership.Held, nil
	},
}

func withQueue(t *testing.T, wait waitFunc, test func(*queueTest)) {
	t.Helper()
	withFaultsFor(t, featureUser, func(t *testing.T, f *faultTest) {
		q := &queueTest{faultTest: f, node: result(strconv.Atoi(f.follower))}
		q.link = &bufferedLinks{nodes: f.served, stalled: map[string]time.Time{}}
		defer q.link.awaitDelays()
		q.waiting = f.clientWith(func(o *client.Options) {
			o.Endpoints = []string{f.follower, strconv.Itoa((q.node + 1) % 3)}
			o.IgnoreLeader, o.Dialer = true, q.link.dial
		})
		defer func() { _ = q.waiting.Close() }()
		q.session = f.session(q.waiting, time.Hour)
		q.holder = result(f.session(f.other, time.Hour).Lock(t.Context(), "job"))
		q.subject = q.enqueue(wait, q.waiting, q.session)
		q.rival = q.enqueue(lockWith(), f.other, f.session(f.other, time.Hour))
		for range 3 { // the low-water mark passes the number of the wait
			must(result(q.session.TryLock(t.Context(), "job/other")).Release(t.Context()))
		}
		test(q)
	})
}

func (q *queueTest) enqueue(wait waitFunc, c *client.Client, s *client.Session) chan *client.Held {
	granted := make(chan *client.Held, 1)
	go func() {
		held, _ := wait(q.t.Context(), c, s)
		granted <- held
	}()
	time.Sleep(time.Second)
	return granted
}

// wantOrder releases the lock, and each grant in turn. The lock must be free afterwards.
func (q *queueTest) wantOrder(waits ...chan *client.Held) {
	q.t.Helper()
	held := q.holder
	for i, next := range waits {
		must(held.Release(q.t.Context()))
		select {
		case held = <-next:
		case <-time.After(time.Second):
			held = nil
		}
		if held == nil {
			q.t.Fatalf("wait %d was not granted within a second", i)
		}
	}
	must(held.Release(q.t.Context()))
	q.wantState("job", "free")
}

// nodeFaults make the subject move to another node.
var nodeFaults = map[string]func(*queueTest){
	"killed":    func(q *queueTest) { q.kill(q.node) },
	"restarted": func(q *queueTest) { q.killAndRestart(q.node, time.Second) },
	"cut off": func(q *queueTest) {
		q.cluster.Isolate(q.node)
		time.Sleep(20 * time.Second)
		q.cluster.Rejoin(q.node)
	},
	"reacts late": func(q *queueTest) {
		q.link.change(func() { q.link.stalled[q.follower] = time.Now().Add(20 * time.Second) })
	},
}

func TestDeadWaiterLeavesTheQueue(t *testing.T) {
	t.Parallel()
	for kind, wait := range waitKinds {
		for _, moved := range []bool{false, true} {
			testsize.Sample(t, kind+"/moved="+strconv.FormatBool(moved), func(t *testing.T) {
				withQueue(t, wait, func(q *queueTest) {
					if moved {
						q.kill(q.node)
						time.Sleep(5 * time.Second)
					}
					q.link.kill()
					time.Sleep(100 * time.Millisecond)
					q.wantOrder(q.rival)
				})
			})
		}
	}
}

func TestClosedClientLeavesTheQueue(t *testing.T) {
	t.Parallel()
	withQueue(t, lockWith(), func(q *queueTest) {
		must(q.waiting.Close())
		time.Sleep(100 * time.Millisecond)
		q.wantOrder(q.rival)
	})
}

func TestLiveWaiterKeepsItsPlace(t *testing.T) {
	t.Parallel()
	for name, fault := range nodeFaults {
		for _, kind := range []string{"reentrant", "multi"} {
			testsize.Sample(t, name+"/"+kind, func(t *testing.T) {
				withQueue(t, waitKinds[kind], func(q *queueTest) {
					fault(q)
					time.Sleep(30 * time.Second)
					q.wantOrder(q.subject, q.rival)
				})
			})
		}
	}
}

// The old node may withdraw the wait before or after the client has asked for it again.
func TestWaitContinuesAfterBalancerClosesConnection(t *testing.T) {
	t.Parallel()
	for kind, wait := range waitKinds {
		for _, isLate := range []bool{false, true} {
			testsize.Sample(t, kind+"/late="+strconv.FormatBool(isLate), func(t *testing.T) {
				withQueue(t, wait, func(q *queueTest) {
					q.link.change(func() {
						if next := strconv.Itoa((q.node + 1) % 3); isLate {
							q.link.late = time.Second
						} else {
							q.link.stalled[next] = time.Now().Add(200 * time.Millisecond)
						}
					})
					q.link.disconnect()
					time.Sleep(5 * time.Second)
					q.wantOrder(q.rival, q.subject)
				})
			})
		}
	}
}

// The grant comes while the client has no connection, and is not counted twice.
func TestGrantSurvivesClosedConnection(t *testing.T) {
	t.Parallel()
	withQueue(t, waitKinds["reentrant"], func(q *queueTest) {
		q.link.change(func() { q.link.late = time.Second })
		q.link.kill()
		must(q.holder.Release(q.t.Context()))
		time.Sleep(5 * time.Second)
		token := result(q.other.Info(q.t.Context(), "job")).Token
		q.link.change(func() { q.link.dead = false })
		if q.holder = <-q.subject; q.holder == nil || q.holder.Token() != token {
			q.t.Fatalf("the wait got %v, want the hold with the token %d", q.holder, token)
		}
		q.wantOrder(q.rival)
	})
}

// A wait that two requests share stays reserved after a late cancel, until the client acknowledges.
func TestCancelOfResumedWaitAfterItsGrantFreesTheLock(t *testing.T) {
	t.Parallel()
	var cancel context.CancelFunc
	wait := func(ctx context.Context, _ *client.Client, s *client.Session) (*client.Held, error) {
		ctx, cancel = context.WithCancel(ctx)
		return s.Lock(ctx, "job")
	}
	withQueue(t, wait, func(q *queueTest) {
		q.kill(q.node)
		time.Sleep(5 * time.Second)
		next := strconv.Itoa((q.node + 1) % 3)
		q.link.change(func() { q.link.stalled[next] = time.Now().Add(200 * time.Millisecond) })
		cancel()
		q.wantOrder(q.rival)
	})
}

// The previous process must not take the cancel of its wait for that of a load balancer.
func TestAdoptionEndsTheWaitsOfThePreviousProcess(t *testing.T) {
	t.Parallel()
	withQueue(t, lockWith(), func(q *queueTest) {
		_, _, err := q.other.AdoptSession(q.t.Context(), q.session.Credentials())
		must(err)
		if held := <-q.subject; held != nil {
			q.t.Errorf("the previous process got the token %d", held.Token())
		}
		q.wantOrder(q.rival)
	})
}

// A session with as many locks as it may have is refused a repeated acquire.
func TestWaitContinuesIfItsRepeatIsOverALimit(t *testing.T) {
	t.Parallel()
	withFaults(t, func(t *testing.T, f *faultTest) {
		overLimit := fault{refusal: "LIMIT session 1-0 holds or waits for 100000 locks"}
		faults := &stepFaults{plan: []injection{{step{"LOCK.ACQUIRE", 2}, overLimit}}}
		defer faults.relays.Wait()
		c := f.clientWith(func(options *client.Options) {
			faults.intercept(options)
			options.IgnoreLeader = true
		})
		defer closeClient(t, c)
		holder := result(f.session(f.other, time.Hour).Lock(t.Context(), "job"))
		time.AfterFunc(time.Second, func() { f.closeDoor(0) })
		time.AfterFunc(10*time.Second, holder.ReleaseLater)
		if _, err := f.session(c, time.Hour).Lock(t.Context(), "job"); err != nil {
			t.Error(err)
		}
		if len(faults.injected) != 1 {
			t.Error("the acquire was not repeated")
		}
	})
}
