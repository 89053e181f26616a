package main

import (
	"context"
	"os"
	"path/filepath"
	"time"
)

// disk is a baseline that performs only the two synced writes of a lock cycle.
type disk struct{ file *os.File }

func startDisk(_ context.Context, _ *plan, place *workplace) (system, error) {
	file, err := os.Create(filepath.Join(place.folder, "disk"))
	return disk{file}, err
}

func (disk) PIDs() []int { return nil }

func (d disk) Measure(
	ctx context.Context, clients crowd, warmUp, duration time.Duration,
) (*sample, error) {
	if clients.Clients != 1 {
		return nil, errNothing
	}
	entry := make([]byte, entrySize)
	return load(ctx, clients, warmUp, duration, func(context.Context, int, string) error {
		for range 2 {
			if _, err := d.file.Write(entry); err != nil {
				return err
			}
			if err := syncData(d.file); err != nil {
				return err
			}
		}
		return nil
	})
}
