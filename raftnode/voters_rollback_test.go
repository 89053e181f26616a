package raftnode_test

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/testkit/testsize"
	"github.com/coordd/coordd/raftnode/clustertest"
	"github.com/coordd/coordd/raftnode/store"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/peer"
)

func TestS34_OlderCopyStopsWithVoters(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct{ replaced, removed, cutOff bool }{
		"a former member":                          {removed: true},
		"a member whose voters are gone":           {replaced: true},
		"a former member whose voters are gone":    {replaced: true, removed: true},
		"a former member that starts out of reach": {replaced: true, removed: true, cutOff: true},
	} {
		testsize.Sample(t, name, func(t *testing.T) {
			t.Parallel()
			withVoters(t, nil, func(t *testing.T, c *clustertest.Cluster) {
				node := c.Follower()
				id, path := nodeID(c, node), filepath.Join(c.Config(node).DataDir, "identity.json")
				identity, err := os.ReadFile(path)
				if err != nil {
					t.Fatal(err)
				}
				c.Disk(node).SetCareless(true) // the copy is made now
				if test.replaced {
					others := slices.DeleteFunc(runningPlaces(c), func(i int) bool { return i == node })
					addReady(c, 2)
					beginStop(c, others...)()
				}
				if test.removed {
					addReady(c, 1)
				}
				rollBackTo(t, c, node, path, identity)
				isListed := func(members []transport.Member) bool {
					return slices.ContainsFunc(members, func(m transport.Member) bool {
						return m.NodeID == id
					})
				}
				if test.removed {
					awaitMembers(t, c, func(members []transport.Member) bool { return !isListed(members) })
				}
				if test.cutOff {
					c.Isolate(node)
				}
				c.Restart(node)
				time.Sleep(3 * time.Second)
				c.Rejoin(node)
				time.Sleep(4 * time.Second)
				if _, stopped := errors.AsType[*store.ForgottenError](c.Node(node).Err()); !stopped {
					t.Errorf("the error of the older copy is %v", c.Node(node).Err())
				}
				if test.removed && isListed(c.Node(c.AwaitLeader(-1)).Status().Members) {
					t.Error("the older copy is a member again")
				}
			})
		})
	}
}

// A restored machine usually has a new address, which the witnesses refuse at first.
func TestS34_OlderCopyStopsAtNewAddress(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	skipAddressChangeUnderRace(t)
	for name, options := range map[string]clustertest.Options{
		"fixed members": {Founded: true}, "voters": votersOptions(nil),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			holdingLock(t, options, func(t *testing.T, c *clustertest.Cluster) {
				node := c.Follower()
				path := filepath.Join(c.Config(node).DataDir, "identity.json")
				identity, err := os.ReadFile(path)
				if err != nil {
					t.Fatal(err)
				}
				c.Disk(node).SetCareless(true) // the copy is made now
				rollBackTo(t, c, node, path, identity)
				c.Config(node).PeerAddress = "n9:7580"
				c.Restart(node)
				time.Sleep(4 * time.Second)
				if _, stopped := errors.AsType[*store.ForgottenError](c.Node(node).Err()); !stopped {
					t.Errorf("the error of the older copy is %v", c.Node(node).Err())
				}
			})
		})
	}
}

// The DNS record or the firewall rule of a restored machine may come long after its start.
func TestS34_OlderCopyStopsWhenItsNewAddressIsReachedLate(t *testing.T) {
	t.Parallel()
	skipAddressChangeUnderRace(t)
	for _, delay := range []time.Duration{time.Second, 8 * time.Second, time.Minute} {
		for _, older := range []bool{true, false} {
			testsize.Sample(t, fmt.Sprintf("after %v, older=%t", delay, older), func(t *testing.T) {
				t.Parallel()
				holdingLock(t, clustertest.Options{Founded: true}, func(t *testing.T, c *clustertest.Cluster) {
					node := c.Follower()
					path := filepath.Join(c.Config(node).DataDir, "identity.json")
					identity, err := os.ReadFile(path)
					if err != nil {
						t.Fatal(err)
					}
					c.Disk(node).SetCareless(older)
					rollBackTo(t, c, node, path, identity)
					c.Config(node).PeerAddress, c.Config(node).PeerAdvertise = "n9:7580", "name:7580"
					c.Restart(node)
					time.Sleep(delay)
					c.Isolate(node) // no witness refuses the address in these rounds
					time.Sleep(2 * time.Second)
					c.Rejoin(node)
					defer forward(t, c.Network.Host("name"), "name:7580", "n9:7580")()
					if !older {
						c.AwaitReady(node)
						return
					}
					time.Sleep(10 * time.Second)
					if _, stopped := errors.AsType[*store.ForgottenError](c.Node(node).Err()); !stopped {
						t.Errorf("the error of the older copy is %v", c.Node(node).Err())
					}
				})
			})
		}
	}
}

// forward passes the connections to one address on to another, until stop is called.
func forward(t *testing.T, host peer.Network, from, to string) (stop func()) {
	t.Helper()
	listener, err := host.Listen(from)
	if err != nil {
		t.Fatal(err)
	}
	pipe := func(a, b net.Conn) {
		_, _ = io.Copy(a, b)
		_, _ = a.Close(), b.Close()
	}
	go func() {
		for {
			in, err := listener.Accept()
			if err != nil {
				return
			}
			out, err := host.Dial(t.Context(), to)
			if err != nil {
				_ = in.Close()
				continue
			}
			go pipe(in, out)
			go pipe(out, in)
		}
	}()
	return func() { _ = listener.Close() }
}

// rollBackTo kills a node whose disk has been careless since its identity file had this content.
func rollBackTo(t *testing.T, c *clustertest.Cluster, node int, path string, identity []byte) {
	t.Helper()
	for range 5 {
		c.Do(node, set("k", "v"))
	}
	time.Sleep(time.Second)
	c.Kill(node)
	c.Disk(node).SetCareless(false)
	if err := os.WriteFile(path, identity, 0o600); err != nil {
		t.Fatal(err)
	}
}

// After two deploys, no node has a record of the two former voters.
func TestS34_OlderCopiesOfTwoVotersDoNotDisturbTheCluster(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for _, cutOff := range []bool{false, true} {
		t.Run(fmt.Sprint("start out of reach=", cutOff), func(t *testing.T) {
			t.Parallel()
			options := votersOptions(nil)
			options.Unchecked = true // the copies break Raft's assumptions
			holdingLock(t, options, func(t *testing.T, c *clustertest.Cluster) {
				copies, identities := []int{1, 2}, map[string][]byte{}
				for _, i := range copies {
					path := filepath.Join(c.Config(i).DataDir, "identity.json")
					identities[path], _ = os.ReadFile(path) // the restart fails if this does
					c.Disk(i).SetCareless(true)
				}
				second := addReady(c, 3)
				for i := range 3 {
					c.Node(i).HandOverVote(t.Context())
					c.Kill(i)
				}
				awaitSettled(t, c, 3)
				last := addReady(c, 3)
				beginStop(c, second...)()
				awaitSettled(t, c, 3)
				leader := c.AwaitLeader(-1)
				c.Do(leader, set("newest", "v"))
				term := c.Node(leader).Status().Term

				for path, identity := range identities {
					if err := os.WriteFile(path, identity, 0o600); err != nil {
						t.Fatal(err)
					}
				}
				links := func(change func(string, ...string)) {
					for _, i := range last {
						change(fmt.Sprint("n", i), "n1", "n2")
					}
				}
				if cutOff {
					links(c.Network.Isolate)
				}
				for _, i := range copies {
					c.Disk(i).SetCareless(false)
					c.Restart(i)
				}
				time.Sleep(8 * time.Second)
				links(c.Network.Rejoin)
				time.Sleep(8 * time.Second)

				serving, members := slices.Concat(last, copies), 5
				if cutOff { // they have elected a leader, and stay apart
					serving, members = last, 3
				}
				for _, i := range serving {
					if s := c.Node(i).Status(); s.Term != term || len(s.Members) != members ||
						c.Do(i, get("newest"))[0].IsNil() {
						t.Errorf("node %d is in term %d, not %d, with %+v", i, s.Term, term, s.Members)
					}
				}
				for _, i := range copies {
					c.Kill(i)
				}
			})
		})
	}
}
