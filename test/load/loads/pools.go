package loads

import (
	"strconv"
	"sync/atomic"

	"github.com/coordd/coordd/test/load/traffic"
	"github.com/coordd/coordd/transport/resp/wire"
)

// pools has 100 workers join and leave a pool of 4,096 partitions while 50 routers read its table.
// Every owner in a table must be a worker, and tokens must never decrease.
func pools(r *traffic.Run) {
	const workers, routers, partitions = 100, 50, 4096
	c := r.Connect(r.Leader)
	c.Do("POOL.CREATE", "load", "PARTITIONS", strconv.Itoa(partitions), "DEBOUNCE", "100")
	c.Close()
	r.Begin()
	var joined, read atomic.Int64
	r.Each(workers+routers, func(client int) {
		c := r.Connect(client)
		defer func() { c.Close() }()
		tokens := make([]int64, partitions)
		for r.Going() {
			if c.Failed() {
				c = r.Connect(client)
			}
			if client >= workers {
				if table, ok := c.Do("POOL.TABLE", "load"); ok {
					checkTable(r, table, tokens)
					read.Add(1)
				}
				continue
			}
			s, ok := openSession(r, c)
			if !ok {
				continue
			}
			worker := "w" + strconv.Itoa(client)
			if _, ok := c.Do(s.with("POOL.JOIN", "load", worker)...); ok {
				joined.Add(1)
				c.Do(s.with("POOL.ASSIGNMENT", "load", worker)...)
			}
			c.Do("SESSION.CLOSE", s.id, s.secret)
			for c.Failed() && r.Going() { // a surviving session would keep the worker's ID
				c = r.Connect(client).Expect("NOSESSION")
				c.Do("SESSION.CLOSE", s.id, s.secret)
			}
		}
	})
	r.Fact("workers joined %d times, and the table was read %d times", joined.Load(), read.Load())
}

// checkTable checks a complete table. tokens holds the last token that this client saw for each
// partition.
func checkTable(r *traffic.Run, table wire.Value, tokens []int64) {
	workers, _ := table.Lookup("workers")
	members := map[string]bool{"": true}
	for i := 0; i+2 < len(workers.Elements); i += 3 {
		members[string(workers.Elements[i].Text)] = true
	}
	changes, _ := table.Lookup("changes")
	if len(changes.Elements)%4 != 0 {
		r.Wrong("a table has %d fields, which is not a multiple of 4", len(changes.Elements))
		return
	}
	for i := 0; i < len(changes.Elements); i += 4 {
		partition, owner, token := changes.Elements[i].Integer, string(
			changes.Elements[i+1].Text,
		), changes.Elements[i+2].Integer
		if partition < 0 || partition >= int64(len(tokens)) {
			r.Wrong("a table has partition %d", partition)
			return
		}
		if !members[owner] {
			r.Wrong("partition %d belongs to %q, which is not a worker", partition, owner)
		}
		if token < tokens[partition] {
			r.Wrong("the token of partition %d went from %d to %d", partition, tokens[partition], token)
		}
		tokens[partition] = token
	}
}

// poolTables has 100 routers fetch the table of a pool of 65,536 partitions at once.
func poolTables(r *traffic.Run) {
	const routers, partitions = 100, 65_536
	c := r.Connect(r.Leader)
	c.Do("POOL.CREATE", "large", "PARTITIONS", strconv.Itoa(partitions), "DEBOUNCE", "0")
	if s, ok := openSession(r, c); ok {
		c.Do(s.with("POOL.JOIN", "large", "only")...)
	}
	owned := r.Until(10*traffic.ReadTimeout, func() bool {
		reply, _ := c.Do("POOL.INFO", "large")
		return number(reply, "owned") == partitions
	})
	c.Close()
	r.Begin()
	if !owned {
		r.Unjudged("the only worker did not get all partitions")
		return
	}
	r.Each(routers, func(client int) {
		for r.Going() {
			c := r.Connect(client)
			if table, ok := c.Do("POOL.TABLE", "large"); ok {
				if changes, _ := table.Lookup("changes"); len(changes.Elements) != 4*partitions {
					r.Wrong("a table has %d fields, not %d", len(changes.Elements), 4*partitions)
				}
			}
			c.Close()
		}
	})
}
