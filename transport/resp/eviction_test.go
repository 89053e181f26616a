package resp

import (
	"testing"
	"time"
)

func TestCutOffNodeClosesAllButDiagnosticConnections(t *testing.T) {
	withCluster(t, nil, func(t *testing.T, c replicated) {
		old := c.Leader()
		d, elsewhere := c.servers[old], c.servers[c.Follower()].dial()
		silent, idle, busy, operator := d.dial(), d.dial(), d.dial(), d.dial()
		idle.want("SET job me", "+OK")
		operator.do("COORDD.STATUS")
		c.Isolate(old)
		busy.send(request("SET other me"))
		time.Sleep(4*time.Second + evictionTimeout) // the lease of the leader, and 11 probes
		if left := d.server.Stats().Clients; left != 1 {
			t.Errorf("%d clients are connected, want only the operator", left)
		}
		late := d.dial()
		late.want("PING", "+PONG")
		for _, g := range []*guest{silent, idle, busy, late} {
			g.wantClosed()
		}
		operator.do("COORDD.NODES")
		elsewhere.want("GET job", `"me"`)

		c.Rejoin(old)
		c.AwaitReady(old)
		returned := d.dial()
		time.Sleep(5 * time.Second)
		returned.want("GET job", `"me"`)
	})
}
