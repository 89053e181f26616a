package mover

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"
)

// batchKeys is the number of keys in one round trip.
const batchKeys = 1000

// progress prints a line per second while a step lasts.
type progress struct {
	mover   *Mover
	printed time.Time
}

func (m *Mover) newProgress() *progress { return &progress{m, time.Now()} }

func (p *progress) report(format string, arguments ...any) {
	if time.Since(p.printed) >= time.Second {
		p.printed = time.Now()
		fmt.Fprintf(p.mover.Progress, format+"\n", arguments...)
	}
}

// scan calls each with the moved keys of every page of a SCAN, which may be none. A key that exists
// throughout is among them.
func (m *Mover) scan(ctx context.Context, in store, doing string, each func([]string) error) error {
	size, err := in.connection().Do(ctx, "DBSIZE")
	if err != nil {
		return fmt.Errorf("scan %s: %w", in.side().Title(), err)
	}
	progress, seen, found := m.newProgress(), 0, 0
	for cursor := "0"; ; {
		page, err := in.connection().Do(ctx, "SCAN", cursor, "COUNT", strconv.Itoa(batchKeys))
		if err != nil {
			return fmt.Errorf("scan %s: %w", in.side().Title(), err)
		}
		var keys []string
		for _, key := range page.Elements[1].Elements {
			if m.Record.Covers(string(key.Text)) {
				keys = append(keys, string(key.Text))
			}
		}
		if err := each(keys); err != nil {
			return err
		}
		if cursor = string(page.Elements[0].Text); cursor == "0" {
			return nil
		}
		seen, found = seen+len(page.Elements[1].Elements), found+len(keys)
		progress.report("%s %s: scanned %d of about %d keys, %d with the move's prefixes",
			doing, in.side().Title(), seen, size.Integer, found)
	}
}

// clear deletes all moved keys of a service that does not serve them. It calls step for each page.
func (m *Mover) clear(ctx context.Context, in store, step func() error) error {
	return m.scan(ctx, in, "clearing", func(keys []string) error {
		if err := step(); err != nil {
			return err
		}
		return m.remove(ctx, in, keys)
	})
}

func (m *Mover) remove(ctx context.Context, in store, keys []string) error {
	progress, done := m.newProgress(), 0
	for some := range slices.Chunk(keys, batchKeys) {
		absent := make([]entry, len(some))
		for i, key := range some {
			absent[i].key = key
		}
		if err := in.replace(ctx, absent); err != nil {
			return err
		}
		done += len(some)
		progress.report("deleting from %s: %d of %d keys", in.side().Title(), done, len(keys))
	}
	return nil
}
