package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/embedded"
)

// Do waits for the lock, runs the function, and releases the lock.
func ExampleLocker_Do() {
	// A one-node cluster in this process stands for your cluster.
	ctx := context.Background()
	cluster, err := embedded.Start(ctx, embedded.Options{Nodes: 1})
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = cluster.Stop(ctx) }()
	options := client.Options{Endpoints: cluster.Endpoints()} // or client.OptionsFromEnv()
	locker, err := client.NewLocker(options, client.SessionOptions{})
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = locker.Close(ctx) }()

	err = locker.Do(ctx, "nightly-report", func(ctx context.Context, token uint64) error {
		// Stop the work when ctx ends, and send the token with every write.
		fmt.Println("writing the report; has a token:", token > 0)
		return context.Cause(ctx)
	})
	if err != nil {
		log.Fatal(err)
	}
	// Output: writing the report; has a token: true
}

// TryDo does not wait for a lock that is taken. Its error describes the holder.
func ExampleLocker_TryDo_taken() {
	// A one-node cluster in this process stands for your cluster.
	ctx := context.Background()
	cluster, err := embedded.Start(ctx, embedded.Options{Nodes: 1})
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = cluster.Stop(ctx) }()
	options := client.Options{Endpoints: cluster.Endpoints()} // or client.OptionsFromEnv()
	locker, err := client.NewLocker(options, client.SessionOptions{})
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = locker.Close(ctx) }()

	// This hold stands for another process.
	other, err := locker.Mutex("migration", client.Metadata("adding an index")).Lock(ctx)
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = other.Release(ctx) }()

	err = locker.TryDo(ctx, "migration", func(context.Context, uint64) error {
		fmt.Println("migrating")
		return nil
	})
	if taken, ok := errors.AsType[*client.HeldError](err); ok {
		fmt.Println("skipped, because the holder is", taken.Metadata)
	} else if err != nil {
		log.Fatal(err)
	}
	// Output: skipped, because the holder is adding an index
}

// When the lock is lost, the function's context ends, and Do returns an error that matches ErrLost.
func ExampleLocker_Do_lost() {
	// A one-node cluster in this process stands for your cluster.
	ctx := context.Background()
	cluster, err := embedded.Start(ctx, embedded.Options{Nodes: 1})
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = cluster.Stop(ctx) }()
	options := client.Options{Endpoints: cluster.Endpoints()} // or client.OptionsFromEnv()
	// Frequent keepalives only make this example end sooner.
	session := client.SessionOptions{RenewInterval: 100 * time.Millisecond}
	locker, err := client.NewLocker(options, session)
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = locker.Close(ctx) }()

	err = locker.Do(ctx, "import", func(working context.Context, _ uint64) error {
		// An operator takes the lock away. A long outage or pause also ends the context.
		force := client.Force{Reason: "the import is stuck"}
		if _, err := locker.Client().ForceUnlock(ctx, "import", force); err != nil {
			return err
		}
		<-working.Done()
		return context.Cause(working)
	})
	if errors.Is(err, client.ErrLost) {
		fmt.Println("the lock was lost, so the import may be incomplete")
	} else if err != nil {
		log.Fatal(err)
	}
	// Output: the lock was lost, so the import may be incomplete
}

// Every copy of a service calls Run, and one copy leads at a time.
func ExampleElection_Run() {
	// A one-node cluster in this process stands for your cluster.
	ctx := context.Background()
	cluster, err := embedded.Start(ctx, embedded.Options{Nodes: 1})
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = cluster.Stop(ctx) }()
	options := client.Options{Endpoints: cluster.Endpoints()} // or client.OptionsFromEnv()
	locker, err := client.NewLocker(options, client.SessionOptions{})
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = locker.Close(ctx) }()

	running, shutDown := context.WithCancel(ctx) // a service uses signal.NotifyContext
	defer shutDown()
	lead := func(ctx context.Context, leadership *client.Leadership) error {
		// Work until ctx ends, and send the token with every write.
		fmt.Println("leading; has a token:", leadership.Token() > 0)
		shutDown() // ends this example
		<-ctx.Done()
		return nil
	}
	election := locker.Client().Election("scheduler")
	if err := election.Run(running, client.SessionOptions{}, "10.0.0.1:8080", lead); err != nil {
		log.Fatal(err)
	}
	fmt.Println("resigned")
	// Output:
	// leading; has a token: true
	// resigned
}

// Every worker calls Run with an ID of its own, and gets a share of the partitions. This worker is
// alone, so it gets them all.
func ExamplePool_Run() {
	// A one-node cluster in this process stands for your cluster.
	ctx := context.Background()
	cluster, err := embedded.Start(ctx, embedded.Options{Nodes: 1})
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = cluster.Stop(ctx) }()
	options := client.Options{Endpoints: cluster.Endpoints()} // or client.OptionsFromEnv()
	locker, err := client.NewLocker(options, client.SessionOptions{})
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = locker.Close(ctx) }()

	const partitions = 3
	pool := locker.Client().Pool("orders")
	if _, err := pool.Create(ctx, client.PoolSettings{Partitions: partitions}); err != nil {
		log.Fatal(err)
	}

	running, shutDown := context.WithCancel(ctx) // a service uses signal.NotifyContext
	defer shutDown()
	var started atomic.Int32
	work := func(ctx context.Context, partition int, _ uint64) error {
		// Work until ctx ends, and send the token, the last argument, with every write.
		fmt.Println("working on partition", partition)
		if started.Add(1) == partitions {
			shutDown() // ends this example
		}
		<-ctx.Done()
		return nil
	}
	if err := pool.Run(running, client.WorkerConfig{ID: "worker-1"}, work); err != nil {
		log.Fatal(err)
	}
	// Unordered output:
	// working on partition 0
	// working on partition 1
	// working on partition 2
}
