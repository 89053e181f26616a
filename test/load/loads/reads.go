package loads

import (
	"fmt"
	"strconv"
	"time"

	"github.com/coordd/coordd/test/load/traffic"
	"github.com/coordd/coordd/transport/resp/wire"
)

// writeRead has 40 connections write a key and read it back, in pipelines: each read must see the
// write before it.
func writeRead(r *traffic.Run) {
	const clients, depth = 40, 400
	r.Begin()
	r.Each(clients, func(client int) {
		for round := 0; r.Going(); round++ {
			c := r.Connect(client)
			name := "read:" + strconv.Itoa(client)
			value := func(i int) string { return fmt.Sprintf("%d:%d", round, i/2) }
			sequence := newSteps(2)
			c.Pipeline(depth, func(i int) []string {
				if i%2 == 0 {
					return []string{"SET", name, value(i)}
				}
				return []string{"GET", name}
			}, func(i int, reply wire.Value) {
				predictable := sequence.predictable(i)
				if got := string(reply.Text); predictable && i%2 == 1 && got != value(i) {
					r.Wrong("GET returned %q after SET to %q", got, value(i))
				}
			})
			c.Close()
		}
	})
}

// flow has 10 clients send long pipelines in which each read depends on the preceding write.
// Replies must be streamed, not held back until the pipeline ends.
func flow(r *traffic.Run) {
	const clients, depth, pause = 10, 4000, 2 * time.Second
	r.Begin()
	r.Each(clients, func(client int) {
		name := "flow:" + strconv.Itoa(client)
		var requests []byte
		for i := range depth {
			if i%2 == 0 {
				requests = wire.AppendRequest(requests, "SET", name, strconv.Itoa(i))
			} else {
				requests = wire.AppendRequest(requests, "GET", name)
			}
		}
		for r.Going() {
			c, sequence := r.Connect(client).Wait(pause), newSteps(2)
			c.Write(requests)
			for i := 0; i < depth && r.Going() && !c.Failed(); i++ {
				reply, ok := c.Read()
				if ok && sequence.predictable(i) && i%2 == 1 && string(reply.Text) != strconv.Itoa(i-1) {
					r.Wrong("GET returned %s after SET to %d", traffic.Show(reply), i-1)
				}
			}
			c.Close()
		}
	})
}

// expiries pipelines commands that change and read TTLs.
func expiries(r *traffic.Run) {
	const clients, names = 40, 250
	r.Begin()
	r.Each(clients, func(client int) {
		for r.Going() {
			c := r.Connect(client)
			name := func(i int) string { return fmt.Sprintf("expiry:%d:%d", client, i/8) }
			commands := [][]string{
				{"SET", "", "v", "PX", "100000"},
				{"PTTL"},
				{"PEXPIRE", "", "200000"},
				{"PTTL"},
				{"PERSIST"},
				{"PTTL"},
				{"DEL"},
				{"EXISTS"},
			}
			// The valid range of each command's integer reply.
			bounds := [][2]int64{
				{},
				{1, 100_000},
				{1, 1},
				{100_001, 200_000},
				{1, 1},
				{-1, -1},
				{1, 1},
				{0, 0},
			}
			sequence := newSteps(len(commands))
			c.Pipeline(names*len(commands), func(i int) []string {
				kind := commands[i%len(commands)]
				command := append([]string{kind[0], name(i)}, kind[min(2, len(kind)):]...)
				return command
			}, func(i int, reply wire.Value) {
				kind, predictable := i%len(commands), sequence.predictable(i)
				b := bounds[kind]
				if predictable && kind > 0 && (reply.Integer < b[0] || reply.Integer > b[1]) {
					r.Wrong("%s returned %d, not %d to %d", commands[kind][0], reply.Integer, b[0], b[1])
				}
			})
			c.Close()
		}
	})
}

// scan has 10 clients iterate over all keys with SCAN. Each must see every key that matches its
// pattern.
func scan(r *traffic.Run) {
	const clients = 10
	fill(r)
	r.Begin()
	r.Each(clients, func(client int) {
		for r.Going() {
			c := r.Connect(client)
			seen, whole := map[string]bool{}, false
			for cursor := "0"; r.Going() && !c.Failed(); {
				reply, ok := c.Do("SCAN", cursor, "COUNT", "10000", "MATCH", fmt.Sprintf("k:%d:*", client))
				if !ok || len(reply.Elements) != 2 {
					break
				}
				for _, name := range reply.Elements[1].Elements {
					seen[string(name.Text)] = true
				}
				if cursor = string(reply.Elements[0].Text); cursor == "0" {
					whole = true
					break
				}
			}
			if whole && len(seen) != 1000 {
				r.Wrong("SCAN found %d of 1000 names", len(seen))
			}
			c.Close()
		}
	})
}

// dashboards has 30 clients poll INFO, status, size and lists while keys are written and expire.
func dashboards(r *traffic.Run) {
	const clients, depth = 30, 100
	r.Begin()
	r.Each(clients, func(client int) {
		for r.Going() {
			c := r.Connect(client)
			commands := [][]string{
				{"SET", "board:" + strconv.Itoa(client), "v", "PX", "1"},
				{"INFO"},
				{"COORDD.STATUS"},
				{"DBSIZE"},
				{"SESSION.LIST"},
				{"LOCK.LIST", "ALL"},
				{"ROLE"},
				{"PING"},
			}
			c.Pipeline(depth, each(commands), func(i int, reply wire.Value) {
				if i%len(commands) == len(commands)-1 && string(reply.Text) != "PONG" {
					r.Wrong("PING returned %s", traffic.Show(reply))
				}
			})
			c.Close()
			r.Sleep(10 * time.Millisecond)
		}
	})
}
