package resp

import (
	"context"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/native"
	"github.com/coordd/coordd/transport/resp/wire"
)

// poolWorker names a worker of a pool.
type poolWorker struct{ pool, id string }

// syncPool runs POOL.SYNC. On RESP3, it then pushes once when the worker's assignment changes.
func (c *connection) syncPool(argv [][]byte) {
	call, refusal := c.server.native.Read("POOL.SYNC", c.caller(), c.database, argv)
	if refusal != nil {
		c.reply(*refusal)
		return
	}
	sync := call.Wait.(*native.PoolSync)
	c.advance()
	if c.dropped || c.closing {
		return
	}
	if !c.mayOverlap() {
		c.completeAll()
		assignment := c.server.native.SyncPool(c.ctx, c.lane, sync)
		c.endWait(assignment)
		c.pushOnChange(sync.Member, assignment)
		return
	}
	// The workers that share a connection would otherwise wait for each other's commits.
	c.run(command.PoolAssignment{Member: sync.Member}, sizeOf(argv),
		func(c *connection, assignment command.Reply) answer {
			c.pushOnChange(sync.Member, assignment)
			return answer{reply: assignment}
		})
	c.advanceConcurrently(func(ctx context.Context, lane uint64) ([]command.Reply, error) {
		assignment := c.server.native.SyncPool(ctx, lane, sync)
		if assignment.IsError() && !isDefinite(assignment.Code) {
			return nil, errNoResult
		}
		return []command.Reply{assignment}, nil
	})
}

// pushOnChange pushes once when a worker's assignment may differ from the given one.
func (c *connection) pushOnChange(member command.PoolMember, assignment command.Reply) {
	state, _ := assignment.Lookup("state")
	if assignment.IsError() || string(state.Text) == "left" || c.protocol != wire.RESP3 {
		return
	}
	worker := poolWorker{member.Pool, member.Worker}
	ctx, cancel := context.WithCancel(c.life)
	if earlier, found := c.poolSyncs.Swap(worker, &cancel); found {
		(*earlier.(*context.CancelFunc))()
	}
	c.beside(func(life context.Context) {
		defer cancel()
		defer context.AfterFunc(life, cancel)()
		defer c.poolSyncs.CompareAndDelete(worker, &cancel)
		if c.server.native.AwaitAssignment(ctx, assignment) {
			c.push("sync", bulk(worker.pool), bulk(worker.id))
		}
	})
}
