package loads

import (
	"fmt"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/test/load/traffic"
	"github.com/coordd/coordd/transport/resp/wire"
)

// incr counts in pipelines. Each client has a counter of its own, whose answers must rise by one,
// and one command in ten counts on a key that all share.
func incr(r *traffic.Run) {
	const clients, depth = 40, 5000
	var sent, answered atomic.Int64
	r.Begin()
	r.Each(clients, func(client int) {
		for round := 0; r.Going(); round++ {
			c := r.Connect(r.Leader)
			own, value, last := fmt.Sprintf("own:%d:%d", client, round), int64(0), int64(0)
			c.Pipeline(depth, func(i int) []string {
				if i%10 == 0 {
					sent.Add(1)
					return []string{"INCR", "shared"}
				}
				return []string{"INCR", own}
			}, func(i int, answer wire.Value) {
				if i%10 == 0 {
					answered.Add(1)
					if answer.Integer <= last {
						r.Wrong("INCR of a shared key answered %d after %d", answer.Integer, last)
					}
					last = answer.Integer
				} else if value++; answer.Integer != value {
					r.Wrong("INCR number %d of a key was answered with %d", value, answer.Integer)
				}
			})
			c.Close()
		}
	})
	c := r.Connect(r.Leader)
	defer c.Close()
	if answer, ok := c.Do("GET", "shared"); ok {
		counted, _ := answer.Int()
		checkCount(r, "INCR of a shared key", counted, answered.Load(), sent.Load())
	}
}

// checkCount compares a counter with the commands that were answered and those that were sent: what
// was sent and not answered may have counted or not.
func checkCount(r *traffic.Run, what string, counted, answered, sent int64) {
	if counted < answered || counted > sent {
		r.Wrong("%s: %d were answered and %d sent, and %d were counted", what, answered, sent, counted)
	}
}

// setNX has 40 clients compete for 5,000 keys in each round. Each key must get exactly one owner.
func setNX(r *traffic.Run) {
	const clients, names = 40, 5000
	r.Begin()
	for round := 0; r.Going(); round++ {
		owners := make([]atomic.Int32, names)
		var unknown atomic.Bool
		r.Each(clients, func(client int) {
			c := r.Connect(client)
			defer c.Close()
			answered := c.Pipeline(names, func(i int) []string {
				return []string{
					"SET",
					fmt.Sprintf("nx:%d:%d", round, i),
					strconv.Itoa(client),
					"NX",
					"PX",
					"20000",
				}
			}, func(i int, answer wire.Value) {
				if answer.Type != wire.Nil {
					owners[i].Add(1)
				}
			})
			if answered < names {
				unknown.Store(true)
			}
		})
		for i := range owners {
			if n := owners[i].Load(); n > 1 || n == 0 && !unknown.Load() {
				r.Wrong("SET NX of one key was answered with OK %d times", n)
			}
		}
	}
}

// expireTogether lets 100,000 keys end in one moment, again and again. None may end early, and all
// must be gone soon after.
func expireTogether(r *traffic.Run) {
	for round := 0; round == 0 || r.Going(); round++ {
		expireAtOnce(r, round)
	}
}

// expireAtOnce is one round; the first begins the load when the keys are written.
func expireAtOnce(r *traffic.Run, round int) {
	const clients, each = 10, 10_000
	write := func(command func(name string) []string) {
		r.Each(clients, func(client int) {
			c := r.Connect(client).Wait(time.Minute)
			defer func() { c.Close() }()
			for batch := 0; batch < each; batch += 100 {
				c = persist(r, c, 100, func(i int) []string {
					return command(fmt.Sprintf("end:%d:%d:%d", round, client, batch+i))
				})
			}
		})
	}
	begun := time.Now()
	write(func(name string) []string { return []string{"SET", name, "v"} })
	// The same again takes about as long, and the usual waits are measured before the load begins.
	end := time.Now().Add(time.Since(begun)*3/2 + 2*time.Second)
	if round == 0 {
		end = end.Add(min(r.Duration, 5*time.Second))
	}
	at := strconv.FormatInt(end.UnixMilli(), 10)
	write(func(name string) []string { return []string{"PEXPIREAT", name, at} })
	if round == 0 {
		r.Begin()
	}
	c := r.Connect(r.Leader)
	defer func() { c.Close() }()
	left := func() int64 {
		if c.Failed() {
			c = r.Connect(r.Leader + 1)
		}
		return size(c)
	}
	if time.Until(end) < 200*time.Millisecond {
		if round == 0 {
			r.Unjudged("the keys were written too slowly: they have ended before the load began")
		}
		return
	}
	if n := size(c); n >= 0 && n < clients*each && time.Now().Before(end) {
		r.Wrong("%s before their end %d of %d keys are there", time.Until(end), n, clients*each)
	}
	r.Sleep(time.Until(end))
	const soon = 3 * time.Second
	// Besides them only the locks of the clients beside the load exist.
	if !r.Until(soon, func() bool { n := left(); return n >= 0 && n < 10 }) {
		r.Wrong("%s after their end %d keys are there", soon, left())
	}
	if round == 0 {
		r.Fact("the first were gone %s after their end", time.Since(end).Round(time.Millisecond))
	}
}

// expireAndCount writes keys that end after 5 ms and asks how many there are, among many.
func expireAndCount(r *traffic.Run) {
	const clients = 30
	names := int64(r.Names)
	fill(r)
	r.Begin()
	r.Each(clients, func(client int) {
		c := r.Connect(client)
		defer func() { c.Close() }()
		for i := 0; r.Going(); i++ {
			if c.Failed() {
				c = r.Connect(client)
			}
			c.Do("SET", fmt.Sprintf("short:%d:%d", client, i), "v", "PX", "5")
			if n := size(c); n >= 0 && (n < names || n > names+1000) {
				r.Wrong("DBSIZE answered %d with %d keys and a few short ones", n, names)
			}
		}
	})
}

// msetMany writes many keys as fast as 50 clients can, a thousand with each command, again and
// again.
func msetMany(r *traffic.Run) {
	const clients = 50
	each, names := r.Names/1000/clients, int64(r.Names)
	r.Begin()
	r.Each(clients, func(client int) {
		for round := 0; round == 0 || r.Going(); round++ {
			c := r.Connect(client).Wait(time.Minute)
			c.Pipeline(each, func(i int) []string { return thousand(client*each + i) }, isOK(r))
			c.Close()
		}
	})
	c := r.Connect(r.Leader)
	defer c.Close()
	if n := size(c); n >= 0 && (n < names || n > names+10) && !r.Killed() {
		r.Wrong("after MSET of %d keys there are %d", names, n)
	}
}

// keys looks for names that are not there, and for a few that are, among many.
func keys(r *traffic.Run) {
	const clients, depth = 10, 20
	fill(r)
	r.Begin()
	r.Each(clients, func(client int) {
		for r.Going() {
			c := r.Connect(client)
			c.Pipeline(depth, func(i int) []string {
				if i == depth-1 {
					return []string{"KEYS", "k:42:7??"}
				}
				return []string{"KEYS", "zzz*1"}
			}, func(i int, answer wire.Value) {
				if want := 100 * (i / (depth - 1)); len(answer.Elements) != want {
					r.Wrong("KEYS found %d names, not %d", len(answer.Elements), want)
				}
			})
			c.Close()
		}
	})
}
