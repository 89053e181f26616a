package proxy

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"

	"github.com/coordd/coordd/cmd/coordd/internal/move"
	"github.com/coordd/coordd/transport/resp/wire"
)

// coorddServer returns how this client is to appear at coordd.
func (c *connection) coorddServer() move.Server {
	p := c.proxy
	server := move.Server{TLS: p.Cluster.TLS, User: c.user, Password: c.password}
	if p.CoorddUser != "" || p.CoorddPassword != "" {
		server.User, server.Password = p.CoorddUser, p.CoorddPassword
	}
	if c.database == p.Record.Database {
		server.Database = c.database
	}
	return server
}

// dialNode connects to a node. avoid makes later connections try another node first.
func (p *Proxy) dialNode(
	ctx context.Context, server move.Server, protocol wire.Protocol,
) (conn *move.Conn, avoid func(), err error) {
	endpoints := p.Cluster.Endpoints
	conn, index, err := server.DialAny(ctx, protocol, endpoints, int(p.endpoint.Load()))
	if err != nil {
		return nil, nil, err
	}
	p.endpoint.Store(int64(index))
	avoid = func() { p.endpoint.CompareAndSwap(int64(index), int64((index+1)%len(endpoints))) }
	if _, err := conn.Do(ctx, append([]string{"MOVE.CONFINE"}, p.Record.Prefixes...)...); err != nil {
		conn.Close()
		avoid()
		return nil, nil, err
	}
	return conn, avoid, nil
}

// coorddReady reports whether the next request can use the present connection to coordd. One whose
// node has no leader is replaced once it owes nothing.
func (c *connection) coorddReady() bool {
	return c.coordd.usable() && c.coorddState.server == c.coorddServer() &&
		c.coorddState.protocol == c.protocol() && (!c.coorddState.avoided.Load() || c.coordd.owes())
}

// coorddState describes a connection to coordd.
type coorddState struct {
	server   move.Server
	protocol wire.Protocol
	avoided  atomic.Bool // its node has failed to serve
}

// dialCoordd replaces the connection to coordd, which must owe no replies.
func (c *connection) dialCoordd() error {
	if c.coordd != nil {
		c.coordd.conn.Close()
		c.coordd = nil
	}
	state := &coorddState{server: c.coorddServer(), protocol: c.protocol()}
	conn, avoid, err := c.proxy.dialNode(c.ctx, state.server, state.protocol)
	if move.Refused(err) {
		return refusal("NOPERM coordd serves this name and refuses the user: " + err.Error())
	} else if err != nil {
		return cmp.Or(c.ctx.Err(), c.unavailable(err.Error()))
	}
	c.coorddState = state
	c.coordd = c.newUpstream(conn.Conn, func() {
		avoid()
		state.avoided.Store(true)
	})
	return nil
}

// checkCredentials finds out, while Redis serves, whether coordd would accept this client. It does
// not delay the request. Credentials that coordd has accepted are not tried again.
func (c *connection) checkCredentials() {
	if c.credentialsChecked {
		return
	}
	c.credentialsChecked = true
	p, server := c.proxy, c.coorddServer()
	key := [2]string{server.User, server.Password}
	if _, known := p.credentials.LoadOrStore(key, true); known {
		return
	}
	go func() {
		user := cmp.Or(server.User, "default")
		conn, _, err := p.dialNode(c.lasting, server, wire.RESP3)
		if err == nil {
			conn.Close()
			p.observed.resolved(move.Unsupported, "user "+user)
			return
		}
		if move.Refused(err) {
			p.found(move.Unsupported, "user "+user, fmt.Sprintf("coordd refuses the Redis user %.40q; "+
				"give it the same user, or start the proxies with --coordd-user", user))
		}
		sleep(c.lasting, pollInterval)
		p.credentials.Delete(key)
	}()
}
