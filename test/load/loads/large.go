package loads

import (
	"fmt"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/test/load/traffic"
	"github.com/coordd/coordd/transport/resp/wire"
)

// numbered returns a value of the maximum size that starts with i.
func numbered(i int) string {
	digits := strconv.Itoa(i) + ":"
	return digits + large[len(digits):]
}

// largeSets writes values of 64 KiB in pipelines, and reads the last ones back.
func largeSets(r *traffic.Run) {
	const clients, depth, names = 100, 100, 10
	r.Begin()
	for round := 0; round == 0 || r.Going(); round++ {
		r.Each(clients, func(client int) {
			c := r.Connect(client)
			defer c.Close()
			name := func(i int) string { return fmt.Sprintf("large:%d:%d", client, i%names) }
			answered := c.Pipeline(depth, func(i int) []string {
				return []string{"SET", name(i), numbered(i)}
			}, isOK(r))
			if answered < depth {
				return
			}
			for i := depth - names; i < depth; i++ {
				if reply, ok := c.Do("GET", name(i)); ok && string(reply.Text) != numbered(i) {
					r.Wrong("a value of 64 KiB was read back as %s", traffic.Show(reply))
				}
			}
		})
	}
}

// largeReplies reads 300 values of 60,000 bytes with a pipeline of GET, and with one MGET.
func largeReplies(r *traffic.Run) {
	const names, bytes = 300, 60_000
	name := func(i int) string { return "reply:" + strconv.Itoa(i) }
	value := func(i int) string { return numbered(i)[:bytes] }
	c := r.Connect(r.Leader)
	for begin := 0; begin < names; begin += 10 {
		c.Pipeline(
			10,
			func(i int) []string { return []string{"SET", name(begin + i), value(begin + i)} },
			isOK(r),
		)
	}
	c.Close()
	r.Begin()
	for round := 0; r.Going(); round++ {
		c := r.Connect(r.Leader + round%2)
		c.Pipeline(
			names,
			func(i int) []string { return []string{"GET", name(i)} },
			func(i int, reply wire.Value) {
				if string(reply.Text) != value(i) {
					r.Wrong("GET number %d returned %s", i, traffic.Show(reply))
				}
			},
		)
		c.Close()
		c = r.Connect(r.Leader + round%2)
		command := []string{"MGET"}
		for i := range names {
			command = append(command, name(i))
		}
		if reply, ok := c.Do(command...); ok {
			good := len(reply.Elements) == names
			for i := 0; good && i < names; i++ {
				good = string(reply.Elements[i].Text) == value(i)
			}
			if !good {
				r.Wrong("MGET of %d values returned %s", names, traffic.Show(reply))
			}
		}
		c.Close()
	}
}

// largeGetEx pipelines GETEX of a 64 KiB value, all on the leader.
func largeGetEx(r *traffic.Run) {
	const clients, depth = 10, 200
	c := r.Connect(r.Leader)
	c.Do("SET", "large", large)
	c.Close()
	r.Begin()
	r.Each(clients, func(int) {
		for r.Going() {
			c := r.Connect(r.Leader)
			c.Pipeline(depth, func(int) []string { return []string{"GETEX", "large", "PX", longTTL(r)} },
				func(_ int, reply wire.Value) {
					if string(reply.Text) != large {
						r.Wrong("GETEX returned %s", traffic.Show(reply))
					}
				})
			c.Close()
		}
	})
}

// slowReaders has 200 clients send requests without reading the replies, while one client reads
// normally.
func slowReaders(r *traffic.Run) {
	const clients, depth = 200, 1000
	c := r.Connect(r.Leader)
	defer c.Close()
	c.Do("SET", "large", large)
	var requests []byte
	for range depth {
		requests = wire.AppendRequest(requests, "GET", "large")
	}
	r.Begin()
	var sent atomic.Int64
	r.Each(clients+1, func(client int) {
		if client == clients {
			for r.Going() && !c.Failed() {
				if reply, ok := c.Do("GET", "large"); ok && string(reply.Text) != large {
					r.Wrong("GET returned %s", traffic.Show(reply))
				}
				r.Sleep(10 * time.Millisecond)
			}
			return
		}
		for r.Going() {
			slow := r.Connect(client)
			for r.Going() {
				taken := slow.WriteWithin(time.Second, requests)
				sent.Add(int64(taken))
				if taken < len(requests) {
					break
				}
			}
			r.Sleep(time.Second)
			slow.Close()
		}
	})
	r.Fact("clients that did not read had sent requests of %d KiB", sent.Load()>>10)
}
