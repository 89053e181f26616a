package native

import (
	"context"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

// PoolFollower reads the changes of a pool on its own lane. Events only trigger a read of the
// state, so it misses nothing however far it falls behind.
type PoolFollower struct {
	service *Service
	lane    uint64
	known   command.PoolTable // the version that the client has

	current   bool      // known comes from a read, not only from the client
	notBefore time.Time // of the next shared read
}

// FollowPool follows a pool, starting from the table version that the client has.
func (s *Service) FollowPool(known command.PoolTable) *PoolFollower {
	return &PoolFollower{service: s, lane: s.node.OpenLane(), known: known}
}

// Next blocks until there is a newer table than the client's. An error reply means that the pool
// does not exist. The reply must not be changed, because followers may share it.
func (f *PoolFollower) Next(ctx context.Context) (command.Reply, error) {
	if f.current {
		return f.readShared(ctx)
	}
	return f.read(ctx) // a shared read may have begun before the client's request
}

func (f *PoolFollower) read(ctx context.Context) (command.Reply, error) {
	node := f.service.node
	for {
		position := Now(node.Status().AppliedIndex) // taken first, so that no change is missed
		replies, err := node.Execute(ctx, f.lane, []command.Op{f.known})
		if err != nil {
			return command.Reply{}, err
		}
		if table := replies[0]; table.IsError() || f.Take(table) {
			return table, nil
		}
		wanted := func(event *fsm.Event) bool {
			return event.Type == fsm.EventPoolChanged && event.Name.Key == f.known.Pool
		}
		// An error means that events were missed, which also calls for another read.
		_, _ = node.Events(ctx, position, 1, wanted, true)
		if err := ctx.Err(); err != nil {
			return command.Reply{}, err
		}
	}
}

// Take records that the client receives this table. It returns false if the client already has it.
func (f *PoolFollower) Take(table command.Reply) (newer bool) {
	before := f.known
	f.current = true
	if version, found := table.Lookup("version"); found {
		f.known.Since = uint64(version.Integer)
	}
	if incarnation, found := table.Lookup("incarnation"); found {
		f.known.Incarnation, _ = command.ParsePosition(string(incarnation.Text))
	}
	return f.known != before
}

// Option implements Wait.
func (f *FollowedPool) Option() string { return "BLOCK" }

// wait replies as soon as there is a newer table than the client's, or at the timeout.
func (f *FollowedPool) wait(
	ctx context.Context,
	s *Service,
	lane uint64,
	client Client,
) command.Reply {
	if client.Listen() != nil {
		return errGone()
	}
	waitCtx, cancel := context.WithTimeout(ctx, milliseconds(f.Block))
	defer cancel()
	waitCtx, end := s.standing(waitCtx)
	defer end()
	follower := s.FollowPool(f.Table)
	table, err := follower.Next(waitCtx)
	switch gone := client.Gone(); {
	case gone:
		return errGone()
	case err == nil:
		return table
	case waitCtx.Err() != nil: // the timeout has passed, or the service is stopping
		return s.execute(ctx, lane, follower.known)
	}
	return Refusal(err)
}
