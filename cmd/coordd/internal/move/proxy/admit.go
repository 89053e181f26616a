package proxy

import (
	"fmt"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/move"
	"github.com/coordd/coordd/cmd/coordd/internal/move/routing"
)

// request is a classified command. Its Route is nil unless it uses moved names.
type request struct {
	*routing.Route
	argv   [][]byte
	script script
	table  *routing.Table // by which it was classified
	// denied is the command that the client's Redis user may not run, or "".
	denied string
	// ifAccepted is reported if Redis runs the request, because it would fail on coordd.
	ifAccepted *routing.Problem
}

// classify gathers what routing needs to know about a request.
func (c *connection) classify(argv [][]byte) (r request, err error) {
	r = request{argv: argv, script: c.scriptOf(argv), table: c.table}
	input := routing.Request{
		Argv: argv, Script: r.script.analysis, Cached: c.caching.applies(c.table),
		OtherDatabase: c.otherDatabase(),
	}
	if c.table.NeedsKeys(input) {
		// The connection is shared, so the end of this client must not interrupt the question.
		input.Keys, input.Invalid, err = c.proxy.control.keysOf(c.lasting, argv)
		if err != nil {
			return r, c.unavailable("Redis does not name the keys of the command: " + err.Error())
		}
	}
	if r.Route = c.table.Route(input); r.Route != nil && c.authenticated {
		c.usesMoved.Store(true)
		c.noteSide(r.Route)
	}
	return r, nil
}

func (c *connection) otherDatabase() bool {
	return c.database != c.table.Record.Database && (c.tx == nil || !c.tx.selects)
}

// admit returns a permit and the upstream of its side, to which a request can be sent at once. It
// never waits while it has a permit, because that would delay a switch.
func (c *connection) admit(r *request) (*permit, *upstream, error) {
	p := c.proxy
	for connected := false; ; {
		permit, opened := p.gate.enter()
		if permit == nil {
			if err := c.awaitPermit(opened); err != nil {
				return nil, nil, err
			}
			continue
		}
		side, err := c.chooseSide(r, permit)
		to, ready, requests := c.redis, connected || c.redisReady(), p.metrics.movedToRedis
		if side == move.Coordd {
			to, ready, requests = c.coordd, c.coorddReady(), p.metrics.movedToCoordd
		}
		waits := c.redis.blocked() || (c.last != to || !ready) && c.last.owes()
		if err == nil && !waits && ready && side == move.Coordd {
			err = c.reportDelay(to, permit)
		}
		if err == nil && !waits && ready {
			requests.Inc()
			return permit, to, nil
		}
		p.gate.leave(permit)
		switch {
		case err != nil:
		case waits:
			p.metrics.orderWaits.Inc()
			err = c.drain()
		case side == move.Coordd:
			err = c.dialCoordd()
		default:
			connected, err = true, c.connectRedis()
		}
		if err != nil {
			return nil, nil, err
		}
	}
}

// awaitPermit counts the wait from when the gate closed. Requests that queue on one connection
// therefore share one wait, and during an outage they fail at once.
func (c *connection) awaitPermit(opened <-chan struct{}) error {
	c.last.flush() // the switch waits for the replies to these
	p, began := c.proxy, time.Now()
	left := p.PermitWait - p.gate.closedFor()
	open := left > 0 && c.await(opened, time.After(left))
	p.metrics.permitSeconds.Add(time.Since(began).Seconds())
	if open || c.ctx.Err() != nil {
		return c.ctx.Err()
	}
	_, reason := p.gate.state()
	return c.unavailable(reason)
}

// unavailable returns the error that clients retry: the request was not sent.
func (c *connection) unavailable(reason string) error {
	return c.proxy.refused(reasonUnavailable, refusal(fmt.Sprintf(
		"LOADING coordd proxy cannot serve the names of move %s: %s", c.proxy.Record.Name, reason)))
}

// chooseSide returns the side that serves a request, and refuses what that side cannot do.
func (c *connection) chooseSide(r *request, permit *permit) (move.Side, error) {
	p := c.proxy
	side, err := permit.table.Side(r.Route)
	switch {
	case err != nil:
		err = p.refused(reasonUnsupported, refusal("ERR coordd proxy: "+err.Error()))
	case side == move.Redis && r.Tokens:
		err = p.refused(reasonUnsupported, "ERR there are no fencing tokens while Redis serves this name")
	case side == move.Redis:
	case r.denied != "":
		err = p.refused(reasonPermission, c.noPermission(r.denied))
	case r.Unsupported != nil:
		err = p.refused(reasonUnsupported, refusal("ERR coordd proxy: "+r.Unsupported.Text))
	case r.Tokens:
		p.found(move.TokensUsed, "", "clients ask for fencing tokens, which Redis does not have")
	}
	return side, err
}
