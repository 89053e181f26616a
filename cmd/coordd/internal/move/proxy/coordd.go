package proxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"sync/atomic"

	"github.com/coordd/coordd/cmd/coordd/internal/move"
	"github.com/coordd/coordd/cmd/coordd/internal/move/routing"
	"github.com/coordd/coordd/transport/resp/wire"
)

// coorddServer returns how this client is to appear at coordd.
func (c *connection) coorddServer() move.Server {
	p := c.proxy
	server := move.Server{TLS: p.Cluster.TLS, User: c.user, Password: c.password}
	if password := p.CoorddPassword.Get(); p.CoorddUser != "" || password != "" {
		server.User, server.Password = p.CoorddUser, password
	}
	if c.database == p.Record.Database {
		server.Database = c.database
	}
	return server
}

// node is the coordd node behind one connection.
type node struct {
	proxy    *Proxy
	name     string
	failures *atomic.Int64
	opened   int64 // the value of failures when the connection was opened
}

func (p *Proxy) node(name string) *node {
	value, _ := p.nodeFailures.LoadOrStore(name, new(atomic.Int64))
	failures := value.(*atomic.Int64)
	return &node{p, name, failures, failures.Load()}
}

// avoid makes all connections leave the node before their next request.
func (n *node) avoid() {
	if n.failures.CompareAndSwap(n.opened, n.opened+1) {
		n.proxy.nodes.Pass(n.name)
	}
}

func (n *node) avoided() bool { return n.failures.Load() != n.opened }

// dialAny tries the nodes in turn, and returns the last that it tried. It stops at a refusal,
// because the other nodes would refuse too.
func (p *Proxy) dialAny(
	ctx context.Context, server move.Server, protocol wire.Protocol,
) (conn *move.Conn, n *node, err error) {
	var name string
	for target, unresolved := range p.nodes.Round(ctx, false) {
		if unresolved != nil {
			err = cmp.Or(err, unresolved)
			break
		}
		name = target.Name
		conn, err = server.DialTarget(ctx, protocol, target)
		if err == nil || move.Refused(err) || ctx.Err() != nil {
			break
		}
	}
	p.nodes.Choose(name)
	return conn, p.node(name), err
}

// dialNode connects to a node, and confines scripts to the prefixes of the table.
func (p *Proxy) dialNode(
	ctx context.Context, server move.Server, protocol wire.Protocol, table *routing.Table,
) (*move.Conn, *node, error) {
	conn, n, err := p.dialAny(ctx, server, protocol)
	if err == nil {
		confine := append([]string{"MOVE.CONFINE"}, table.Record.AllPrefixes()...)
		if _, err = conn.Do(ctx, confine...); err != nil {
			_ = conn.Close()
		}
	}
	reply, _ := errors.AsType[wire.ReplyError](err)
	user := cmp.Or(server.User, "default")
	switch {
	case err == nil:
		p.observed.resolved(move.Unsupported, "user "+user)
		return conn, n, nil
	case reply.Code() == "NOPERM":
		p.found(move.Unsupported, "user "+user,
			fmt.Sprintf("coordd refuses to set up a connection of the user %.40q: %s", user, reply))
	case move.Refused(err):
		p.found(move.Unsupported, "user "+user, fmt.Sprintf("coordd refuses the Redis user %.40q; "+
			"give it the same user, or start the proxies with --coordd-user", user))
	case !errors.Is(ctx.Err(), context.Canceled):
		n.avoid()
	}
	return nil, nil, err
}

// coorddState describes a connection to coordd.
type coorddState struct {
	server   move.Server
	protocol wire.Protocol
	revision int64
}

func (c *connection) wantedCoorddState() coorddState {
	return coorddState{c.coorddServer(), c.protocol(), c.table.Record.Revision}
}

// coorddReady reports whether the next request can use the present connection to coordd. One whose
// node has failed is replaced once it owes nothing.
func (c *connection) coorddReady() bool {
	return c.coordd.usable() && c.coorddState == c.wantedCoorddState() &&
		(!c.coordd.node.avoided() || c.coordd.owes())
}

// dialCoordd replaces the connection to coordd, which must owe no replies.
func (c *connection) dialCoordd() error {
	defer c.recordDial(c.proxy.pauses.Now())
	c.coordd.retire()
	c.coordd, c.coorddState = nil, c.wantedCoorddState()
	ctx, cancel := context.WithTimeout(c.ctx, coorddTimeout)
	defer cancel()
	conn, node, err := c.proxy.dialNode(ctx, c.coorddState.server, c.protocol(), c.table)
	if move.Refused(err) {
		return c.proxy.refused(reasonCoordd, userRefused(err))
	} else if err != nil {
		if c.ctx.Err() != nil {
			return c.ctx.Err()
		}
		return c.unavailable(err.Error())
	}
	c.coordd = c.start(&upstream{conn: conn.Conn.Conn, node: node})
	return nil
}

func userRefused(err error) refusal {
	return refusal("NOPERM coordd serves this name and refuses the user: " + err.Error())
}

// coorddRefusal matches the errors with which coordd refuses what Redis may have run, also within
// the reply to EXEC. Other errors, such as WRONGTYPE or those of a script, belong to the program.
var coorddRefusal = regexp.MustCompile(`(?m)^-(NOPERM|LIMIT|OOM|LOCKED|BUSY|LOADING|TRYAGAIN|` +
	`ERR (?i:syntax error|unknown (?:redis )?command|unsupported|ACL failure))`)

// noteError reports a refusal by coordd. It leaves out the rest of the text, which may have values.
func (n *node) noteError(reply []byte) {
	match := coorddRefusal.FindSubmatch(reply)
	if match == nil {
		return
	}
	reason := reasonCoordd
	if string(match[1]) == "LOADING" {
		reason = reasonUnavailable
		n.avoid()
	}
	n.proxy.noteRefusal(reason, "coordd answered "+string(match[1]))
}
