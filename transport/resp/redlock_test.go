package resp

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
)

// endpoints starts Redlock endpoints on the server and returns a client of each.
func (d *door) endpoints(names ...string) []*guest {
	d.t.Helper()
	var clients []*guest
	for _, name := range names {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			d.t.Fatal(err)
		}
		served := make(chan error, 1)
		go func() { served <- d.server.ServeRedlock(listener, name) }()
		d.t.Cleanup(func() {
			_ = listener.Close() // stops ServeRedlock
			if err := <-served; errors.Is(err, ErrServerClosed) {
				d.t.Errorf("%s was closed by the server, before its test ended", name)
			}
		})
		conn, err := net.Dial("tcp", listener.Addr().String())
		if err != nil {
			d.t.Fatal(err)
		}
		d.t.Cleanup(func() { conn.Close() })
		clients = append(clients, newGuest(d.t, conn))
	}
	return clients
}

// One client gets the lock at every endpoint, and no other does until it is released.
func TestRedlockEndpointsGrantIndependently(t *testing.T) {
	t.Parallel()
	d := openDoor(t, nil)
	const release = "if redis.call('get',KEYS[1]) == ARGV[1] then return redis.call('del',KEYS[1]) " +
		"else return 0 end"
	voters := d.endpoints("n1:7", "n2:7", "n3:7")
	tokens := map[string]bool{}
	for _, voter := range voters {
		voter.want("SET job me NX PX 9000", "+OK")
		voter.want("SET job you NX PX 9000", "nil")
		voter.want("GET job", `"me"`)
		token := show(voter.do("FENCE job me"))
		tokens[token] = true
		bare := strings.TrimPrefix(token, ":")
		voter.want("GET coordd:fence-if:3:job:me", fmt.Sprintf("%q", bare))
		voter.want("MGET job coordd:fence:job", fmt.Sprintf(`["me" %q]`, bare))
	}
	if len(tokens) != len(voters) {
		t.Errorf("got tokens %v, want one per endpoint", tokens)
	}
	usual := d.dial()
	usual.want("EXISTS job redlock:n1:7:job redlock:n2:7:job", ":2")
	usual.want("SET job another NX", "+OK") // the main port has its own namespace
	for _, voter := range voters {
		if got := show(voter.doArguments("EVAL", release, "1", "job", "you")); got != ":0" {
			t.Errorf("release by another owner = %s", got)
		}
		voter.want("MULTI", "+OK")
		voter.want("PEXPIRE job 5000", "+QUEUED")
		voter.want("GET job", "+QUEUED")
		voter.want("EXEC", `[:1 "me"]`)
		if got := show(voter.doArguments("EVAL", release, "1", "job", "me")); got != ":1" {
			t.Errorf("release = %s", got)
		}
		voter.want("SET job you NX PX 9000", "+OK")
	}
}

// Commands that could list or lock keys outside the namespace are refused and have no effect.
func TestRedlockEndpointsRefuseOtherCommands(t *testing.T) {
	t.Parallel()
	d := openDoor(t, nil)
	voter := d.endpoints("n1:7")[0]
	for _, request := range []string{
		"KEYS *", "SCAN 0", "DBSIZE", "RANDOMKEY", "BLPOP l 1", "LMPOP 1 l LEFT",
		"LOCK.ACQUIRE job PX 5000", "SESSION.OPEN PX 5000", "EVENTS.SUBSCRIBE $", "SENTINEL MASTERS",
	} {
		if got := show(voter.do(request)); !strings.Contains(got, "for Redlock clients") {
			t.Errorf("%s: %s", request, got)
		}
	}
	voter.wantPrefix("CLUSTER SLOTS", "-ERR This instance has cluster support disabled")
	d.dial().want("DBSIZE", ":0")
}

func TestRedlockEndpointsTrackOwnKeys(t *testing.T) {
	t.Parallel()
	d := openDoor(t, nil)
	usual := d.dial()
	for _, options := range []string{"", "BCAST"} {
		voters := d.endpoints("n1:7", "n2:7")
		voters[0].do("HELLO 3")
		voters[0].want("CLIENT TRACKING ON "+options, "+OK")
		voters[0].do("GET job")
		usual.do("SET job 1")
		voters[1].do("SET job 1")
		usual.do("SET redlock:n1:7:job 1")
		if got := show(voters[0].next()); got != `>["invalidate" ["job"]]` {
			t.Errorf("got push %s", got)
		}
		voters[0].want("PING", "+PONG")
	}
}

func TestRedlockScriptPublishesToChannelInKeys(t *testing.T) {
	t.Parallel()
	d := openDoor(t, nil)
	clients := d.endpoints("n1:7", "n2:7")
	clients[0].want("SUBSCRIBE unlocked", `["subscribe" "unlocked" :1]`)
	clients[0].want("PING", `["pong" ""]`)
	clients[1].doArguments("EVAL", "return redis.call('publish', KEYS[1], 0)", "1", "unlocked")
	if got := show(clients[0].next()); got != `["message" "unlocked" "0"]` {
		t.Errorf("got %s", got)
	}
}

func TestSameOwnerAppliesAtRedlockEndpoints(t *testing.T) {
	t.Parallel()
	g := openSameOwner(t).endpoints("n1:7")[0]
	for range 2 {
		g.want("SET job:1 "+randomValue+" NX PX 30000", "+OK")
	}
}
