package fsm

import (
	"slices"
	"sync"

	"github.com/coordd/coordd/fsm/command"
)

// tableCache caches the replies for the full partition tables of pools. After a change, all routers
// request the same table, which takes megabytes for the largest pool, so it is built once per
// version and shared. Apply does not depend on the cache.
type tableCache struct {
	mu      sync.Mutex
	entries []*poolChanges // newest last

	building sync.Mutex // held while building a table, only by readers that do not block Apply
}

// maxCachedTables is the number of cached pools. Each takes up to 17 MiB.
const maxCachedTables = 4

// poolChanges holds the changes of a pool since a version, or its full table. The replies are
// read-only.
type poolChanges struct {
	pool             string
	incarnation      command.Position
	version          uint64
	workers, changes command.Reply
}

// find returns the cached table for the record's version, or nil.
func (t *tableCache) find(pool string, record poolRecord) *poolChanges {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, c := range t.entries {
		if c.pool == pool && c.incarnation == record.incarnation && c.version == record.version {
			return c
		}
	}
	return nil
}

// add caches a table. It evicts the pool's previous table, or the oldest one if the cache is full.
func (t *tableCache) add(table *poolChanges) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.entries = slices.DeleteFunc(t.entries, func(c *poolChanges) bool { return c.pool == table.pool })
	if len(t.entries) == maxCachedTables {
		t.entries = slices.Delete(t.entries, 0, 1)
	}
	t.entries = append(t.entries, table)
}

// fullTable returns the table of a pool, and builds it if this version is not cached.
func (v *view) fullTable(pool string, record poolRecord) *poolChanges {
	tables := &v.outside.tables
	if v.s.frozen {
		tables.building.Lock()
		defer tables.building.Unlock()
	}
	if known := tables.find(pool, record); known != nil {
		return known
	}
	table := v.changesOf(pool, record, 0)
	tables.add(table)
	return table
}

// changesOf returns the changes of a pool after a version. Every partition records the version of
// its last change, so this needs no change log, however old the version is.
func (v *view) changesOf(pool string, record poolRecord, since uint64) *poolChanges {
	table := &poolChanges{pool: pool, incarnation: record.incarnation, version: record.version}
	var changes []command.Reply
	if since == 0 {
		changes = make([]command.Reply, 0, 4*int(record.partitions))
	}
	owners := map[string]command.Reply{"": text("")}
	partitions := v.partitionsOf(pool, record)
	if since == 0 && !v.s.frozen {
		partitions = v.s.partitionsOf(pool, record) // tableRows has already counted them
	}
	for partition, part := range partitions {
		if part.changed <= since {
			continue
		}
		owner, known := owners[part.owner]
		if !known {
			owner = text(part.owner)
			owners[part.owner] = owner
		}
		changes = append(changes,
			command.Integer(int64(partition)), owner,
			command.Integer(int64(part.token)), command.Integer(part.state()))
	}
	table.changes = command.Array(changes...)
	if record.staffed > since {
		table.workers = command.Array(v.s.roster(pool)...)
	}
	return table
}

// tableRows returns the number of rows that answering op visits.
func (v *view) tableRows(op command.PoolTable) int {
	record, ok := v.s.pools.Get(op.Pool)
	switch {
	case !ok, v.outside == nil:
		return 1
	case sinceOf(op, record) > 0:
		return briefRows/2 + 1
	case v.outside.tables.find(op.Pool, record) != nil:
		return 1
	}
	return max(briefRows/2+1, int(record.partitions))
}

// sinceOf returns the version after which op wants changes, or 0 if it needs the full table.
func sinceOf(op command.PoolTable, record poolRecord) uint64 {
	if op.Incarnation != record.incarnation || op.Since > record.version {
		return 0
	}
	return op.Since
}
