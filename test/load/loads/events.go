package loads

import (
	"bytes"
	"cmp"
	"fmt"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/test/load/traffic"
	"github.com/coordd/coordd/transport/resp/wire"
)

// subscribers has 1,000 clients subscribe to all events while 10 others acquire locks. Half of the
// subscribers never read. Ten check that events arrive in order.
func subscribers(r *traffic.Run) {
	const clients, checkers = 1000, 10
	conns := make([]*traffic.Conn, clients)
	r.Each(clients, func(i int) {
		conns[i] = r.Connect(i)
		conns[i].Do("HELLO", "3")
	})
	r.Begin()
	r.Each(clients, func(i int) { conns[i].Do("EVENTS.SUBSCRIBE", "$") })
	var seen, lost atomic.Int64
	for i, c := range conns {
		switch {
		case i < checkers:
			go follow(r, c, &seen, &lost)
		case i%2 == 0:
			go c.Drain()
		}
	}
	var took atomic.Int64
	r.Each(10, func(client int) {
		c := r.Connect(client)
		defer func() { c.Close() }()
		for round := 0; r.Going(); round++ {
			if c.Failed() {
				c = r.Connect(client)
			}
			took.Add(int64(c.Pipeline(20, func(i int) []string {
				return []string{"LOCK.ACQUIRE", fmt.Sprintf("event:%d:%d:%d", client, round, i), "PX", "100"}
			}, nil)))
			r.Sleep(100 * time.Millisecond)
		}
	})
	r.Sleep(500 * time.Millisecond)
	if seen.Load() == 0 {
		r.Wrong("%d locks were taken, and subscribers got no events", took.Load())
	}
	r.Fact("%d locks were taken; %d subscribers read %d events, %d fell behind",
		took.Load(), checkers, seen.Load(), lost.Load())
	for _, c := range conns {
		c.Close()
	}
}

// follow reads pushed events and checks that their positions increase.
func follow(r *traffic.Run, c *traffic.Conn, seen, lost *atomic.Int64) {
	var last []byte
	for {
		push, ok := c.Push()
		if !ok {
			return
		}
		if push.Type != wire.Push || len(push.Elements) < 2 {
			r.Wrong("a subscriber got %s", traffic.Show(push))
			return
		}
		if string(push.Elements[0].Text) == "events-lost" {
			lost.Add(1)
			return
		}
		position, _ := push.Elements[1].Lookup("position")
		if last != nil && comparePositions(last, position.Text) >= 0 {
			r.Wrong("an event at %s came after one at %s", position.Text, last)
		}
		last = position.Text
		seen.Add(1)
	}
}

// comparePositions compares event positions of the form "index-n".
func comparePositions(a, b []byte) int {
	index := func(p []byte) (uint64, uint64) {
		first, second, _ := bytes.Cut(p, []byte("-"))
		x, _ := strconv.ParseUint(string(first), 10, 64)
		y, _ := strconv.ParseUint(string(second), 10, 64)
		return x, y
	}
	ax, ay := index(a)
	bx, by := index(b)
	return cmp.Or(cmp.Compare(ax, bx), cmp.Compare(ay, by))
}
