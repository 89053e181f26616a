package loads

import (
	"fmt"
	"strconv"
	"sync/atomic"

	"github.com/coordd/coordd/test/load/traffic"
)

// semaphore has 300 clients compete for ten permits. At most ten may hold one.
func semaphore(r *traffic.Run) {
	const clients, permits = 300, 10
	share(r, clients, permits, func(int) []string {
		return []string{
			"SEMAPHORE.ACQUIRE",
			"permits",
			strconv.Itoa(permits),
			"PX",
			shortTTL,
			"WAIT",
			"60000",
		}
	})
}

// readers has 300 clients acquire a shared lock. Every tenth acquire is exclusive.
func readers(r *traffic.Run) {
	const clients, capacity = 300, 1 << 20
	share(r, clients, capacity, func(turn int) []string {
		command := []string{"LOCK.ACQUIRE", "catalogue", "PX", shortTTL, "WAIT", "60000"}
		if turn%10 != 0 {
			command = append(command, "SHARED")
		}
		return command
	})
}

// share has clients acquire and release a resource of the given capacity. An exclusive lock uses
// the whole capacity.
func share(r *traffic.Run, clients, capacity int, acquire func(turn int) []string) {
	r.Begin()
	var inside, grants atomic.Int64
	r.Each(clients, func(client int) {
		c := r.Connect(client).Wait(longWait)
		defer func() { c.Close() }()
		for turn := client; r.Going(); turn++ {
			if c.Failed() {
				c = r.Connect(client).Wait(longWait)
			}
			grant, ok := c.Do(acquire(turn)...)
			if !ok {
				continue
			}
			amount := int64(1)
			if text(grant, "mode") == "exclusive" {
				amount = int64(capacity)
			}
			if now := inside.Add(amount); now > int64(capacity) {
				r.Wrong("%d in use, but the capacity is %d", now, capacity)
			}
			grants.Add(1)
			inside.Add(-amount)
			c.Do("LOCK.RELEASE", text(grant, "name"), text(grant, "waiter"))
		}
	})
	r.Fact("%d grants", grants.Load())
}

// multilocks has 200 clients acquire three of 50 locks at once, in random order. Each lock must
// have one owner, and the clients must not deadlock.
func multilocks(r *traffic.Run) {
	const clients, names = 200, 50
	r.Begin()
	owners := make([]atomic.Int32, names)
	var grants atomic.Int64
	r.Each(clients, func(client int) {
		c := r.Connect(client).Wait(longWait)
		defer func() { c.Close() }()
		for random := r.Random(client); r.Going(); {
			if c.Failed() {
				c = r.Connect(client).Wait(longWait)
			}
			chosen := random.Perm(names)[:3]
			command := []string{"LOCK.MACQUIRE", "3"}
			for _, i := range chosen {
				command = append(command, fmt.Sprintf("multi-lock:%d", i))
			}
			grant, ok := c.Do(append(command, "PX", shortTTL, "WAIT", "60000")...)
			if !ok {
				continue
			}
			for _, i := range chosen {
				if owners[i].Add(1) != 1 {
					r.Wrong("two clients hold the same lock")
				}
			}
			for _, i := range chosen {
				owners[i].Add(-1)
			}
			grants.Add(1)
			c.Do("LOCK.RELEASE", text(grant, "name"), text(grant, "waiter"))
		}
	})
	r.Fact("%d grants of three locks", grants.Load())
}
