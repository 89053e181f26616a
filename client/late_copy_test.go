package client_test

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/internal/testkit/testsize"
	"github.com/coordd/coordd/transport/resp/wire"
)

// lateCopy freezes the leader when a command is sent to it, and keeps that copy of the request.
// Its lock and its pool are both named "job".
type lateCopy struct {
	*faultTest
	ctx     context.Context
	c       *client.Client // at the leader
	leader  int
	session *client.Session // of c
	rival   *client.Session // at a follower

	mu           sync.Mutex
	first        []byte
	sent, resent time.Time
}

var (
	longSession = client.SessionOptions{TTL: time.Hour}
	smallPool   = client.PoolSettings{Partitions: 2, Debounce: -1}
	sameOwner   = []client.LockOption{client.Owner("me"), client.Reentrant()}
)

func withLateCopy(t *testing.T, test func(*lateCopy)) {
	t.Helper()
	withFaultsFor(t, operator, func(t *testing.T, f *faultTest) {
		k := &lateCopy{faultTest: f, ctx: t.Context()}
		k.c, k.leader = f.atLeader()
		defer closeClient(t, k.c)
		k.session, k.rival = f.session(k.c, time.Hour), f.session(f.subject, time.Hour)
		test(k)
	})
}

// freezeAt makes the leader silent from the next request with a command.
func (k *lateCopy) freezeAt(command string) {
	k.links.delay(func(endpoint string, request []byte) time.Duration {
		k.mu.Lock()
		defer k.mu.Unlock()
		atLeader := endpoint == strconv.Itoa(k.leader)
		switch {
		case !bytes.Contains(request, []byte(command)):
		case atLeader && k.first == nil:
			k.first, k.sent = bytes.Clone(request), time.Now()
			k.cluster.Isolate(k.leader)
		case !atLeader && k.first != nil && k.resent.IsZero():
			k.resent = time.Now()
		}
		if atLeader && k.first != nil {
			return hung
		}
		return 0
	})
}

// resentAfter returns the time between the first two copies.
func (k *lateCopy) resentAfter() time.Duration {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.resent.IsZero() {
		k.t.Fatalf("the request %q was not resent", k.first)
	}
	return k.resent.Sub(k.sent)
}

// runFirstCopy gives the first copy to the cluster, as the old leader does when it resumes.
func (k *lateCopy) runFirstCopy() {
	conn := result(k.dial(k.ctx, k.follower))
	defer conn.Close()
	replies := wire.NewReplies(conn, wire.ReplyLimits{})
	hello := wire.AppendRequest(nil, "HELLO", "3", "AUTH", userName(operator), testPassword)
	for _, request := range [][]byte{hello, k.first} {
		result(conn.Write(request))
		reply := string(result(replies.ReadRaw(nil)))
		for _, code := range []string{"-ERR", "-NOAUTH", "-NOPERM", "-LOADING", "-TRYAGAIN"} {
			if strings.HasPrefix(reply, code) {
				k.t.Fatalf("%q did not run: %s", request, reply)
			}
		}
	}
}

// state describes all that a late copy could harm. It leaves out TTLs and empty sessions.
func (k *lateCopy) state() string {
	time.Sleep(time.Second)
	lock := result(k.subject.Info(k.ctx, "job"))
	text := fmt.Sprintln(lock.State, lock.Token, lock.Queued)
	for _, holder := range lock.Holders {
		text += fmt.Sprintln(holder.ID, holder.Owner, holder.Count, holder.Metadata)
	}
	pool, _ := k.subject.Pool("job").Info(k.ctx) // zero if there is none
	for _, worker := range pool.Workers {
		text += fmt.Sprintln(worker.ID, worker.State)
	}
	return text + fmt.Sprintln(pool.Incarnation, pool.Version)
}

func (k *lateCopy) lock() *client.Held { return result(k.session.Lock(k.ctx, "job", sameOwner...)) }

func (k *lateCopy) lease() *client.Lease { return result(k.c.TryLease(k.ctx, "job", time.Hour)) }

func (k *lateCopy) join(id string) *client.Worker {
	pool := k.c.Pool("job")
	result(pool.Create(k.ctx, smallPool))
	defer time.Sleep(time.Second)
	return result(pool.Join(k.ctx, client.WorkerConfig{ID: id, Session: longSession}, nil))
}

func (k *lateCopy) cancelledAfter(delay time.Duration) context.Context {
	ctx, cancel := context.WithCancel(k.ctx)
	time.AfterFunc(delay, cancel)
	return ctx
}

// adopt makes the client adopt a session that holds the lock.
func (k *lateCopy) adopt(command string) (*client.Session, []*client.Held) {
	previous := k.clientWith(as(operator))
	session := k.served.session(previous, time.Hour)
	result(session.Lock(k.ctx, "job", sameOwner...))
	credentials := session.Credentials()
	must(previous.Close())
	k.freezeAt(command)
	adopted, held, err := k.c.AdoptSession(k.ctx, credentials)
	must(err)
	return adopted, held
}

func adoptAndLockAgain(command string) func(*lateCopy) {
	return func(k *lateCopy) {
		session, held := k.adopt(command)
		must(held[0].Release(k.ctx))
		result(session.Lock(k.ctx, "job", sameOwner...))
	}
}

// lostHalfClose does not tell the node that a wait has ended, so the client has to cancel it.
type lostHalfClose struct{ net.Conn }

func (lostHalfClose) CloseWrite() error { return nil }

// harmlessWrites each send a request, and then do what its first copy would most likely undo.
var harmlessWrites = map[string]func(*lateCopy){
	"Lock": func(k *lateCopy) {
		k.freezeAt("LOCK.ACQUIRE")
		must(k.lock().Release(k.ctx))
	},
	"TryLock that is refused": func(k *lateCopy) {
		held := result(k.rival.Lock(k.ctx, "job"))
		k.freezeAt("LOCK.ACQUIRE")
		_, _ = k.session.TryLock(k.ctx, "job")
		must(held.Release(k.ctx))
	},
	"Release": func(k *lateCopy) {
		k.lock()
		inner := k.lock()
		k.freezeAt("LOCK.RELEASE")
		must(inner.Release(k.ctx))
	},
	"repeated release": func(k *lateCopy) {
		k.lock()
		inner := k.lock()
		var once sync.Once
		k.links.delay(func(_ string, request []byte) time.Duration {
			if bytes.Contains(request, []byte("LOCK.RELEASE")) {
				once.Do(func() { k.reopenLeaderOnly("LOCK.RELEASE") })
			}
			return 0
		})
		must(inner.Release(k.ctx))
	},
	"cancel of a wait": func(k *lateCopy) {
		held := result(k.rival.Lock(k.ctx, "job"))
		k.freezeAt("LOCK.CANCEL")
		_, _ = k.session.Lock(k.cancelledAfter(time.Second), "job", sameOwner...)
		time.Sleep(3 * time.Second)
		must(held.Release(k.ctx))
		k.lock()
	},
	"cancel by number": func(k *lateCopy) {
		k.lock()
		k.links.delayCommand("LOCK.ACQUIRE", time.Millisecond)
		time.AfterFunc(time.Microsecond, func() { k.freezeAt("LOCK.CANCEL") })
		_, _ = k.session.TryLock(k.cancelledAfter(2*time.Microsecond), "job", sameOwner...)
		k.lock()
	},
	"mark of a job": func(k *lateCopy) {
		locker := result(k.c.NewLocker(longSession))
		k.freezeAt("JOB.DONE")
		result(locker.Once(k.ctx, "job", "1", writeReport, client.Owner("me")))
		result(locker.Mutex("job", client.Owner("me")).Lock(k.ctx))
	},
	"Describe": func(k *lateCopy) {
		held := k.lock()
		k.freezeAt("LOCK.META")
		must(held.Describe(k.ctx, "first"))
		must(held.Describe(k.ctx, "second"))
	},
	"Proclaim": func(k *lateCopy) {
		leader := result(k.c.Election("job").Campaign(k.ctx, k.session, "me"))
		k.freezeAt("ELECTION.PROCLAIM")
		must(leader.Proclaim(k.ctx, "first"))
		must(leader.Proclaim(k.ctx, "second"))
	},
	"Transfer": func(k *lateCopy) {
		leader := result(k.c.Election("job").Campaign(k.ctx, k.session, "me"))
		campaign := func() { _, _ = k.rival.Lock(k.ctx, "job", client.Owner("next")) }
		go func() {
			must(result(k.rival.Lock(k.ctx, "job", client.Owner("next"))).Release(k.ctx))
		}()
		time.Sleep(time.Second)
		k.freezeAt("ELECTION.TRANSFER")
		must(leader.Transfer(k.ctx, "next"))
		result(k.c.Election("job").Campaign(k.ctx, k.session, "me"))
		go campaign()
	},
	"OpenSession": func(k *lateCopy) {
		k.freezeAt("SESSION.OPEN")
		result(result(k.c.OpenSession(k.ctx, longSession)).Lock(k.ctx, "job"))
	},
	"Session.Close": func(k *lateCopy) {
		k.lock()
		k.freezeAt("SESSION.CLOSE")
		must(k.session.Close(k.ctx))
		result(result(k.c.OpenSession(k.ctx, longSession)).Lock(k.ctx, "job", sameOwner...))
	},
	"KillSession": func(k *lateCopy) {
		result(k.rival.Lock(k.ctx, "job"))
		k.freezeAt("SESSION.KILL")
		result(k.c.KillSession(k.ctx, k.rival.ID(), "test", true))
		k.lock()
	},
	"mark of an adoption":    adoptAndLockAgain("SESSION.MARK"),
	"renewal of an adoption": adoptAndLockAgain("SESSION.RENEW"),
	"grant of an adoption":   adoptAndLockAgain("SESSION.GRANT"),
	"Lease.Renew": func(k *lateCopy) {
		lease := k.lease()
		k.freezeAt("LOCK.RENEW")
		must(lease.Renew(k.ctx, 10*time.Second)) // less than the test waits after the late copy
		must(lease.Renew(k.ctx, time.Hour))
	},
	"renewal after a wait for a lease": func(k *lateCopy) {
		held := result(k.rival.Lock(k.ctx, "job"))
		time.AfterFunc(time.Second, held.ReleaseLater)
		k.freezeAt("LOCK.RENEW")
		must(result(k.c.Lease(k.ctx, "job", time.Hour)).Release(k.ctx))
		k.lease()
	},
	"Lease.Release": func(k *lateCopy) {
		lease := k.lease()
		k.freezeAt("LOCK.RELEASE")
		must(lease.Release(k.ctx))
		k.lease()
	},
	"release of an abandoned lease": func(k *lateCopy) {
		k.links.delayCommand("LOCK.ACQUIRE", time.Millisecond)
		time.AfterFunc(time.Microsecond, func() { k.freezeAt("LOCK.RELEASE") })
		_, _ = k.c.TryLease(k.cancelledAfter(2*time.Microsecond), "job", time.Hour)
		time.Sleep(4 * time.Second)
		k.lease()
	},
	"cancel of an abandoned wait for a lease": func(k *lateCopy) {
		held := result(k.rival.Lock(k.ctx, "job"))
		c := k.clientWith(func(o *client.Options) {
			o.Dialer = func(ctx context.Context, endpoint string) (net.Conn, error) {
				conn, err := k.faultyDial(ctx, endpoint)
				return lostHalfClose{conn}, err
			}
		})
		defer closeClient(k.t, c)
		time.Sleep(time.Second) // it moves to the leader
		k.freezeAt("LOCK.CANCEL")
		_, _ = c.Lease(k.cancelledAfter(time.Second), "job", time.Hour)
		time.Sleep(4 * time.Second)
		must(held.Release(k.ctx))
		k.lease()
	},
	"release after the loss of a session": func(k *lateCopy) {
		session := k.served.session(k.c, 10*time.Second)
		held := result(session.Lock(k.ctx, "job", sameOwner...))
		k.links.delayCommand("SESSION.RENEW", hung)
		<-held.Context().Done()
		k.links.delay(nil)
		time.Sleep(2 * time.Minute) // the client is at the leader again
		k.freezeAt("ALL")           // only this release has that option
		releaseLost(k.ctx, held)
		time.Sleep(4 * time.Second)
		k.lock()
	},
	"acknowledgement of a partition": func(k *lateCopy) {
		k.join("w1")
		k.freezeAt("RELEASED")
		second := k.join("w2")
		time.Sleep(4 * time.Second)
		must(second.Leave(k.ctx)) // the first worker gets the partition back
	},
	"Worker.Leave": func(k *lateCopy) {
		worker := k.join("w")
		k.freezeAt("LEAVING")
		must(worker.Leave(k.ctx))
		k.join("w")
	},
	"Worker.Restart": func(k *lateCopy) {
		worker := k.join("w")
		k.freezeAt("POOL.LEAVE")
		must(worker.Restart(k.ctx, time.Minute))
		k.join("w")
	},
}

func TestLateCopyIsHarmless(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for name, operation := range harmlessWrites {
		testsize.Sample(t, name, func(t *testing.T) {
			withLateCopy(t, func(k *lateCopy) {
				operation(k)
				before := k.state()
				if after := k.resentAfter(); after > client.DefaultAttemptTimeout/2 {
					k.t.Errorf("the request was resent after %v", after)
				}
				k.runFirstCopy()
				time.Sleep(10 * time.Second)
				if after := k.state(); after != before {
					k.t.Errorf("the late copy changed\n%sto\n%s", before, after)
				}
			})
		})
	}
}

// The pushes of a wait must keep going to the connection that has continued it.
func TestLateCopyOfResumedWaitLeavesTheWait(t *testing.T) {
	t.Parallel()
	withLateCopy(t, func(k *lateCopy) {
		held := result(k.rival.Lock(k.ctx, "job"))
		granted := make(chan error, 1)
		go func() { granted <- errorOf(k.session.Lock(timeout(k.t, time.Minute), "job")) }()
		time.Sleep(time.Second)
		k.reopenLeaderOnly("LOCK.ACQUIRE")
		time.Sleep(4 * time.Second)
		if after := k.resentAfter(); after > client.DefaultAttemptTimeout/2 {
			k.t.Errorf("the request was resent after %v", after)
		}
		k.runFirstCopy()
		time.Sleep(time.Second)
		must(held.Release(k.ctx))
		if err := <-granted; err != nil {
			k.t.Error(err)
		}
	})
}

// reopenLeaderOnly breaks the client's connection, so that it connects to the leader again, which
// then freezes at a command. The other nodes refuse new connections until then.
func (k *lateCopy) reopenLeaderOnly(command string) {
	k.links.refuse(func(endpoint string) bool {
		k.mu.Lock()
		defer k.mu.Unlock()
		return k.first == nil && endpoint != strconv.Itoa(k.leader)
	})
	k.closeDoor(k.leader)
	k.openDoor(k.leader)
	k.freezeAt(command)
}

// slowToStop is a handler that needs four seconds to give a partition up.
type slowToStop struct{}

func (slowToStop) OnAssigned(context.Context, int, uint64) {}
func (slowToStop) OnRevoked(context.Context, int, uint64)  { time.Sleep(4 * time.Second) }

// poolWrites each send a request, and then do what its first copy would most likely undo.
var poolWrites = map[string]func(*lateCopy){
	"Pool.Evict": func(k *lateCopy) {
		k.join("w")
		k.freezeAt("POOL.EVICT")
		must(k.c.Pool("job").Evict(k.ctx, "w", "it hangs", true))
		k.join("w")
	},
	"Pool.Evict with the worker's epoch": func(k *lateCopy) {
		k.join("w")
		pool := k.c.Pool("job")
		k.freezeAt(result(pool.Info(k.ctx)).Workers[0].Epoch)
		must(pool.Evict(k.ctx, "w", "it hangs", true))
		k.join("w")
	},
	"Pool.Create after a deletion": func(k *lateCopy) {
		pool := k.c.Pool("job")
		must(pool.Delete(k.ctx, result(pool.Create(k.ctx, smallPool)).Incarnation))
		k.freezeAt("DELETIONS\r\n$1\r\n1")
		must(pool.Delete(k.ctx, result(pool.Create(k.ctx, smallPool)).Incarnation))
	},
	"Pool.Create": func(k *lateCopy) {
		k.freezeAt("POOL.CREATE")
		pool := k.c.Pool("job")
		must(pool.Delete(k.ctx, result(pool.Create(k.ctx, smallPool)).Incarnation))
	},
	"Pool.Delete that is refused": func(k *lateCopy) {
		worker, pool := k.join("w"), k.c.Pool("job")
		k.freezeAt("POOL.DELETE")
		_ = pool.Delete(k.ctx, result(pool.Info(k.ctx)).Incarnation)
		must(worker.Leave(k.ctx))
	},
	"Pool.Join": func(k *lateCopy) {
		pool, config := k.c.Pool("job"), client.WorkerConfig{ID: "w", Session: longSession}
		result(pool.Create(k.ctx, smallPool))
		k.freezeAt("POOL.JOIN")
		worker := result(pool.Join(k.ctx, config, slowToStop{}))
		time.Sleep(time.Second)
		_ = worker.Leave(timeout(k.t, time.Second)) // it goes on leaving
	},
}

func TestLateCopyOfPoolCommandIsHarmless(t *testing.T) {
	t.Parallel()
	for name, operation := range poolWrites {
		testsize.Sample(t, name, func(t *testing.T) {
			withLateCopy(t, func(k *lateCopy) {
				operation(k)
				before := k.state()
				if after := k.resentAfter(); after > client.DefaultAttemptTimeout/2 {
					k.t.Errorf("the request was resent after %v", after)
				}
				k.runFirstCopy()
				if after := k.state(); after != before {
					k.t.Errorf("the late copy changed\n%sto\n%s", before, after)
				}
			})
		})
	}
}
