package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	"github.com/coordd/coordd/client/internal/conn"
	"github.com/coordd/coordd/transport/resp/wire"
)

// run follows the table over one connection after another.
func (r *Router) run() {
	defer close(r.done)
	for attempt := 1; r.ctx.Err() == nil; attempt++ {
		before := r.table.Load()
		err := r.follow(r.ctx)
		switch {
		case r.ctx.Err() != nil:
		case r.isFinal(err):
			r.end(err)
		case r.table.Load() != before:
			attempt = 0
		default:
			_ = pause(r.ctx, attempt) // the loop sees that the context has ended
		}
	}
}

var errGap = errors.New("a change of the table does not continue it")

// isFinal reports whether no other connection would do better. A worker outlasts a missing
// permission, so its router must too.
func (r *Router) isFinal(err error) bool {
	if isDenied(err) && r.worker && r.table.Load() != nil {
		return false
	}
	var changed *PoolChangedError
	return errors.As(err, &changed) || isFinalRefusal(err)
}

// follow reads the table and its changes over one connection. Everything that comes goes through one channel in the order in which the node sent it.
func (r *Router) follow(ctx context.Context) error {
	c := r.pool.client
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	tables := make(chan wire.Value)
	hand := func(table wire.Value) {
		select {
		case tables <- table:
		case <-ctx.Done():
		}
	}
	established, err := c.conns.Open(ctx, func(_ *conn.Conn, push wire.Value) error {
		if len(push.Elements) == 3 && string(push.Elements[0].Text) == "pool" && string(push.Elements[1].Text) == r.pool.name {
			hand(push.Elements[2])
		}
		return context.Cause(ctx)
	})
	if err != nil {
		return err
	}
	defer func() {
		cancel()
		established.Close()
	}()
	failed := make(chan error, 2)
	established.Go(func() { failed <- r.subscribe(ctx, established, hand) })
	c.conns.Monitor(ctx, established, func() { _, _, _ = established.Do(ctx, pingRequest) })
	for {
		select {
		case table := <-tables:
			err = r.take(table)
		case err = <-failed:
		case <-established.Broken():
			err = established.Failure()
		case <-ctx.Done():
			err = context.Cause(ctx)
		}
		if err != nil {
			c.conns.Skip(established)
			return err
		}
	}
}

// subscribe checks whose node it is, asks for the table, and then again whenever somebody wants it at once.
func (r *Router) subscribe(ctx context.Context, to *conn.Conn, hand func(wire.Value)) error {
	if err := r.recognise(ctx, to); err != nil {
		return err
	}
	for command := "POOL.WATCH"; ; command = "POOL.TABLE" {
		words := []string{command, r.pool.name}
		if table := r.table.Load(); table != nil {
			words = append(words, "SINCE", strconv.FormatInt(table.version, 10), "INCARNATION", table.incarnation)
		}
		err := r.request(ctx, to, words, hand)
		switch {
		case hasCode(err, "NOPOOL") && r.table.Load() != nil:
			return r.gone("")
		case isTemporaryRefusal(err) && command == "POOL.TABLE":
			// The watch goes on; who wanted the table asks again.
		case err != nil:
			return err
		}
		select {
		case <-r.nudged:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// request asks for a table, which is handed on before anything that comes behind it.
func (r *Router) request(
	ctx context.Context, to *conn.Conn, words []string, hand func(wire.Value),
) error {
	limited, cancel := context.WithTimeout(ctx, r.pool.client.options.AttemptTimeout)
	defer cancel()
	table := &conn.Call{Request: wire.AppendRequest(nil, words...), Arrived: func(answer wire.Value) {
		if answer.Type != wire.Error {
			hand(answer)
		}
	}}
	if to.Carry(limited, table); table.Err != nil {
		return table.Err
	}
	return serverError(table.Answer)
}

// recognise refuses a node of another cluster: there a pool may have the same name and even the same incarnation.
func (r *Router) recognise(ctx context.Context, to *conn.Conn) error {
	limited, cancel := context.WithTimeout(ctx, r.pool.client.options.AttemptTimeout)
	defer cancel()
	answer, _, err := to.Do(limited, wire.AppendRequest(nil, "COORDD.STATUS"))
	if err == nil {
		err = serverError(answer)
	}
	if err != nil {
		return err
	}
	var status struct {
		ClusterID string `json:"cluster_id"`
	}
	if err := json.Unmarshal(answer.Text, &status); err != nil {
		return fmt.Errorf("%s answered COORDD.STATUS with something else than JSON: %w",
			to.Endpoint(), err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.table.Load() == nil || r.cluster == "" {
		r.cluster = status.ClusterID
	}
	if r.cluster != status.ClusterID {
		if status.ClusterID != "" && status.ClusterID == r.pool.client.conns.ClusterID() {
			return fmt.Errorf("cluster %s has replaced cluster %s: %w",
				status.ClusterID, r.cluster, r.gone(""))
		}
		return fmt.Errorf("%s: %w: its id is %s, the pool's is %s",
			to.Endpoint(), conn.ErrOtherCluster, status.ClusterID, r.cluster)
	}
	return nil
}

func (r *Router) gone(found string) error {
	return &PoolChangedError{Pool: r.pool.name, Incarnation: r.table.Load().incarnation, Found: found}
}

// take applies a table map. Each tells its rows as they are at its version, so one that begins earlier than the present table continues it as well.
func (r *Router) take(told wire.Value) error {
	old := r.table.Load()
	if told.Type == wire.Nil {
		if old == nil {
			return &PoolChangedError{Pool: r.pool.name}
		}
		return r.gone("")
	}
	update, err := tableUpdateOf(told)
	switch {
	case err != nil:
		return err
	case old == nil && !update.whole:
		return errGap
	case old == nil:
		old = &routes{}
	case update.incarnation != old.incarnation || update.partitions != len(old.owners):
		return r.gone(update.incarnation)
	case update.whole && update.version < old.version:
		return r.gone(update.incarnation) // the cluster does not remember what it told before
	case update.version <= old.version:
		return nil // known already
	case !update.whole && update.from > old.version:
		return errGap
	}
	next, err := old.next(update)
	if err != nil {
		return err
	}
	r.table.Store(next)
	r.mu.Lock()
	close(r.changed)
	r.changed = make(chan struct{})
	r.mu.Unlock()
	return nil
}

var pingRequest = wire.AppendRequest(nil, "PING")
