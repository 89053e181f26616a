package proxy

import (
	"cmp"
	"net"
	"strconv"
)

// outlivesRedis reports whether the client stays connected when its connection to Redis ends. Other
// clients are disconnected, as behind a TCP proxy. Any goroutine may call it.
func (c *connection) outlivesRedis() bool {
	return c.usesMoved.Load() && c.proxy.servedByCoordd() && !c.tracking.Load() &&
		!c.monitoring.Load() && !c.subscriptions.active()
}

// redisReady reports whether the next request for Redis can use c.redis. A transaction stays with
// the connection that has its commands.
func (c *connection) redisReady() bool {
	return c.tx != nil || c.redis.usable() && (!c.redis.standIn || c.proxy.control.down.Load())
}

// connectRedis makes c.redis ready, with the client's state.
func (c *connection) connectRedis() error {
	if c.redisReady() {
		return nil
	}
	if err := c.drain(); err != nil {
		return err
	}
	if c.watch.other != nil || c.subscriptions.active() {
		return errBroken // the client may have missed a change or a message
	}
	p := c.proxy
	var conn net.Conn
	err := errBroken
	if !p.control.down.Load() || !p.servedByCoordd() {
		conn, err = p.ClientRedis.Open(c.ctx)
	}
	if err != nil && !p.servedByCoordd() {
		return err
	}
	c.redis.retire()
	if err != nil {
		conn = c.openStandIn()
	}
	c.redis = c.start(&upstream{conn: conn, standIn: err != nil})
	c.sharedRedis.Store(c.redis)
	if err == nil {
		if err := c.restoreState(); err != nil {
			return err
		}
	}
	return c.identify()
}

// restoreState repeats the client's login on a new connection.
func (c *connection) restoreState() error {
	var commands [][][]byte
	if c.credentials != (credentials{}) {
		commands = append(commands, words("AUTH", c.userName(), c.password))
	}
	if c.resp3.Load() {
		commands = append(commands, words("HELLO", "3"))
	}
	if c.database != 0 {
		commands = append(commands, words("SELECT", strconv.Itoa(c.database)))
	}
	for _, argv := range commands {
		reply, err := c.call(c.redis, argv, expectation{hidden: true})
		if err != nil || isError(reply) {
			return cmp.Or(err, errBroken)
		}
	}
	return nil
}

// dropRedis ends the client's connection to Redis. Any goroutine may call it.
func (c *connection) dropRedis() {
	if u := c.sharedRedis.Load(); u != nil && !u.standIn {
		_ = u.conn.SetDeadline(interrupted) // closing a TLS connection can block
	}
}

// followRedis adapts a connection to whether Redis is down. Any goroutine may call it.
func (c *connection) followRedis(down bool) {
	switch u := c.sharedRedis.Load(); {
	case down && c.usesMoved.Load() && c.proxy.servedByCoordd():
		c.dropRedis() // a renewal must not wait behind a request to a silent Redis
	case !down && u != nil && u.standIn && c.subscriptions.active():
		c.stopReading() // the client subscribes again, now in Redis too
	}
}
