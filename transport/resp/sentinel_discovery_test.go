package resp

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/coordd/coordd/internal/access"
	"github.com/coordd/coordd/transport/resp/wire"
	"github.com/coordd/coordd/transport/transporttest"
)

const noAuth = "-NOAUTH Authentication required."

// openSentinel starts a server with users, whose cluster is led by the second of three members.
func openSentinel(t *testing.T) (d *door, leader *atomic.Int32) {
	t.Helper()
	leader = new(atomic.Int32)
	leader.Store(2)
	d = openDoor(t, func(config *setup) {
		config.Node = firstOfThree{config.Node.(*transporttest.Node), leader}
		config.Users = []access.User{
			{Name: "all", Passwords: []string{"x"}},
			{Name: "few", Passwords: []string{"x"}, Names: []string{"a:"}},
		}
	})
	return d, leader
}

func TestSentinelClientFindsMasterWithoutPassword(t *testing.T) {
	t.Parallel()
	d, _ := openSentinel(t)
	client := d.dial()
	for _, line := range []string{"HELLO 2", "HELLO 3 SETNAME app"} {
		if hello := client.do(line); !wire.NeedsAuth(hello) {
			t.Errorf("%s returned %s", line, show(hello))
		}
	}
	client.want("CLIENT SETINFO LIB-NAME redis-py", "+OK")
	client.want("PING", noAuth) // it may be a client that checks its password
	client.wantPrefix("SENTINEL MASTERS", `[{"name" "mymaster" "ip" "10.0.0.2" `)
	client.want("SENTINEL GET-MASTER-ADDR-BY-NAME mymaster", `["10.0.0.2" "7379"]`)
	client.want("PING", "+PONG")
	for _, line := range []string{"GET a", "INFO", "CLIENT LIST", "SENTINEL FAILOVER a", "MULTI"} {
		client.want(line, noAuth)
	}
	client.want("RESET", "+RESET")
	client.want("PING", noAuth)
	if hello := client.do("HELLO 3 AUTH all x"); hello.Err() != nil || wire.NeedsAuth(hello) {
		t.Errorf("HELLO with a password returned %s", show(hello))
	}
}

func TestAnonymousSubscribersGetOnlyLeaderChanges(t *testing.T) {
	t.Parallel()
	d, leader := openSentinel(t)
	const change = `"+switch-master" "mymaster 10.0.0.2 7379 10.0.0.3 7379"`
	listeners := map[*guest]string{}
	for _, c := range []struct{ lines, want string }{
		{"SUBSCRIBE +switch-master,PING", `"message" ` + change},
		{"PSUBSCRIBE *,PING", `"pmessage" "*" ` + change},
		{"HELLO 3,PSUBSCRIBE *,AUTH few x", `"pmessage" "*" ` + change},
	} {
		listener := d.dial()
		for line := range strings.SplitSeq(c.lines, ",") {
			if reply := listener.do(line); reply.Err() != nil {
				t.Fatalf("%s returned %s", line, show(reply))
			}
		}
		listeners[listener] = c.want
	}
	witness, publisher := d.dial(), d.dial()
	witness.want("AUTH all x", "+OK")
	witness.do("SUBSCRIBE last")
	witness.do("PING")
	publisher.want("AUTH all x", "+OK")
	publisher.want("PUBSUB NUMSUB +switch-master", `["+switch-master" :0]`)
	publisher.want("PUBSUB NUMPAT", ":0")
	publisher.want("PUBLISH +switch-master private", ":0")
	publisher.want("PUBLISH b:1 private", ":0")
	publisher.want("PUBLISH last text", ":1")
	witness.next() // all messages have been delivered
	leader.Store(3)
	for listener, want := range listeners {
		if got := show(listener.next()); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
		listener.send(request("QUIT"))
		for {
			if _, err := listener.read(); err != nil {
				break
			}
		}
	}
	eventually(t, "the subscriptions end", func() bool {
		return !d.server.pubsub.MayReach(switchChannel)
	})
}

func TestSubscribingAgainAfterAuthReceivesMessages(t *testing.T) {
	t.Parallel()
	d, _ := openSentinel(t)
	listener, publisher := d.dial(), d.dial()
	for _, line := range []string{"HELLO 3", "PSUBSCRIBE *", "AUTH all x", "PSUBSCRIBE *", "PING"} {
		listener.do(line)
	}
	publisher.want("AUTH all x", "+OK")
	publisher.want("PUBLISH b:1 text", ":1")
	if d.server.pubsub.MayReach(switchChannel) {
		t.Error("the anonymous subscription remains")
	}
}

func TestAnonymousSubscriptionsAreLimited(t *testing.T) {
	t.Parallel()
	d, _ := openSentinel(t)
	for _, line := range []string{ // of Lettuce, go-redis, rueidis and node-redis
		"SUBSCRIBE +sentinel +convert-to-slave +elected-leader +reset-master +role-change +sdown " +
			"+slave +switch-master -odown -sdown failover-end failover-end-for-timeout fix-slave-config",
		"SUBSCRIBE +switch-master +replica-reconf-done",
		"SUBSCRIBE +sentinel +slave -sdown +sdown +switch-master +reboot",
		"PSUBSCRIBE switch-master [-+]sdown +slave +sentinel [-+]odown +slave-reconf-done",
	} {
		d.dial().wantPrefix(line, `["`+strings.ToLower(strings.Fields(line)[0]))
	}
	client := d.dial()
	for _, line := range []string{
		"SUBSCRIBE jobs", "SUBSCRIBE +switch-master jobs", "SUBSCRIBE *", "PSUBSCRIBE __key*",
		"SSUBSCRIBE +switch-master", "PSUBSCRIBE " + strings.Repeat("*", maxDiscoveryPatternBytes+1),
	} {
		client.want(line, noAuth)
	}
	for i := range maxDiscoverySubscriptions {
		client.wantPrefix(fmt.Sprintf("PSUBSCRIBE [+%d]*", i), `["psubscribe"`)
	}
	client.want("SUBSCRIBE +switch-master", noAuth)
	for raw, want := range map[string]string{
		"*66\r\n": "multibulk", "*11\r\n$9\r\nSUBSCRIBE\r\n$65\r\n": "bulk",
	} {
		client := d.dial()
		client.send(raw)
		if got := show(client.next()); got != "-ERR Protocol error: unauthenticated "+want+" length" {
			t.Errorf("%q returned %s", raw, got)
		}
	}
}

// An UNSUBSCRIBE that is never acknowledged must not leave its subscription behind.
func TestBrokenConnectionLeavesNoSubscription(t *testing.T) {
	t.Parallel()
	d := openInProcess(t, transporttest.NewFrozenNode(), nil)
	client := d.dial()
	client.do("HELLO 3")
	client.do("SUBSCRIBE jobs")
	client.send(strings.Repeat(request("COMMAND DOCS"), 20) + request("UNSUBSCRIBE jobs"))
	client.conn.Close()
	eventually(t, "the connection ends", func() bool { return d.server.Stats().Clients == 0 })
	d.dial().want("PUBSUB NUMSUB jobs", `["jobs" :0]`)
}
