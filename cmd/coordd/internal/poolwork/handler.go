package poolwork

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/coordd/coordd/client"
)

var _ client.PoolPreparer = (*Member)(nil)

// awaited names a reply that the command owes. token is 0 for a preparation.
type awaited struct {
	partition int
	token     uint64
}

// OnPrepare implements client.PoolPreparer.
func (m *Member) OnPrepare(ctx context.Context, partition int, from client.Member) {
	if m.withhold(partition, ctx.Done()) {
		return
	}
	m.ask(awaited{partition: partition}, ctx.Done(), notice{
		Type: "prepare", Partition: partition, Owner: &from.ID, Address: &from.Address,
	})
}

// OnDiscard implements client.PoolPreparer.
func (m *Member) OnDiscard(partition int) {
	if !m.wasWithheld(partition) {
		m.send(notice{Type: "discard", Partition: partition})
	}
}

// OnAssigned implements client.PoolHandler.
func (m *Member) OnAssigned(ctx context.Context, partition int, token uint64) {
	m.owned.Add(1)
	context.AfterFunc(ctx, func() {
		if cause := context.Cause(ctx); !errors.Is(cause, client.ErrHandedOver) {
			m.lose(cause)
		}
	})
	if !m.withhold(partition, client.Moving(ctx)) {
		m.send(notice{Type: "assigned", Partition: partition, Token: token})
	}
}

// OnRevoked implements client.PoolHandler. The partition is handed over when it returns, so it
// waits until the command has released the partition or is gone, even if the context has ended.
func (m *Member) OnRevoked(_ context.Context, partition int, token uint64) {
	defer m.owned.Add(-1)
	if m.wasWithheld(partition) {
		return
	}
	done := m.overdue.expect(partition)
	revoked := notice{Type: "revoked", Partition: partition, Token: token}
	done(m.ask(awaited{partition, token}, nil, revoked))
}

// ask sends a message and waits for the reply, until cancel is closed or the command is gone. It
// reports whether the reply came.
func (m *Member) ask(reply awaited, cancel <-chan struct{}, message notice) bool {
	replied := make(chan struct{})
	m.mu.Lock()
	m.awaiting[reply] = replied
	m.mu.Unlock()
	m.send(message)
	select {
	case <-replied:
	case <-cancel:
	case <-m.gone:
	}
	return !m.answer(reply)
}

// answer ends the wait for a reply. It returns false if the reply is not awaited.
func (m *Member) answer(reply awaited) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	replied, found := m.awaiting[reply]
	if found {
		delete(m.awaiting, reply)
		close(replied)
	}
	return found
}

func (m *Member) send(message notice) {
	select {
	case m.outbox <- message:
	case <-m.gone:
	}
}

// write passes messages to the command, and closes its input when the worker has ended.
func (m *Member) write(first joined, input pipeProbe) {
	defer m.input.Close()
	lines := json.NewEncoder(m.input)
	// A command that has closed its input never releases a partition, like one that ignores it.
	_ = lines.Encode(first)
	m.pings.count(false)
	pass := func(message any) {
		// After a loss, the client may join again before the command is gone.
		if n, _ := message.(notice); m.session.Context().Err() == nil || n.Type != "assigned" {
			m.pings.count(message == ping)
			_ = lines.Encode(message)
		}
	}
	if m.awaitReading(input) {
		pass(ping) // before any partition, and so before most child processes
		go m.monitor()
	}
	for {
		select {
		case message := <-m.outbox:
			pass(message)
		case <-m.gone:
			return
		case <-m.worker.Done():
			for len(m.outbox) > 0 {
				pass(<-m.outbox)
			}
			return
		}
	}
}

// read handles the command's messages.
func (m *Member) read() {
	readLines(m.output, func(line []byte, err error) {
		if err == nil {
			err = m.handle(line)
		}
		if err != nil {
			fmt.Fprintf(m.stderr, "coordd: ignoring the command's output %.80q: %v\n", line, err)
		}
	})
	m.finish() // it cannot release anything any more
}

func (m *Member) handle(line []byte) error {
	r, err := parseRequest(line)
	if err != nil {
		return err
	}
	if partitions := m.worker.Router().Partitions(); r.Partition != nil &&
		(*r.Partition < 0 || *r.Partition >= partitions) {
		return fmt.Errorf("the pool has partitions 0 to %d", partitions-1)
	}
	switch r.Type {
	case "pong":
		return m.handlePong(r)
	case "ready":
		if m.answer(awaited{partition: *r.Partition}) { // it may have crossed "assigned" or "discard"
			m.pings.progress()
		}
	case "released":
		if r.token == 0 || !m.answer(awaited{*r.Partition, r.token}) {
			return errors.New("the partition was not revoked with that token")
		}
		m.pings.progress()
	case "load":
		m.worker.AddLoad(*r.Partition, *r.Load)
	case "lookup":
		route := m.worker.Router().Lookup(*r.Key)
		if route.Parked {
			route.Owner = client.Member{} // it may still be draining
		}
		m.send(notice{
			Type: "owner", Key: r.Key, Partition: route.Partition,
			Owner: &route.Owner.ID, Address: &route.Owner.Address, Parked: route.Parked,
		})
	}
	return nil
}
