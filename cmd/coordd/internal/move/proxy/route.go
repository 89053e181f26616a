package proxy

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/move"
	"github.com/coordd/coordd/transport/resp/wire"
)

// handlers has the commands that change the state of a connection, by lower-case name.
var handlers = map[string]func(*connection, [][]byte) error{
	"auth": (*connection).auth, "hello": (*connection).hello, "select": (*connection).selectDatabase,
	"reset": (*connection).reset, "client": (*connection).clientCommand,
	"monitor": (*connection).monitor, "script": (*connection).scriptCommand,
	"sync": (*connection).replicate, "psync": (*connection).replicate,
	"replconf": (*connection).replicate,

	"multi": (*connection).multi, "watch": (*connection).watchKeys, "unwatch": (*connection).unwatch,

	"subscribe": (*connection).subscribe, "unsubscribe": (*connection).subscribe,
	"psubscribe": (*connection).subscribe, "punsubscribe": (*connection).subscribe,
	"ssubscribe": (*connection).subscribe, "sunsubscribe": (*connection).subscribe,
}

// mayBlock has the commands whose reply can take for ever.
var mayBlock = map[string]bool{
	"blpop": true, "brpop": true, "brpoplpush": true, "blmove": true, "blmpop": true,
	"bzpopmin": true, "bzpopmax": true, "bzmpop": true, "xread": true, "xreadgroup": true,
	"wait": true, "waitaof": true,
}

func (c *connection) handle(argv [][]byte) error {
	var buffer [16]byte // longer than every name in the tables
	name := buffer[:copy(buffer[:], argv[0])]
	for i, b := range name {
		if 'A' <= b && b <= 'Z' {
			name[i] += 'a' - 'A'
		}
	}
	c.beginRequest()
	if c.tx != nil {
		return c.inTransaction(string(name), argv)
	}
	if handler := handlers[string(name)]; handler != nil {
		return handler(c, argv)
	}
	use, err := c.classify(argv)
	switch {
	case err != nil:
		return err
	case use != nil:
		return c.serveMoved(use, argv)
	}
	err = c.pass(argv)
	c.blocking = c.blocking || mayBlock[string(name)]
	return err
}

// pass sends a request without moved names to Redis.
func (c *connection) pass(argv [][]byte) error {
	c.proxy.metrics.other.Inc()
	return c.send(c.redis, argv, expectation{})
}

// send queues a request. Before it changes from one service to the other, it waits for all replies:
// an unlock must not overtake the write that the lock protects.
func (c *connection) send(to *upstream, argv [][]byte, e expectation) error {
	if c.last != to && c.last.owes() {
		c.proxy.metrics.orderWaits.Inc()
		if err := c.drain(); err != nil {
			to.release(e)
			return err
		}
	}
	c.last, e.hidden = to, e.hidden || c.muted
	return to.enqueue(argv, e)
}

// call is send that waits for the reply and returns it.
func (c *connection) call(to *upstream, argv [][]byte, e expectation) ([]byte, error) {
	result := make(chan []byte, 1)
	e.edit = func(reply []byte) []byte {
		result <- bytes.Clone(reply)
		return reply
	}
	if err := c.send(to, argv, e); err != nil {
		return nil, err
	}
	if err := c.drain(); err != nil {
		return nil, err
	}
	return <-result, nil
}

// refusal is an error reply for the client. The connection stays open.
type refusal string

func (r refusal) Error() string { return string(r) }

// finish sends a refusal to the client, and returns any other error.
func (c *connection) finish(err error) error {
	if text, is := errors.AsType[refusal](err); is {
		return c.refuse(string(text))
	}
	return err
}

func (c *connection) serveMoved(use *usage, argv [][]byte) error {
	argv, err := c.observe(use, argv)
	if err != nil {
		return c.finish(err)
	}
	if at := move.TimeoutIndex(use.command, len(argv)); at > 0 {
		if seconds, err := strconv.ParseFloat(string(argv[at]), 64); err == nil &&
			seconds >= 0 && seconds < maxBlockSeconds {
			return c.finish(c.poll(use, argv, at, time.Duration(seconds*float64(time.Second))))
		}
	}
	permit, to, err := c.admit(use)
	if err != nil {
		return c.finish(err)
	}
	return c.send(to, argv, expectation{permit: permit})
}

// observe counts a request on moved names and notes what would prevent a switch. It returns the
// request to send.
func (c *connection) observe(use *usage, argv [][]byte) ([][]byte, error) {
	if !c.authenticated {
		return nil, refusal("NOAUTH Authentication required.")
	}
	p := c.proxy
	p.observed.count(p.observed.report.Commands, use.command)
	if move.IsScript(use.command) {
		return c.observeScript(use, argv)
	}
	if side, _ := p.gate.state(); side != move.Coordd && use.unsupported == "" {
		if err := move.CheckCommand(use.command, argv); err != nil {
			use.unsupported = err.Error()
		}
	}
	return argv, nil
}

// admit returns a permit and the upstream of its side, to which a request can be sent at once. It
// never waits while it has a permit, because that would delay a switch.
func (c *connection) admit(use *usage) (*permit, *upstream, error) {
	p := c.proxy
	if use.unsupported != "" {
		p.found(move.Unsupported, use.command, use.unsupported)
	}
	var timeout <-chan time.Time
	for {
		permit, opened := p.gate.enter()
		if permit == nil {
			if timeout == nil {
				timeout = time.After(p.PermitWait)
			}
			if err := c.awaitPermit(opened, timeout); err != nil {
				return nil, nil, err
			}
			continue
		}
		to, requests := c.redis, p.metrics.movedToRedis
		if permit.side == move.Coordd {
			to, requests = c.coordd, p.metrics.movedToCoordd
		}
		err := c.checkSide(use, permit.side)
		waits := c.blocking || c.last != to && c.last.owes()
		if err == nil && !waits && (to == c.redis || c.coorddReady()) {
			requests.Inc()
			return permit, to, nil
		}
		p.gate.leave(permit)
		switch {
		case err != nil:
			p.metrics.unsupported.Inc()
		case waits:
			p.metrics.orderWaits.Inc()
			err = c.drain()
		default:
			err = c.dialCoordd()
		}
		if err != nil {
			return nil, nil, err
		}
	}
}

func (c *connection) awaitPermit(opened <-chan struct{}, timeout <-chan time.Time) error {
	if err := c.last.flush(); err != nil { // the switch waits for the replies to these
		return err
	}
	began := time.Now()
	open := c.await(opened, timeout)
	c.proxy.metrics.permitSeconds.Add(time.Since(began).Seconds())
	if open || c.ctx.Err() != nil {
		return c.ctx.Err()
	}
	_, reason := c.proxy.gate.state()
	return c.unavailable(reason)
}

// unavailable returns the error that clients retry: the request was not sent.
func (c *connection) unavailable(reason string) error {
	c.proxy.metrics.noPermit.Inc()
	return refusal(fmt.Sprintf("LOADING coordd proxy cannot serve the names of move %s: %s",
		c.proxy.Record.Name, reason))
}

// checkSide refuses what the serving side cannot do.
func (c *connection) checkSide(use *usage, side move.Side) error {
	switch {
	case side == move.Redis && use.tokens:
		return refusal("ERR there are no fencing tokens while Redis serves this name")
	case side == move.Redis:
		c.checkCredentials()
	case use.unsupported != "":
		return refusal("ERR coordd proxy: " + use.unsupported)
	case use.tokens:
		c.proxy.found(move.TokensUsed, "", "clients ask for fencing tokens, which Redis does not have")
	}
	return nil
}

const (
	// blockSlice is the longest time for which a blocking command keeps a permit.
	blockSlice      = 100 * time.Millisecond
	maxBlockSeconds = 1e9
)

// poll serves a blocking command as a series of short waits, so that a switch can come between
// them. argv[at] is the timeout, of which 0 means none.
func (c *connection) poll(use *usage, argv [][]byte, at int, timeout time.Duration) error {
	if err := c.drain(); err != nil {
		return err
	}
	argv = slices.Clone(argv)
	defer c.watchClient()()
	for end := time.Now().Add(timeout); ; {
		slice := blockSlice
		if timeout > 0 {
			slice = min(slice, max(time.Until(end), 2*time.Millisecond))
		}
		argv[at] = strconv.AppendFloat(nil, slice.Seconds(), 'f', 3, 64)
		permit, to, err := c.admit(use)
		if err != nil {
			return err
		}
		reply, err := c.call(to, argv, expectation{permit: permit, hidden: true})
		if err != nil {
			return err
		}
		empty := slices.Contains([]string{"_\r\n", "*-1\r\n", "$-1\r\n"}, string(reply))
		if !empty || timeout > 0 && time.Now().After(end) {
			return c.answer(reply)
		}
	}
}

func words(text ...string) [][]byte {
	argv := make([][]byte, len(text))
	for i, word := range text {
		argv[i] = []byte(word)
	}
	return argv
}

// is reports whether argv[at] exists and is the word, in any letter case.
func is(argv [][]byte, at int, word string) bool {
	return at < len(argv) && len(argv[at]) == len(word) && strings.EqualFold(string(argv[at]), word)
}

var replyOK = wire.AppendStatus(nil, "OK")
