package proxy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/move"
	"github.com/coordd/coordd/cmd/coordd/internal/move/routing"
	"github.com/coordd/coordd/internal/syncutil"
	"github.com/coordd/coordd/transport/resp/wire"
)

// setRecord makes a record the one by which new requests are classified.
func (p *Proxy) setRecord(record move.Record) {
	p.recordMu.Lock()
	defer p.recordMu.Unlock()
	p.storeRecord(record)
}

func (p *Proxy) storeRecord(record move.Record) {
	old := p.table.Load().Record
	if old.Revision == record.Revision && old.Since == record.Since {
		return
	}
	p.table.Store(routing.NewTable(record))
	if old.Revision != record.Revision {
		p.Logger.Info("the prefixes have changed", "prefixes", len(record.AllPrefixes()))
	}
}

// syncRecord keeps a copy of the record in Redis. A proxy that cannot reach coordd learns added
// prefixes from it; otherwise it would pass names that coordd serves to Redis.
func (p *Proxy) syncRecord(ctx context.Context, conn *move.Conn) error {
	if p.RedisOnly {
		return nil
	}
	own := p.table.Load().Record
	err := p.exchangeRecord(ctx, conn, own)
	refusal, refused := errors.AsType[wire.ReplyError](err)
	switch {
	case err == nil:
		p.observed.resolved(move.Unsupported, "record")
		p.observed.resolved(move.Warning, "record")
	case !refused || busy(err):
	case p.RecordFromFile:
		return fmt.Errorf("%w: GET %s: %w", ErrNoCopy, own.CopyKey(), err)
	default:
		kind := move.Unsupported
		if own.Revision == 0 { // no proxy has an outdated record, so a switch is safe
			kind = move.Warning
		}
		p.found(kind, "record", fmt.Sprintf(
			"the proxy needs GET and SET on %s in Redis: %s", own.CopyKey(), refusal.Code()))
		return nil
	}
	return err
}

// exchangeRecord replaces the older of the proxy's record and the copy in Redis with the newer.
func (p *Proxy) exchangeRecord(ctx context.Context, conn *move.Conn, own move.Record) error {
	reply, err := conn.Do(ctx, "GET", own.CopyKey())
	if err != nil {
		return err
	}
	stored, invalid := move.DecodeRecord(reply.Text, own.Name)
	sameMove := invalid == nil && stored.Created == own.Created
	_, waiting := p.gate.state()
	switch {
	case sameMove && stored.Revision > own.Revision:
		p.recordMu.Lock()
		defer p.recordMu.Unlock()
		if _, waiting := p.gate.state(); waiting != "" &&
			stored.Revision > p.table.Load().Record.Revision {
			p.storeRecord(stored)
		}
	case sameMove && stored.Revision == own.Revision:
	case p.RecordFromFile:
		return ErrNoCopy
	case invalid == nil && !sameMove && waiting != "":
		return nil // only a permit shows that this proxy's move is the current one of that name
	default:
		var encoded []byte
		if encoded, err = json.Marshal(own); err == nil {
			_, err = conn.Do(ctx, "SET", own.CopyKey(), string(encoded))
		}
	}
	if err == nil {
		p.copied.Store(own.Revision)
	}
	return err
}

// confirmRevisions reports a revision of the prefixes once no request on them can be answered
// without a permit. A switch waits for that report.
func (p *Proxy) confirmRevisions(ctx context.Context) {
	var confirmed int64
	for saved := p.Record; ctx.Err() == nil; syncutil.Sleep(ctx, retryInterval) {
		record := p.table.Load().Record
		if p.SaveRecord != nil && saved.Revision != record.Revision {
			saved = record
			p.SaveRecord(record)
		}
		if record.Revision == confirmed {
			continue
		}
		done := record.Revision == 0 || p.copied.Load() == record.Revision
		p.eachConnection(func(c *connection) {
			// A connection reads the prefixes anew after it has connected to Redis.
			if c.sharedRedis.Load() != nil && c.adopted.Load() != record.Revision {
				done = false
				c.wake()
			}
		})
		if done {
			confirmed = record.Revision
			p.observed.update(func(r *move.Report) { r.Revision, r.Revised = confirmed, time.Now() })
		}
	}
}

// refreshTable keeps the prefixes unchanged within a transaction.
func (c *connection) refreshTable() {
	if c.tx == nil && !c.watch.others.used() {
		c.table = c.proxy.table.Load()
	}
}

// adoptRevision notes when nothing is left that the connection began under other prefixes.
func (c *connection) adoptRevision() {
	c.refreshTable()
	revision := c.table.Record.Revision
	if c.adopted.Load() == revision || c.redis.predates(c.table) {
		return
	}
	mirrored := true
	for family, names := range c.subscriptions.list() {
		c.checkEvents(names)
		if wanted, required := c.movedSubscriptions(family, names); len(wanted) > 0 {
			c.mirror().add(wanted, required)
			_, answered, _ := c.mirror().progress(wanted)
			mirrored = mirrored && answered
		}
	}
	if mirrored {
		c.adopted.Store(revision)
	}
}

// predates reports whether a request that was classified by other prefixes may still use a moved
// name. u may be nil.
func (u *upstream) predates(table *routing.Table) bool {
	if u == nil {
		return false
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	return slices.ContainsFunc(u.pending[u.head:], func(e expectation) bool {
		return e.revision != table.Record.Revision &&
			(e.blocking == nil || slices.ContainsFunc(e.blocking[1:], table.Covers))
	})
}
