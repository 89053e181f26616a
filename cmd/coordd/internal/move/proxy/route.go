package proxy

import (
	"bytes"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/move"
	"github.com/coordd/coordd/cmd/coordd/internal/move/routing"
	"github.com/coordd/coordd/transport/resp/wire"
)

// handlers has the commands that change the state of a connection, by lower-case name.
var handlers = map[string]func(*connection, [][]byte) error{
	"auth": (*connection).auth, "hello": (*connection).hello, "select": (*connection).selectDatabase,
	"reset": (*connection).reset, "client": (*connection).clientCommand,
	"monitor": (*connection).monitor, "script": (*connection).scriptCommand,
	"sync": (*connection).replicate, "psync": (*connection).replicate,
	"replconf": (*connection).replicate, "quit": (*connection).quit,

	"multi": (*connection).multi, "watch": (*connection).watchKeys, "unwatch": (*connection).unwatch,

	"subscribe": (*connection).subscribe, "unsubscribe": (*connection).subscribe,
	"psubscribe": (*connection).subscribe, "punsubscribe": (*connection).subscribe,
	"ssubscribe": (*connection).subscribe, "sunsubscribe": (*connection).subscribe,
}

// mayBlock has the commands whose reply can take for ever.
var mayBlock = map[string]bool{
	"blpop": true, "brpop": true, "brpoplpush": true, "blmove": true, "blmpop": true,
	"bzpopmin": true, "bzpopmax": true, "bzmpop": true, "xread": true, "xreadgroup": true,
	"blmovem": true, "bzmove": true, "wait": true, "waitaof": true,
}

func (c *connection) handle(argv [][]byte) error {
	var buffer [16]byte // longer than every name in the tables
	name := buffer[:copy(buffer[:], argv[0])]
	for i, b := range name {
		if 'A' <= b && b <= 'Z' {
			name[i] += 'a' - 'A'
		}
	}
	c.servesOthers = c.servesOthers || !subscriberCommands[string(name)]
	c.beginRequest()
	c.needsCoordd = false
	c.refreshTable()
	if c.tx != nil {
		return c.inTransaction(string(name), argv)
	}
	if handler := handlers[string(name)]; handler != nil {
		if err := c.connectRedis(); err != nil {
			return err
		}
		return handler(c, argv)
	}
	r, err := c.classify(argv)
	if err != nil {
		return c.finish(err)
	}
	if r.script.hash != "" && !c.otherDatabase() && (r.Route != nil || c.proxy.control.down.Load()) {
		layout := routing.RenewalOf(r.script.hash, r.script.analysis)
		if parts := c.table.Split(layout, argv); parts != nil {
			return c.renew(layout, parts)
		}
	}
	if r.Route != nil {
		return c.serveMoved(r)
	}
	if err := c.connectRedis(); err != nil {
		return err
	}
	if reply := c.replyWithoutRedis(string(name), argv); reply != nil {
		return c.answer(reply)
	}
	switch {
	case mayBlock[string(name)]:
		return c.passBlocking(argv)
	case string(name) == "pubsub":
		c.checkSubscriberQuery(argv)
	case !c.authenticated || c.otherDatabase():
	case string(name) == "keys" || string(name) == "scan":
		c.proxy.report(c.table.Search(argv))
	case r.script.hash != "" && r.script.check == nil:
		c.proxy.noteUnreadScript(r.script.hash)
	}
	return c.pass(argv)
}

// pass sends a request without moved names to Redis.
func (c *connection) pass(argv [][]byte) error {
	c.proxy.metrics.other.Inc()
	return c.send(c.redis, argv, expectation{stateless: true})
}

// passBlocking is pass for a command that a shutdown must be able to end.
func (c *connection) passBlocking(argv [][]byte) error {
	c.hasBlocked.Store(true)
	if err := c.askClientID(); err != nil {
		return err
	}
	c.proxy.metrics.other.Inc()
	return c.send(c.redis, argv, expectation{stateless: true, blocking: cloneArguments(argv)})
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
	c.last, e.muted = to, c.muted
	e.revision = c.table.Record.Revision
	return to.enqueue(argv, e)
}

// call is send that waits for the reply, which the client gets too, and returns it. permit may be
// nil.
func (c *connection) call(to *upstream, argv [][]byte, permit *permit) ([]byte, error) {
	result, e := make(chan []byte, 1), expectation{permit: permit}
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

// finish sends a refusal to the client, and returns any other error.
func (c *connection) finish(err error) error {
	if text, is := errors.AsType[refusal](err); is {
		return c.refuse(string(text))
	}
	return err
}

func (c *connection) serveMoved(r request) error {
	if err := c.observe(&r); err != nil {
		return c.finish(err)
	}
	if at := move.TimeoutIndex(r.Command, len(r.argv)); at > 0 {
		if seconds, err := strconv.ParseFloat(string(r.argv[at]), 64); err == nil &&
			seconds >= 0 && seconds < maxBlockSeconds {
			return c.finish(c.poll(&r, at, time.Duration(seconds*float64(time.Second))))
		}
	}
	permit, to, err := c.admit(&r)
	if err != nil {
		return c.finish(err)
	}
	e := expectation{permit: permit, stateless: true, ifAccepted: r.ifAccepted}
	return c.send(to, c.argvFor(to, &r), e)
}

const (
	// blockSlice is the longest time for which a blocking command keeps a permit.
	blockSlice      = 100 * time.Millisecond
	maxBlockSeconds = 1e9
)

// poll serves a blocking command as a series of short waits, so that a switch can come between
// them. argv[at] is the timeout, of which 0 means none.
func (c *connection) poll(r *request, at int, timeout time.Duration) error {
	if err := c.drain(); err != nil {
		return err
	}
	argv := slices.Clone(r.argv)
	defer c.watchClient()()
	c.polling = true
	defer func() { c.polling = false }()
	for end, first := time.Now().Add(timeout), true; ; first = false {
		slice := blockSlice
		if timeout > 0 {
			slice = min(slice, max(time.Until(end), 2*time.Millisecond))
		}
		argv[at] = strconv.AppendFloat(nil, slice.Seconds(), 'f', 3, 64)
		permit, to, err := c.admit(r)
		if err != nil {
			return err
		}
		if !first && c.input.Err() != nil { // Redis too ends the wait of a client that may have gone
			c.proxy.gate.leave(permit)
			return errStopping
		}
		reply, err := c.ask(to, expectation{permit: permit, ifAccepted: r.ifAccepted}, argv)
		if err != nil {
			return err
		}
		if !isNil(reply) || timeout > 0 && time.Now().After(end) {
			return c.answer(reply)
		}
		if c.stopping.Load() {
			return errStopping
		}
		c.adoptRevision()
	}
}

func cloneArguments(argv [][]byte) [][]byte {
	cloned, rest := make([][]byte, len(argv)), bytes.Join(argv, nil)
	for i, argument := range argv {
		cloned[i], rest = rest[:len(argument):len(argument)], rest[len(argument):]
	}
	return cloned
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
