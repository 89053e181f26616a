package monitoring

import (
	"context"
	"fmt"
	"strings"
	"time"

	coordd "github.com/coordd/coordd/client"
)

// usePool runs a healthy pool in which a second worker joins and leaves, until ctx ends.
func (w *world) usePool(ctx context.Context) {
	cluster, err := coordd.Dial(ctx, coordd.Options{Endpoints: []string{w.cluster.Nodes[0].RedisAddr}})
	if err != nil {
		w.t.Error(err)
		return
	}
	defer func() { _ = cluster.Close() }()
	pool := cluster.Pool("healthy")
	_, err = pool.Create(ctx, coordd.PoolSettings{
		Partitions: 8, Debounce: -1, Warmup: time.Minute, Report: 200 * time.Millisecond,
	})
	var first *coordd.Worker
	if err == nil {
		first, err = pool.Join(ctx, coordd.WorkerConfig{ID: "first"}, nil)
	}
	if err != nil {
		w.t.Error(err)
		return
	}
	for ctx.Err() == nil {
		second, err := pool.Join(ctx, coordd.WorkerConfig{ID: "second"}, nil)
		for partition := range 8 {
			first.AddLoad(partition, 0.1)
		}
		time.Sleep(300 * time.Millisecond)
		if err == nil {
			_ = second.Leave(ctx) // it fails while the test takes the cluster down
		}
	}
}

// breakPools leaves a pool whose only worker is absent, and one with an overloaded worker that does
// not hand over to a worker that does not prepare.
func (w *world) breakPools() {
	w.t.Helper()
	c, err := dial(w.cluster.Nodes[0].RedisAddr)
	if err != nil {
		w.t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	opened, _ := c.DoLines("SESSION.OPEN PX 600000")
	id, _ := opened.Lookup("session")
	secret, _ := opened.Lookup("secret")
	session := fmt.Sprintf("SESSION %s %s", id.Text, secret.Text)
	do := func(commands ...string) {
		w.t.Helper()
		for _, command := range commands {
			command = strings.Replace(command, "SESSION", session, 1)
			if reply, err := c.DoLines(command); err != nil || reply.Err() != nil {
				w.t.Fatalf("%s: %v, %v", command, err, reply.Err())
			}
		}
		time.Sleep(2 * time.Second) // for a scrape
	}
	do("POOL.CREATE absent PARTITIONS 4 DEBOUNCE 0", "POOL.JOIN absent a SESSION",
		"POOL.CREATE stuck PARTITIONS 4 DEBOUNCE 0 DRAIN 100 WARMUP 100 REPORT 1000",
		"POOL.JOIN stuck a SESSION")
	do("POOL.LEAVE absent a SESSION RESTART 600000",
		"POOL.REPORT stuck a SESSION 0 5000", "POOL.JOIN stuck b SESSION")
}

// failPools causes the alerts about bad workers and partitions, and waits for them.
func (w *world) failPools(p *prometheus) {
	w.t.Helper()
	c, err := dial(w.cluster.Nodes[0].RedisAddr)
	if err != nil {
		w.t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	do := func(command string) {
		w.t.Helper()
		if reply, err := c.DoLines(command); err != nil || reply.Err() != nil {
			w.t.Fatalf("%s: %v, %v", command, err, reply.Err())
		}
	}
	join := func(pool, report string) (session string) {
		w.t.Helper()
		opened, _ := c.DoLines("SESSION.OPEN PX 600000")
		id, _ := opened.Lookup("session")
		secret, _ := opened.Lookup("secret")
		session = fmt.Sprintf("%s %s", id.Text, secret.Text)
		do("POOL.JOIN " + pool + " a SESSION " + session)
		do("POOL.SYNC " + pool + " a SESSION " + session + " REPORT 1 STARTED " + report)
		return session
	}
	do("POOL.CREATE parked PARTITIONS 4")
	do("POOL.PARK parked 1 REASON test")
	do("POOL.CREATE unhealthy PARTITIONS 4 DEBOUNCE 0")
	join("unhealthy", "UNHEALTHY database FAILING 2")
	do("POOL.CREATE crashing PARTITIONS 1 DEBOUNCE 0")
	for range 5 {
		time.Sleep(2 * time.Second) // for a scrape
		do("SESSION.CLOSE " + join("crashing", "CRASHED"))
	}
	for _, name := range []string{
		"WorkersDying", "PartitionSuspect", "PartitionsUnserved", "FunctionsFailing",
		"WorkerUnhealthy", "PartitionsParked",
	} {
		p.awaitAlert("CoorddPool" + name)
	}
}
