package embedded_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/embedded"
	"github.com/coordd/coordd/raftnode"
)

// A program keeps running its jobs through its own node while it is being upgraded.
func TestJobsThroughTheClientOfANode(t *testing.T) {
	t.Parallel()
	for _, version := range []uint32{16, 0} {
		t.Run(fmt.Sprint("machine version ", version), func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			cluster, err := embedded.Start(ctx, embedded.Options{
				Nodes:     1,
				Configure: func(_ int, config *raftnode.Config) { config.MachineVersion = version },
			})
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = cluster.Stop(ctx) }()
			own, err := cluster.Nodes()[0].Client(ctx, client.Options{})
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = own.Close() }()
			locker, err := own.NewLocker(client.SessionOptions{})
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = locker.Close(ctx) }()
			work := func(context.Context, uint64) error { return nil }
			for _, want := range []client.Outcome{client.Ran, client.AlreadyDone} {
				if got, err := locker.Once(ctx, "ticks", "1", work); got != want || err != nil {
					t.Errorf("Once returned %q, %v; want %q", got, err, want)
				}
				got, err := locker.OncePer(ctx, "hourly", time.Hour, work)
				if got != want || err != nil {
					t.Errorf("OncePer returned %q, %v; want %q", got, err, want)
				}
			}
		})
	}
}
