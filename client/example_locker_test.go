package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"

	"github.com/coordd/coordd/client"
)

// Calls exclude each other even if they share a Locker.
func ExampleLocker() {
	endpoint, stop := startExampleNode()
	defer stop()
	ctx := context.Background()

	options, err := client.OptionsFromURL("redis://" + endpoint)
	if err != nil {
		log.Fatal(err)
	}
	locker, err := client.NewLocker(options, client.SessionOptions{})
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = locker.Close(ctx) }()
	err = locker.Do(ctx, "report", func(ctx context.Context, token uint64) error {
		second := locker.TryDo(ctx, "report", writeReport)
		fmt.Println("taken:", errors.As(second, new(*client.HeldError)))
		return writeReport(ctx, token)
	})
	fmt.Println("report:", err)
	// Output:
	// taken: true
	// report: <nil>
}

// Failed work runs again, and a late copy of finished work does not.
func ExampleLocker_Once() {
	endpoint, stop := startExampleNode()
	defer stop()
	ctx := context.Background()

	locker, err := client.NewLocker(client.Options{Endpoints: []string{endpoint}},
		client.SessionOptions{})
	if err != nil {
		log.Fatal(err)
	}
	defer func() { _ = locker.Close(ctx) }()
	fails := func(context.Context, uint64) error { return errors.New("the disk is full") }
	_, err = locker.Once(ctx, "report", "2027-01-05", fails)
	fmt.Println(err)
	fmt.Println(locker.Once(ctx, "report", "2027-01-05", writeReport))
	fmt.Println(locker.Once(ctx, "report", "2027-01-05", writeReport))
	// Output:
	// the disk is full
	// ran <nil>
	// already-done <nil>
}
