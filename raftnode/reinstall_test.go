package raftnode_test

import (
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/advice"
	"github.com/coordd/coordd/internal/authority"
	"github.com/coordd/coordd/raftnode"
	"github.com/coordd/coordd/raftnode/clustertest"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/peer"
)

// installation describes how a new cluster is started.
type installation struct {
	nodes      int
	age        time.Duration // of its authority; its node certificate is always new
	subject    string        // of its authority, if coordd init did not create that
	grantAfter time.Duration
}

func (i installation) start(t *testing.T) *clustertest.Cluster {
	t.Helper()
	dir, subject := t.TempDir(), authority.NodesSubject(raftnode.DefaultClusterName)
	if i.subject != "" {
		subject = i.subject
	}
	signer, _, err := authority.Open(dir, "ca", subject)
	if err != nil {
		t.Fatal(err)
	}
	time.Sleep(i.age)
	node := filepath.Join(dir, "node")
	err = signer.Issue(node, authority.Request{
		Subject: "node", URI: peer.RoleURI(raftnode.DefaultClusterName), Life: 24 * time.Hour,
	})
	if err != nil {
		t.Fatal(err)
	}
	return clustertest.Start(t, clustertest.Options{
		Nodes: i.nodes, Unready: true, Log: verboseLog(),
		Configure: func(_ int, config *raftnode.Config) {
			config.ClusterName, config.GrantAfter = raftnode.DefaultClusterName, i.grantAfter
			config.TLS = &peer.TLS{
				CertFile: node + ".pem", KeyFile: node + ".key", CAFile: filepath.Join(dir, "ca.pem"),
			}
		},
	})
}

// timeToGrant returns how long it takes until the last node grants a lock. While the cluster waits,
// its status and its refusals must say so.
func timeToGrant(t *testing.T, c *clustertest.Cluster) time.Duration {
	t.Helper()
	began, last := time.Now(), c.Size()-1
	for ; time.Since(began) < 5*time.Minute; time.Sleep(time.Second) {
		reason := c.Node(last).Status().ReadyReason
		_, err := c.Try(last, set("job", "A"))
		if err == nil {
			return time.Since(began)
		}
		if time.Since(began) < 2*formingTime {
			continue
		}
		for _, text := range []string{reason, err.Error()} {
			if transport.CodeOf(err) != command.CodeNoLeader ||
				!strings.Contains(text, "this cluster is new") ||
				!strings.Contains(text, advice.WaitAfterRestore) {
				t.Fatalf("after %s: the status has %q, and the refusal is %v",
					time.Since(began), reason, err)
			}
		}
	}
	t.Fatal("the cluster grants nothing")
	return 0
}

// formingTime is enough for a cluster to form or to restart.
const formingTime = 5 * time.Second

func wantWait(t *testing.T, c *clustertest.Cluster, want time.Duration) {
	t.Helper()
	if got := timeToGrant(t, c); got < want || got > want+formingTime {
		t.Errorf("the cluster granted after %s, want %s", got, want)
	}
}

func TestNewClusterWaitsIfItsFilesAreOld(t *testing.T) {
	t.Parallel()
	const year, short = 365 * 24 * time.Hour, 6 * time.Second
	for name, c := range map[string]struct {
		installation
		want time.Duration
	}{
		"new files":           {installation{nodes: 1}, 0},
		"just below an hour":  {installation{nodes: 1, age: time.Hour - time.Minute}, 0},
		"just above an hour":  {installation{nodes: 1, age: time.Hour + time.Minute}, time.Minute},
		"three nodes":         {installation{nodes: 3, age: year}, time.Minute},
		"own authority":       {installation{nodes: 1, age: year, subject: "company"}, time.Minute},
		"new own authority":   {installation{nodes: 1, subject: "company"}, 0},
		"no wait is set":      {installation{nodes: 1, age: year, grantAfter: -1}, 0},
		"shorter wait":        {installation{nodes: 1, age: year, grantAfter: short}, short},
		"wait with new files": {installation{nodes: 1, grantAfter: 2 * time.Minute}, 2 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { wantWait(t, c.start(t), c.want) })
		})
	}
}

func TestRestartContinuesTheWaitOfANewCluster(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := installation{nodes: 3, age: 2 * time.Hour}.start(t)
		time.Sleep(40 * time.Second)
		for i := range c.Size() {
			c.Kill(i)
		}
		for i := range c.Size() {
			c.Config(i).GrantAfter = -1
			c.Restart(i)
		}
		if got := timeToGrant(t, c); got < 20*time.Second || got > 35*time.Second {
			t.Errorf("the cluster granted %s after its restart, want the remaining 20 s", got)
		}
	})
}

func TestRestartBeginsNoWait(t *testing.T) {
	t.Parallel()
	for name, age := range map[string]time.Duration{"never waited": 0, "has waited": 2 * time.Hour} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := installation{nodes: 1, age: age}.start(t)
				// No grant follows the wait, so that only the node's own entries record its end.
				for !c.Node(0).Status().Ready {
					time.Sleep(100 * time.Millisecond)
				}
				c.Kill(0)
				time.Sleep(2 * time.Hour)
				c.Config(0).GrantAfter = time.Hour
				c.Restart(0)
				if _, err := c.Try(0, set("job", "A")); err != nil &&
					strings.Contains(err.Error(), advice.WaitAfterRestore) {
					t.Error(err)
				}
				wantWait(t, c, 0)
			})
		})
	}
}

func TestLoneFounderThatHasWaitedStopsWhenItsFormerClusterReturns(t *testing.T) {
	t.Parallel()
	withGrownCluster(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Kill(1)
		c.Kill(2)
		c.Config(0).GrantAfter = 5 * time.Second
		loseDisk(t, c, 0)
		c.AwaitReady(0)
		c.Restart(1)
		c.Restart(2)
		c.AwaitReady(1)
		wantRetired(t, c, 0, "bootstrapped cluster")
	})
}
