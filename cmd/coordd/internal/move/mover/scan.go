package mover

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/move"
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

// selection is the keys of a move that one side serves.
type selection struct {
	record move.Record
	side   move.Side
}

func (s selection) has(key string) bool { return s.record.ServedBy(s.side, key) }

// pattern returns a glob that matches all selected keys and few others, so that a scan does not
// transfer the names of a large cache.
func (s selection) pattern() string {
	prefixes := s.record.AllPrefixes()
	var pattern []byte
	for at := 0; !slices.ContainsFunc(prefixes, func(p string) bool { return len(p) == at }); at++ {
		var seen [256]bool
		pattern = append(pattern, '[')
		for _, prefix := range prefixes {
			if !seen[prefix[at]] {
				seen[prefix[at]], pattern = true, append(pattern, '\\', prefix[at])
			}
		}
		pattern = append(pattern, ']')
	}
	return string(pattern) + "*"
}

// scan calls each with the chosen keys of every page of a SCAN, which may be none. A key that
// exists throughout is among them.
func (m *Mover) scan(
	ctx context.Context, in store, chosen selection, doing string, each func([]string) error,
) error {
	size, err := in.connection().Do(ctx, "DBSIZE")
	if err != nil {
		return fmt.Errorf("scan %s: %w", in.side().Title(), err)
	}
	progress, seen, found := m.newProgress(), 0, 0
	request := []string{"SCAN", "0", "COUNT", strconv.Itoa(batchKeys)}
	if in.side() == move.Redis {
		request = append(request, "MATCH", chosen.pattern())
	}
	for {
		page, err := in.connection().Do(ctx, request...)
		if err != nil {
			return fmt.Errorf("scan %s: %w", in.side().Title(), err)
		}
		var keys []string
		for _, key := range page.Elements[1].Elements {
			if chosen.has(string(key.Text)) {
				keys = append(keys, string(key.Text))
			}
		}
		if err := each(keys); err != nil {
			return err
		}
		if request[1] = string(page.Elements[0].Text); request[1] == "0" {
			return nil
		}
		seen, found = seen+batchKeys, found+len(keys)
		progress.report("%s %s: scanned %d of about %d keys, %d with the move's prefixes",
			doing, in.side().Title(), seen, size.Integer, found)
	}
}

// clear deletes keys in the service that does not serve them. It calls step for each page.
func (m *Mover) clear(ctx context.Context, in store, chosen selection, step func() error) error {
	return m.scan(ctx, in, chosen, "clearing", func(keys []string) error {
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
