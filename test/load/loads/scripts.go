package loads

import (
	"fmt"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/test/load/traffic"
	"github.com/coordd/coordd/transport/resp/wire"
)

// scripts has 40 connections pipeline the acquire, extend and release of their own Redis locks.
func scripts(r *traffic.Run) {
	const clients, locks = 40, 250
	right := []string{"OK", "1", "1", "0"} // the second release finds nothing
	r.Begin()
	r.Each(clients, func(client int) {
		for round := 0; r.Going(); round++ {
			c := r.Connect(client)
			sequence := newSteps(len(right))
			c.Pipeline(len(right)*locks, func(i int) []string {
				name := fmt.Sprintf("script:%d:%d:%d", client, round, i/len(right))
				switch i % len(right) {
				case 0:
					return []string{"SET", name, "me", "NX", "PX", "60000"}
				case 1:
					return []string{"EVAL", traffic.ExtendScript, "1", name, "me", "90000"}
				default:
					return []string{"EVAL", traffic.ReleaseScript, "1", name, "me"}
				}
			}, func(i int, reply wire.Value) {
				predictable := sequence.predictable(i)
				got := string(reply.Text)
				if reply.Type == wire.Integer {
					got = strconv.FormatInt(reply.Integer, 10)
				}
				if step := i % len(right); predictable && got != right[step] {
					r.Wrong("step %d of a lock returned %q, not %q", step, got, right[step])
				}
			})
			c.Close()
		}
	})
}

// mutex has 200 clients compete for one Redis lock. Like redsync, they run the release script even
// after a failed attempt. The lock must never have two holders.
func mutex(r *traffic.Run) {
	const clients, name = 200, "mutex"
	r.Begin()
	var inside atomic.Int32
	var held, had atomic.Int64
	r.Each(clients, func(client int) {
		c := r.Connect(client)
		defer func() { c.Close() }()
		random, first := r.Random(client), true
		for try := 0; r.Going(); try++ {
			if c.Failed() {
				c = r.Connect(client)
			}
			value := fmt.Sprintf("%d:%d", client, try)
			reply, ok := c.Do("SET", name, value, "NX", "PX", "60000")
			if ok && reply.Type != wire.Nil {
				if inside.Add(1) != 1 {
					r.Wrong("two clients hold the same lock")
				}
				held.Add(1)
				if first {
					first = false
					had.Add(1)
				}
				inside.Add(-1)
			}
			released, ok := c.Do("EVAL", traffic.ReleaseScript, "1", name, value)
			if taken := string(reply.Text) == "OK"; ok && taken && released.Integer != 1 {
				r.Wrong("the release of a lock returned %d, not 1", released.Integer)
			}
			r.Sleep(time.Duration(50+random.IntN(200)) * time.Millisecond)
		}
	})
	r.Fact("%d of %d clients had the lock, %d times in all", had.Load(), clients, held.Load())
}
