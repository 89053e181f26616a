package resp

import (
	"context"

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
	member := call.Wait.(*native.PoolSync).Member
	c.carryOut()
	if c.dropped || c.closing {
		return
	}
	assignment := c.server.native.Await(c.ctx, c.lane, call.Wait, listening{c})
	c.endWait(assignment)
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
