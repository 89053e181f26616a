package resp

import (
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

// openSameOwner starts a server with Config.SameOwner for the prefix "job:".
func openSameOwner(t *testing.T) *door {
	d := openDoor(t, func(c *setup) { c.SameOwner = []string{"job:"} })
	return d
}

const randomValue = "2f1e6c52-9d0b-4d7e-8a51-0c7f3b1d9e44"

// A client that retries a SET after a lost reply learns that it holds the lock.
func TestSameOwnerSetIsIdempotent(t *testing.T) {
	t.Parallel()
	d := openSameOwner(t)
	g := d.dial()
	set := "SET job:1 " + randomValue + " NX PX 30000"
	g.want(set, "+OK")
	token := show(g.do("FENCE job:1 " + randomValue))
	d.node.Advance(20 * time.Second)
	g.want(set, "+OK")
	g.want("PTTL job:1", ":30000")
	g.want("FENCE job:1 "+randomValue, token)
	g.want(set+" GET", "nil")
	g.want("SETNX job:1 "+randomValue, ":0") // it would claim a lock without expiry
	g.want("SET job:1 "+strings.Replace(randomValue, "2", "3", 1)+" NX PX 30000", "nil")

	g.want("PEXPIRE job:1 90000", ":1")
	g.want(set, "+OK") // a delayed retry must not shorten the lease
	g.want("PTTL job:1", ":90000")

	g.want("MULTI", "+OK")
	g.want(set, "+QUEUED")
	g.want("EXEC", "[+OK]")

	g.want("SETNX job:2 "+randomValue, ":1")
	g.want("SETNX job:2 "+randomValue, ":1")
	g.want("TTL job:2", ":-1")

	d.node.Advance(2 * time.Minute)
	g.want(set, "+OK")
	if later := show(g.do("FENCE job:1 " + randomValue)); later == token {
		t.Errorf("the token was reused after expiry: %s", later)
	}
}

// Other keys, short values, scripts and older machine versions behave as in Redis.
func TestSameOwnerAppliesOnlyToConfiguredKeys(t *testing.T) {
	t.Parallel()
	g := openSameOwner(t).dial()
	for _, set := range []string{
		"SET other " + randomValue + " NX PX 30000",
		"SET job:1 constant-value. NX PX 30000",
	} {
		g.do(set)
		g.want(set, "nil")
	}
	script := []string{
		"EVAL", "return redis.call('set',KEYS[1],ARGV[1],'nx','px',9000)", "1", "job:3", randomValue,
	}
	for _, want := range []string{"+OK", "nil"} {
		if got := show(g.doArguments(script...)); got != want {
			t.Errorf("a script's SET NX = %s, want %s", got, want)
		}
	}
}

func TestSetOwnedHasKeyspaceEventsOfSet(t *testing.T) {
	for _, expiry := range []command.Expiry{{}, {Mode: command.ExpiryRelative, Milliseconds: 9}} {
		for _, gone := range []string{"", fsm.ReasonOverwritten} {
			event := fsm.Event{}
			event.Cause.Gone, event.Cause.Op = gone, command.Set{Expiry: expiry}
			want := redisEvents(&event)
			event.Cause.Op = command.SetOwned{Expiry: expiry}
			if got := redisEvents(&event); got != want {
				t.Errorf("got events %q, want %q as for SET", got, want)
			}
		}
	}
}
