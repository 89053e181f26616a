package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"time"

	"github.com/coordd/coordd/bench/internal/volume"
	"github.com/coordd/coordd/internal/testkit/relay"
	"github.com/coordd/coordd/internal/testkit/stats"
)

// delays describes an emulated deployment: two round trips and the time of a device write.
type delays struct{ client, peer, write time.Duration }

// The limits of a linearizable read and of a write at the leader, and of a write that a
// follower forwards.
func (d delays) read() time.Duration      { return d.client + d.peer }
func (d delays) commit() time.Duration    { return d.read() + d.write }
func (d delays) forwarded() time.Duration { return d.commit() + d.peer }

func (d delays) minus(o delays) delays {
	return delays{max(0, d.client-o.client), max(0, d.peer-o.peer), max(0, d.write-o.write)}
}

// near reports whether each delay is within 15 % of the intended one.
func (d delays) near(want delays) bool {
	within := func(got, want time.Duration) bool { return (got - want).Abs() <= want*15/100 }
	return within(d.client, want.client) && within(d.peer, want.peer) && within(d.write, want.write)
}

func (d delays) String() string {
	return fmt.Sprintf("client round trip %s, peer round trip %s, device write %s",
		short(d.client), short(d.peer), short(d.write))
}

// calibrate returns the time that the emulation adds to the delays it is given, and the median
// delays that result when that overhead is subtracted from want.
func calibrate(ctx context.Context, folder string, want delays) (overhead, got delays, err error) {
	disk, err := volume.Create(folder)
	if err != nil {
		return overhead, got, err
	}
	defer func() { err = errors.Join(err, disk.Close()) }()
	probe := func(set delays, percent int) (delays, error) {
		client, clientErr := probeLink(ctx, set.client)
		peer, peerErr := probeLink(ctx, set.peer)
		write, writeErr := probeVolume(ctx, disk, set.write)
		return delays{
			stats.Percentile(client, percent), stats.Percentile(peer, percent),
			stats.Percentile(write, percent),
		}, errors.Join(clientErr, peerErr, writeErr)
	}
	for attempt := 0; attempt < 3 && err == nil && !got.near(want); attempt++ {
		// A low percentile keeps a busy moment from making the delays too short for the whole run.
		if got, err = probe(want, 10); err == nil {
			overhead = got.minus(want)
			got, err = probe(want.minus(overhead), 50)
		}
	}
	return overhead, got, err
}

// probeLink times round trips to an echo server behind a relay.
func probeLink(ctx context.Context, roundTrip time.Duration) ([]time.Duration, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	defer func() { _ = listener.Close() }()
	go func() {
		if conn, err := listener.Accept(); err == nil {
			_, _ = io.Copy(conn, conn) // the client reports a failure
			_ = conn.Close()
		}
	}()
	link, err := relay.NewDelayed("127.0.0.1:0", listener.Addr().String(), roundTrip/2)
	if err != nil {
		return nil, err
	}
	defer link.Close()
	conn, err := net.Dial("tcp", link.Address)
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }()
	message := []byte{0}
	return timeRepeatedly(ctx, func() (err error) {
		if _, err = conn.Write(message); err == nil {
			_, err = conn.Read(message)
		}
		return err
	})
}

// probeVolume times synced overwrites of one block, each of which is one device write.
func probeVolume(
	ctx context.Context, disk *volume.Volume, delay time.Duration,
) ([]time.Duration, error) {
	if err := disk.SetDelay(delay); err != nil {
		return nil, err
	}
	file, err := os.Create(filepath.Join(disk.Dir, "probe"))
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	return timeRepeatedly(ctx, func() error {
		_, err := file.WriteAt([]byte{1}, 0)
		return errors.Join(err, syncData(file))
	})
}

func timeRepeatedly(ctx context.Context, step func() error) (times []time.Duration, err error) {
	for end := time.Now().Add(250 * time.Millisecond); len(times) < 10 || time.Now().Before(end); {
		began := time.Now()
		if err := errors.Join(step(), context.Cause(ctx)); err != nil {
			return nil, err
		}
		times = append(times, time.Since(began))
	}
	return times, nil
}
