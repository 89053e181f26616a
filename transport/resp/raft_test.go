package resp

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/raftnode/clustertest"
)

// replicated is a Raft cluster in memory with a server at each node.
type replicated struct {
	*clustertest.Cluster
	servers []*door
}

// withCluster runs a test in virtual time. change may be nil.
func withCluster(t *testing.T, change func(*setup), test func(*testing.T, replicated)) {
	synctest.Test(t, func(t *testing.T) {
		c := replicated{Cluster: clustertest.Start(t, clustertest.Options{})}
		for i := range c.Size() {
			c.servers = append(c.servers, openInProcess(t, nil, func(config *setup) {
				config.Node = c.Node(i)
				if change != nil {
					change(config)
				}
			}))
			eventually(t, "the node has the newest machine version", func() bool {
				return c.Node(i).Status().MachineVersion == fsm.NewestVersion
			})
		}
		test(t, c)
	})
}

func TestPopsAreServedInOrderAcrossNodesAndFailover(t *testing.T) {
	withCluster(t, nil, func(_ *testing.T, c replicated) {
		old := c.Leader()
		var waiters []*guest
		for i := range 6 {
			waiter, _ := c.servers[(old+1+i%2)%3].block("BLPOP q 0")
			waiters = append(waiters, waiter)
		}
		c.Kill(old)
		producer := c.servers[c.AwaitLeader(old)].dial()
		for i, waiter := range waiters {
			producer.send(request(fmt.Sprint("RPUSH q ", i)) + request("LPOP q"))
			producer.wantNext(":1")
			producer.wantNext("nil")
			waiter.wantNext(fmt.Sprintf(`["q" "%d"]`, i))
		}
	})
}

func TestElementOfCutOffWaiterGoesToNextWaiter(t *testing.T) {
	withCluster(t, nil, func(_ *testing.T, c replicated) {
		leader, follower := c.servers[c.Leader()], c.Follower()
		cutOff, _ := c.servers[follower].block("BLPOP q 0")
		next, _ := leader.block("BLPOP q 0")
		c.Isolate(follower)
		leader.dial().want("RPUSH q x", ":1")
		cutOff.wantNext(cutOffError)
		next.wantNext(`["q" "x"]`)
	})
}

const cutOffError = "-LOADING this node has no leader or cannot keep up with it; " +
	"connect to another node"

func TestCutOffNodeEndsStandingRequests(t *testing.T) {
	withCluster(t, nil, func(t *testing.T, c replicated) {
		follower := c.Follower()
		d, holder := c.servers[follower], c.servers[c.Leader()].dial()
		token := field(t, holder.do("LOCK.ACQUIRE job PX 600000"), "token")
		waiter, _ := d.block("LOCK.ACQUIRE job PX 600000 WAIT 600000")
		subscriber, stream, reader := d.dial(), d.dial(), d.dial()
		subscriber.do("SUBSCRIBE news")
		stream.do("HELLO 3")
		stream.do("EVENTS.SUBSCRIBE $ NAME other")
		reader.send(request("EVENTS.READ $ NAME other BLOCK 60000"))

		c.Isolate(follower)
		for _, g := range []*guest{subscriber, stream, waiter} {
			g.wantClosed()
		}
		reader.wantNext(cutOffError)
		late := d.dial()
		late.send(request("SUBSCRIBE news"))
		late.wantClosed()
		for _, line := range []string{"CLUSTER SLOTS", "SENTINEL get-master-addr-by-name mymaster"} {
			d.dial().want(line, cutOffError)
		}
		if master := show(d.dial().do("SENTINEL master mymaster")); !strings.Contains(master, "s_down") {
			t.Errorf("the master is not flagged as down: %s", master)
		}

		c.Rejoin(follower)
		c.AwaitReady(follower)
		eventually(t, "the waiter has left", func() bool {
			return c.Node(c.Leader()).Status().Waiters == 0
		})
		holder.do(fmt.Sprint("LOCK.RELEASE job ", token))
		holder.want("EXISTS job", ":0")
		d.dial().want("SUBSCRIBE news", `["subscribe" "news" :1]`)
	})
}

func TestSubscriberSurvivesElection(t *testing.T) {
	withCluster(t, nil, func(_ *testing.T, c replicated) {
		old := c.Leader()
		subscriber := c.servers[c.Follower()].dial()
		subscriber.do("SUBSCRIBE news")
		c.Isolate(old)
		publisher := c.servers[c.AwaitLeader(old)].dial()
		time.Sleep(time.Minute)
		publisher.do("PUBLISH news hello")
		subscriber.wantNext(`["message" "news" "hello"]`)
	})
}

// portalocker holds a lock by a subscription, so a count must never omit a connected subscriber.
func TestPubSubOmitsOnlyDisconnectedSubscribers(t *testing.T) {
	for _, askLeader := range []bool{false, true} {
		withCluster(t, nil, func(t *testing.T, c replicated) {
			leader, follower := c.Leader(), c.Follower()
			asked := 3 - leader - follower
			if askLeader {
				asked = leader
			}
			g := c.servers[asked].dial()
			c.servers[follower].dial().do("SUBSCRIBE lock")
			synctest.Wait()
			g.want("PUBSUB NUMSUB lock", `["lock" :1]`)
			c.Isolate(follower)
			g.want("PUBSUB NUMSUB lock", `["lock" :0]`)
			if left := c.servers[follower].server.Stats().Clients; left != 0 {
				t.Errorf("%d clients are still connected to the node that is cut off", left)
			}
		})
	}
}

func TestInvalidationPrecedesReplyToOwnWrite(t *testing.T) {
	for _, mode := range []string{"", " BCAST"} {
		withCluster(t, nil, func(_ *testing.T, c replicated) {
			g := c.servers[c.Follower()].dial()
			g.do("HELLO 3")
			g.want("CLIENT TRACKING ON"+mode, "+OK")
			for write, reply := range map[string]string{"SET k 1": "+OK", "INCRBY k 0": ":"} {
				g.do("GET k")
				g.send(request(write))
				g.wantNext(`>["invalidate" ["k"]]`)
				if got := show(g.next()); !strings.HasPrefix(got, reply) {
					g.t.Errorf("%s: got %s", write, got)
				}
			}
		})
	}
}

func TestOnlyLeaderIsMasterWithReplicaRole(t *testing.T) {
	withCluster(t, func(c *setup) { c.ReplicaRole = true }, func(t *testing.T, c replicated) {
		for i, d := range c.servers {
			want, g := "slave", d.dial()
			if i == c.Leader() {
				want = "master"
			}
			info, role := g.do("INFO replication").Text, g.do("ROLE").Elements[0].Text
			if !strings.Contains(string(info), "role:"+want) || string(role) != want {
				t.Errorf("node %d: got the role %s and %q, want %s", i, role, info, want)
			}
			g.want("SET job me", "+OK")
		}
	})
}
