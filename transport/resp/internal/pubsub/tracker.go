package pubsub

import (
	"slices"
	"strings"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

// TrackingOptions are the options of CLIENT TRACKING ON.
type TrackingOptions struct {
	Redirect                         int64 // ID of the client that gets the invalidations, or 0
	Prefixes                         []string
	Broadcast, OptIn, OptOut, NoLoop bool
}

// Tracker is the state of one connection with CLIENT TRACKING ON. Only the goroutine that serves
// the connection may call its methods. trackingTable.mu guards the fields.
type Tracker struct {
	service *Service
	sub     Subscriber
	lane    uint64
	options TrackingOptions

	since          uint64                 // changes up to this sequence number precede tracking
	keys           map[string]*trackedKey // by the client's name for the key
	inFlight       []*trackedKey          // read by the current batch
	redirectBroken bool
	readByCommand  bool // since the last flush, a read-only command was tracked
	flushed        bool // the client has flushed its cache and read nothing since
	flushPending   bool // it must flush again after the replies of the current batch
}

// Track enables tracking for a connection, or changes its options and adds to its prefixes. The
// lane identifies the connection's own writes. It returns nil if the node does not report changes.
func (s *Service) Track(sub Subscriber, lane uint64, options TrackingOptions) *Tracker {
	if s.config.WatchChanges == nil {
		return nil
	}
	if _, _, tracked := s.TrackingOf(sub); !tracked {
		s.retainChanges()
	}
	table := &s.tracking
	table.mu.Lock()
	defer table.mu.Unlock()
	t := table.trackers[sub]
	if t == nil {
		t = &Tracker{
			service: s, sub: sub, lane: lane, since: s.changes.lastSeq.Load(),
			keys: map[string]*trackedKey{}, flushed: true,
		}
		table.trackers[sub] = t
	}
	added := options.Prefixes
	if options.Broadcast && len(added) == 0 {
		added = []string{""}
	}
	options.Prefixes = t.options.Prefixes
	for _, prefix := range added {
		if !slices.Contains(options.Prefixes, prefix) {
			options.Prefixes = append(options.Prefixes, prefix)
			setMember(table.prefixes, prefix, t, true)
		}
	}
	t.options, t.redirectBroken = options, false
	return t
}

// TrackingOf returns the tracking state of any connection. The prefixes must not be modified.
func (s *Service) TrackingOf(sub Subscriber) (options TrackingOptions, redirectBroken, on bool) {
	s.tracking.mu.Lock()
	defer s.tracking.mu.Unlock()
	if t := s.tracking.trackers[sub]; t != nil {
		return t.options, t.redirectBroken, true
	}
	return options, false, false
}

// TrackingCounts are the sizes of the tracking table. An item is one key of one client.
type TrackingCounts struct{ Clients, Keys, Items, Prefixes int }

// TrackingCounts returns the current sizes.
func (s *Service) TrackingCounts() TrackingCounts {
	table := &s.tracking
	table.mu.Lock()
	defer table.mu.Unlock()
	return TrackingCounts{len(table.trackers), len(table.readers), table.items, len(table.prefixes)}
}

// Options returns the current options. The prefixes must not be modified.
func (t *Tracker) Options() TrackingOptions { return t.options }

// Stop disables tracking. The Tracker must not be used afterwards.
func (t *Tracker) Stop() {
	defer t.service.releaseChanges()
	table := &t.service.tracking
	table.mu.Lock()
	defer table.mu.Unlock()
	for _, k := range t.keys {
		table.remove(k)
	}
	for _, prefix := range t.options.Prefixes {
		setMember(table.prefixes, prefix, t, false)
	}
	delete(table.trackers, t.sub)
}

// BeginRead must be called before a command reads a key, so that no change can fall between the
// read and the registration. byScript means a script that may also write.
func (t *Tracker) BeginRead(key string, byScript bool) {
	source := fsm.Underlying(key)
	key, _ = t.sub.ClientKey(key)
	table := &t.service.tracking
	table.mu.Lock()
	defer table.mu.Unlock()
	t.flushed, t.readByCommand = false, t.readByCommand || !byScript
	k := t.keys[key]
	if k == nil {
		k = &trackedKey{tracker: t, key: key, source: source, index: -1}
		k.since = t.service.changes.lastSeq.Load()
		t.keys[key] = k
		table.items++
		table.bytes += len(key) + trackedKeyOverhead
	}
	if k.index < 0 && !t.options.Broadcast {
		k.index = len(table.readers[k.source])
		table.readers[k.source] = append(table.readers[k.source], k)
	}
	if !k.inFlight {
		k.inFlight = true
		t.inFlight = append(t.inFlight, k)
	}
	k.byCommand, k.byScript = k.byCommand || !byScript, k.byScript || byScript
	if table.bytes > maxTrackedBytes {
		table.evict()
	}
}

// EndBatch must be called after the replies of a batch are queued. It sends the invalidations that
// were held back: had they preceded the replies, the client would cache stale values.
func (t *Tracker) EndBatch() {
	table := &t.service.tracking
	table.mu.Lock()
	defer table.mu.Unlock()
	for _, k := range t.inFlight {
		k.inFlight = false
		if k.stale {
			k.stale = false
			t.send(k.key)
		}
		if k.index < 0 {
			table.remove(k)
		}
	}
	clear(t.inFlight)
	t.inFlight = t.inFlight[:0]
	if t.flushPending {
		t.flushPending, t.flushed = false, true
		t.send()
	}
}

// cachesValues reports whether the client may have cached a value. In broadcast mode it may have
// read one on another connection.
func (t *Tracker) cachesValues() bool { return t.readByCommand || t.options.Broadcast }

// flush invalidates the client's whole cache, unless that is known to be empty.
func (t *Tracker) flush() {
	if t.flushed && !t.options.Broadcast {
		return
	}
	t.flushed, t.flushPending, t.readByCommand = true, len(t.inFlight) > 0, false
	for _, k := range t.keys {
		if !k.inFlight {
			t.service.tracking.remove(k)
		}
	}
	t.send()
}

// InvalidatedBy reports whether the client's own write to keys would invalidate a cached value.
// listed is false if the write may change any key.
func (t *Tracker) InvalidatedBy(keys []command.Name, listed bool) bool {
	table := &t.service.tracking
	table.mu.Lock()
	defer table.mu.Unlock()
	switch {
	case t.options.NoLoop || !t.cachesValues():
		return false
	case !listed:
		return t.options.Broadcast || len(t.keys) > 0
	}
	return slices.ContainsFunc(keys, func(name command.Name) bool {
		key, _ := t.sub.ClientKey(name.Key)
		covers := func(prefix string) bool { return strings.HasPrefix(key, prefix) }
		cached := func(k *trackedKey) bool { return k.tracker == t && k.byCommand }
		return slices.ContainsFunc(t.options.Prefixes, covers) ||
			slices.ContainsFunc(table.readers[name.Key], cached)
	})
}

// Sync sends the invalidations for all changes that the node has applied. If the node may not have
// applied the client's last write, upToDate is false, and the client flushes its cache.
func (t *Tracker) Sync(upToDate bool) {
	t.service.dispatchPending(t.service.config.Stopping)
	if !upToDate {
		t.service.tracking.mu.Lock()
		defer t.service.tracking.mu.Unlock()
		t.flush()
	}
}

// send invalidates keys, or the whole cache if there are none.
func (t *Tracker) send(keys ...string) {
	if !t.sub.Invalidate(t.options.Redirect, keys) {
		t.redirectBroken = true
	}
}

func (t *Tracker) caused(c *change) bool { return c.lane != 0 && c.lane == t.lane }
