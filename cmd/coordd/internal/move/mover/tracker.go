package mover

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/coordd/coordd/cmd/coordd/internal/move"
	"github.com/coordd/coordd/transport/resp/wire"
)

// tracker collects the keys that change at the source, including those that scripts compute.
type tracker struct {
	conn         *move.Conn
	markerPrefix string // of all attempts
	ownMarkers   string // the prefix of this attempt's markers
	markers      int
	chosen       selection

	mu       sync.Mutex
	changed  map[string]bool
	reported map[string]bool // this attempt's markers
	err      error
	news     chan struct{}
}

// startTracker takes over a connection to the source.
func startTracker(ctx context.Context, conn *move.Conn, chosen selection) (*tracker, error) {
	record := chosen.record
	t := &tracker{
		conn: conn, chosen: chosen, markerPrefix: record.MarkerPrefix(),
		ownMarkers: fmt.Sprintf("%s%d:", record.MarkerPrefix(), record.Attempt),
		changed:    map[string]bool{}, reported: map[string]bool{}, news: make(chan struct{}, 1),
	}
	conn.OnPush = t.receive
	err := conn.Track(ctx, append(record.AllPrefixes(), t.markerPrefix)...)
	if err == nil {
		// coordd reports a loss of changes only to a client that has read something.
		_, err = conn.Do(ctx, "EXISTS", t.ownMarkers)
	}
	if err != nil {
		conn.Close()
		return nil, fmt.Errorf("CLIENT TRACKING: %w", err)
	}
	go func() {
		for {
			push, err := conn.Replies.Read()
			if err != nil {
				t.note(nil, fmt.Errorf("the connection that tracks changes ended: %w", err))
				return
			}
			t.receive(push)
		}
	}()
	return t, nil
}

func (t *tracker) receive(push wire.Value) { t.note(move.Changed(push)) }

func (t *tracker) note(keys []string, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.err == nil {
		t.err = err
	}
	for _, key := range keys {
		switch {
		case strings.HasPrefix(key, t.ownMarkers):
			t.reported[key] = true
		case t.chosen.has(key):
			t.changed[key] = true
		}
	}
	select {
	case t.news <- struct{}{}:
	default:
	}
}

// take returns the keys that have been reported since the last call.
func (t *tracker) take() ([]string, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	keys := slices.Collect(maps.Keys(t.changed))
	t.changed = map[string]bool{}
	return keys, t.err
}

// sync returns when every change before the call has been reported. It needs two markers: both
// services report a group of changes prefix by prefix, so the first marker may precede the rest of
// its group. The second is written afterwards, and so belongs to a later group.
func (t *tracker) sync(ctx context.Context, source *move.Conn) error {
	for range 2 {
		t.markers++
		marker := t.ownMarkers + strconv.Itoa(t.markers)
		if _, err := source.Do(ctx, "SET", marker, "", "PX", "10000"); err != nil {
			return err
		}
		if err := t.await(ctx, marker); err != nil {
			return err
		}
	}
	return nil
}

func (t *tracker) await(ctx context.Context, marker string) error {
	for {
		t.mu.Lock()
		reported, err := t.reported[marker], t.err
		t.mu.Unlock()
		if reported || err != nil {
			return err
		}
		select {
		case <-t.news:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}
