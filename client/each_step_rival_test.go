package client_test

import (
	"context"
	"time"

	"github.com/coordd/coordd/client"
)

const rivalMetadata = "rival"

// rivalHold is a lease or a lock of the rival.
type rivalHold interface {
	ID() string
	Release(context.Context) error
}

// contend lets the rival hold the trial's name whenever it can, alternately as a lease and as a
// lock, until stop is called. The rival must never lose it, whatever the subject cleans up.
func (k *trial) contend(leaseFirst bool) (stop func()) {
	ctx, cancel := context.WithCancel(k.t.Context())
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		for lease := leaseFirst; ctx.Err() == nil; lease = !lease {
			k.holdAsRival(ctx, lease)
		}
	}()
	time.Sleep(10 * time.Millisecond) // the rival comes first
	return func() {
		cancel()
		<-stopped
		time.Sleep(time.Second) // for the cancel of its wait
	}
}

func (k *trial) holdAsRival(ctx context.Context, lease bool) {
	var held rivalHold
	var err error
	span := 2 * time.Second
	if lease {
		span = 7 * time.Second // any client can end a lease, so it is the more exposed
		held, err = k.other.Lease(ctx, k.name, time.Hour, client.Metadata(rivalMetadata))
	} else {
		held, err = k.rival.Lock(ctx, k.name, client.Metadata(rivalMetadata))
	}
	if err != nil {
		if ctx.Err() == nil {
			k.failf("the rival's acquire: %v", err)
			time.Sleep(span)
		}
		return
	}
	select {
	case <-time.After(span):
	case <-ctx.Done():
	}
	checked := result(k.other.Check(k.t.Context(), client.Hold{Name: k.name, ID: held.ID()}))
	if !checked[0].Valid {
		k.failf("the rival has lost its hold (lease: %t)", lease)
	}
	must(held.Release(k.t.Context()))
}
