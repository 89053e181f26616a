package resp

import (
	"context"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/native"
	"github.com/coordd/coordd/internal/syncutil"
	"github.com/coordd/coordd/transport/resp/wire"
)

// Limits of those who follow pools.
const (
	maxPoolWatches = 64                     // watches of one connection
	watchPause     = 200 * time.Millisecond // before a watch asks again when the cluster could not answer
)

func (c *connection) watchPool(argv [][]byte) {
	f, refusal := native.WatchPool(argv)
	op := f.Table
	switch {
	case refusal != nil:
		c.reply(*refusal)
		return
	case c.protocol != wire.RESP3:
		c.reply(errorf("POOL.WATCH pushes, which RESP2 cannot tell from answers; send HELLO 3, or use POOL.TABLE with BLOCK"))
		return
	case c.poolWatches[op.Pool] == nil && len(c.poolWatches) >= maxPoolWatches:
		c.reply(command.Errorf(command.CodeLimit, "a connection watches at most %d pools", maxPoolWatches))
		return
	}
	var follower *native.PoolFollower
	c.run(op, sizeOf(argv), func(_ *connection, reply command.Reply) answer {
		if !reply.IsError() {
			follower = c.server.native.FollowPool(op)
			follower.Take(reply)
		}
		return answer{reply: reply}
	})
	// Pushes come behind the answer that they continue.
	c.batch.slots[len(c.batch.slots)-1].after = func() {
		if follower != nil {
			c.followPool(op.Pool, follower)
		}
	}
}

// followPool pushes what changes in a pool from then on. A watch of the same pool that was there ends.
func (c *connection) followPool(pool string, follower *native.PoolFollower) {
	if end := c.poolWatches[pool]; end != nil {
		end()
	}
	ctx, cancel := context.WithCancel(c.life)
	if c.poolWatches == nil {
		c.poolWatches = map[string]context.CancelFunc{}
	}
	c.poolWatches[pool] = cancel
	c.beside(func(life context.Context) {
		defer context.AfterFunc(life, cancel)()
		for ctx.Err() == nil {
			table, err := follower.Next(ctx)
			switch {
			case ctx.Err() != nil:
			case err != nil:
				syncutil.Sleep(ctx, watchPause)
			case table.IsError():
				c.push("pool", bulk(pool), command.Nil())
				return
			default:
				c.push("pool", bulk(pool), table)
			}
		}
	})
}

func (c *connection) unwatchPool(argv [][]byte) {
	if end := c.poolWatches[string(argv[1])]; end != nil {
		end()
		delete(c.poolWatches, string(argv[1]))
	}
	c.reply(command.OK())
}
