package proxy

import (
	"bytes"
	"cmp"
	"errors"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/coordd/coordd/cmd/coordd/internal/move"
	"github.com/coordd/coordd/cmd/coordd/internal/move/routing"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport/resp/wire"
)

// transaction follows a connection from MULTI to EXEC. Redis queues every command, which has no
// effect yet and gives the client Redis' own replies. If coordd is to run the transaction, EXEC
// discards it in Redis and sends a copy.
type transaction struct {
	// The goroutine of the Redis upstream sets these.
	opened, failed atomic.Bool

	moved   *request   // nil while no command uses a moved name
	copies  commandLog // of the commands that coordd can run
	others  commandLog // of those that only Redis can run
	queued  int        // commands that Redis has been sent
	aborted bool       // the proxy has refused a command
	// withOptions is "MULTI" or "EXEC" if that has arguments, such as Valkey's conditions.
	withOptions string

	// changes record the effects of commands on the connection, by position in the reply to EXEC.
	changes map[int]func()
	selects bool // it has SELECT
	logsIn  bool // it has AUTH or HELLO
}

// watchState mirrors WATCH.
type watchState struct {
	others commandLog // of the WATCH commands without moved keys
	moved  *request
	// at and since say where and when moved keys were watched. If either differs at EXEC, the
	// transaction fails as if a key had changed.
	at    *upstream
	since int64
	lost  bool
	// refused is set by the goroutine of an upstream if coordd has refused a WATCH.
	refused *atomic.Bool
	// stale is a connection to coordd that still has watches which the client has ended.
	stale *upstream
}

// commandLog keeps copies of commands, unless they exceed the limits of a transaction in coordd.
type commandLog struct {
	commands     [][][]byte
	count, bytes int
}

func (l *commandLog) add(argv [][]byte) {
	const overhead = 8 // that coordd counts for an argument
	for _, argument := range argv {
		l.bytes += len(argument) + overhead
	}
	l.count++
	if l.full() {
		l.commands = nil
	} else {
		l.commands = append(l.commands, cloneArguments(argv))
	}
}

func (l *commandLog) used() bool { return l.count > 0 }

func (l *commandLog) full() bool {
	return l.count > command.MaxElementsPerRequest || l.bytes > command.MaxRequestBytes
}

// neutral has the commands that may share a transaction with moved names.
var neutral = map[string]bool{
	"ping": true, "echo": true, "time": true, "unwatch": true, "wait": true,
}

func (c *connection) multi(argv [][]byte) error {
	tx := new(transaction)
	if len(argv) > 1 {
		r, err := c.classify(argv)
		tx.noteOptions(&r, err)
	}
	c.tx = tx
	c.proxy.metrics.other.Inc()
	note := func(reply []byte) []byte {
		if bytes.Equal(reply, replyUnknown) {
			reply = replyOK // see reopen
		}
		tx.opened.Store(!isError(reply))
		return reply
	}
	err := c.send(c.redis, argv, expectation{stateless: len(argv) == 1, edit: note})
	if err != nil || c.watch.moved == nil {
		return err
	}
	c.noteSide(c.watch.moved.Route)
	return c.drain()
}

// reopen continues a transaction on a new connection if Redis was lost before its first command.
func (c *connection) reopen() error {
	tx := c.tx
	if tx.queued > 0 || c.redis.usable() || !tx.opened.Load() {
		return nil
	}
	c.tx = nil
	err := c.connectRedis()
	c.tx = tx
	if err == nil {
		_, err = c.ask(c.redis, expectation{}, words("MULTI"))
	}
	return err
}

func (c *connection) inTransaction(name string, argv [][]byte) error {
	tx := c.tx
	r, unclassified := c.classify(argv)
	// If Redis has refused MULTI, it runs commands at once, and these would have no permit.
	special := r.Route != nil || unclassified != nil || handlers[name] != nil || name == "discard" ||
		name == "exec" && (c.watch.moved != nil || tx.moved != nil || tx.aborted)
	if special && !tx.opened.Load() {
		if err := c.drain(); err != nil {
			return err
		}
		if !tx.opened.Load() {
			c.tx, c.skipNext = nil, c.muted && !c.repliesOff
			return c.handle(argv)
		}
	}
	if err := c.reopen(); err != nil {
		return err
	}
	switch {
	case name == "exec":
		if len(argv) > 1 {
			tx.noteOptions(&r, unclassified)
		}
		return c.exec(argv)
	case unclassified != nil:
		tx.aborted = true
		return c.finish(unclassified)
	case name == "discard" && len(argv) == 1:
		tx.failed.Store(true) // as in Redis, if it refuses
		return c.change(argv, c.endTransaction)
	case name == "reset":
		return c.reset(argv)
	case name == "multi" && len(argv) == 1, name == "watch" && len(argv) > 1:
		return c.pass(argv) // Redis refuses them without queuing
	case name == "quit":
		return c.quit(argv)
	case r.Route != nil:
		return c.queueMoved(r)
	case changesReplies(name, argv):
		tx.aborted = true
		return c.refuse("ERR Command not allowed inside a transaction")
	case name == "client":
		argv = c.withLabel(argv)
	case name == "pubsub":
		c.checkSubscriberQuery(argv)
	case name == "script":
		c.noteScriptLoad(argv)
	case name == "select" && len(argv) == 2:
		database, _ := strconv.Atoi(string(argv[1]))
		tx.onSuccess(func() { c.database = database })
		tx.selects = true
	case name == "auth":
		tx.onSuccess(c.prepareAuth(argv))
		tx.logsIn = true
	case name == "hello":
		var apply func()
		argv, apply = c.prepareHello(argv)
		tx.onSuccess(apply)
		tx.logsIn = true
	}
	if neutral[name] {
		tx.copies.add(argv)
	} else {
		tx.others.add(argv)
	}
	c.proxy.metrics.other.Inc()
	return c.queue(argv, nil)
}

// onSuccess calls apply after EXEC if the command that is queued next has succeeded.
func (tx *transaction) onSuccess(apply func()) {
	if tx.changes == nil {
		tx.changes = map[int]func(){}
	}
	tx.changes[tx.queued] = apply
}

// changesReplies reports whether a command changes the connection in a way that the proxy cannot
// follow from within the reply to EXEC.
func changesReplies(name string, argv [][]byte) bool {
	switch name {
	case "monitor", "sync", "psync", "replconf":
		return true
	case "client":
		return is(argv, 1, "reply") || is(argv, 1, "tracking")
	}
	return handlers[name] != nil && strings.HasSuffix(name, "subscribe")
}

func (c *connection) queue(argv [][]byte, ifAccepted *routing.Problem) error {
	tx := c.tx
	tx.queued++
	check := func(reply []byte) []byte {
		if isError(reply) {
			tx.failed.Store(true)
		}
		return reply
	}
	return c.send(c.redis, argv, expectation{ifAccepted: ifAccepted, edit: check})
}

// join adds the moved names of a command to those of the transaction.
func (tx *transaction) join(r *request) {
	if tx.moved == nil {
		tx.moved = &request{Route: &routing.Route{Command: "multi"}}
	}
	tx.moved.Join(r.Route)
	tx.moved.denied = cmp.Or(tx.moved.denied, r.denied)
}

// noteOptions records a MULTI or EXEC with arguments, which may name keys. unclassified is the
// error of classify.
func (tx *transaction) noteOptions(r *request, unclassified error) {
	tx.withOptions = strings.ToUpper(string(r.argv[0]))
	tx.aborted = tx.aborted || unclassified != nil
	if r.Route != nil {
		tx.join(r)
	}
}

func (c *connection) queueMoved(r request) error {
	tx := c.tx
	if err := c.observe(&r); err != nil {
		tx.aborted = true
		return c.finish(err)
	}
	tx.join(&r)
	tx.copies.add(r.script.withText(r.argv))
	if r.Command == "fence" { // Redis does not know it
		return c.answer(wire.AppendStatus(nil, "QUEUED"))
	}
	return c.queue(c.argvFor(c.redis, &r), r.ifAccepted)
}

func (c *connection) endTransaction() {
	c.tx = nil
	c.endWatches()
}

func (c *connection) endWatches() {
	stale := c.watch.stale
	if c.watch.at != nil && c.watch.at == c.coordd {
		stale = c.coordd
	}
	c.watch = watchState{stale: stale}
}

func (c *connection) exec(argv [][]byte) error {
	tx, watch := c.tx, c.watch
	if watch.moved != nil {
		tx.join(watch.moved)
	}
	use := tx.moved
	defer c.endTransaction()
	if use != nil {
		c.noteSide(use.Route)
		if err := c.drain(); err != nil {
			return err
		}
	}
	switch {
	case tx.aborted || use != nil && tx.failed.Load():
		return c.abort(wire.AppendError(nil,
			"EXECABORT Transaction discarded because of previous errors."))
	case use == nil:
		c.proxy.metrics.other.Inc()
		return c.execInRedis(tx, argv, nil)
	}
	c.observeTransaction(tx)
	if err := c.clearStaleWatches(); err != nil {
		return err
	}
	permit, to, err := c.admit(use)
	switch {
	case err != nil:
		return c.abortFor(err)
	case watch.moved != nil && (!watch.holds(to, permit) || watch.refused.Load()):
		c.proxy.gate.leave(permit)
		return c.abort(wire.AppendNilArray(nil, c.protocol()))
	case to == c.redis:
		return c.execInRedis(tx, argv, permit)
	}
	return c.execInCoordd(tx, argv, permit)
}

// abort answers EXEC, and discards the transaction and its watches in Redis.
func (c *connection) abort(reply []byte) error {
	if err := c.answer(reply); err != nil {
		return err
	}
	return c.discardInRedis()
}

// abortFor is abort for a refusal. It returns any other error.
func (c *connection) abortFor(err error) error {
	text, refused := errors.AsType[refusal](err)
	if !refused {
		return err
	}
	return c.abort(wire.AppendError(nil,
		"EXECABORT Transaction discarded because of: "+strings.TrimPrefix(string(text), "ERR ")))
}

func (c *connection) execInRedis(tx *transaction, exec [][]byte, permit *permit) error {
	if tx.changes == nil {
		return c.send(c.redis, exec, expectation{permit: permit})
	}
	reply, err := c.call(c.redis, exec, permit)
	if err != nil {
		return err
	}
	results, err := wire.NewReplies(bytes.NewReader(reply), move.Unlimited).Read()
	for i, result := range results.Elements {
		if apply := tx.changes[i]; apply != nil && result.Type != wire.Error {
			apply()
		}
	}
	if err != nil || !tx.logsIn {
		return err
	}
	return c.identify()
}

// execInCoordd sends no step before the last one has succeeded: without MULTI, coordd would run the
// commands singly. A refusal may leave the connection in the transaction, so it is then replaced.
func (c *connection) execInCoordd(tx *transaction, exec [][]byte, permit *permit) error {
	to := c.coordd
	_, err := c.ask(to, expectation{}, words("MULTI"))
	if err == nil {
		_, err = c.ask(to, expectation{}, tx.copies.commands...)
	}
	if err != nil {
		c.proxy.gate.leave(permit)
		to.retire()
		return c.abortFor(err)
	}
	reply, err := c.call(to, exec, permit)
	switch {
	case err != nil:
		return err
	case isError(reply):
		to.retire()
	default:
		to.node.noteError(reply)
	}
	c.watch.at = nil // EXEC ends the watches
	return c.discardInRedis()
}

// holds reports whether the moved keys are still watched at the side that a request goes to.
func (w *watchState) holds(to *upstream, permit *permit) bool {
	return !w.lost && w.at == to && w.since == permit.since()
}

func (c *connection) watchKeys(argv [][]byte) error {
	use, err := c.classify(argv)
	switch {
	case err != nil:
		return c.finish(err)
	case use.Route == nil:
		if len(argv) > 1 {
			c.watch.others.add(argv)
		}
		return c.pass(argv)
	}
	if err := c.observe(&use); err != nil {
		return c.finish(err)
	}
	if err := c.clearStaleWatches(); err != nil {
		return err
	}
	watch := &c.watch
	first := watch.moved == nil
	watch.moved = &use
	if first {
		watch.refused = new(atomic.Bool)
	}
	permit, to, err := c.admit(&use)
	if err != nil {
		watch.lost = true // a pipelined EXEC must not run unguarded
		return c.finish(err)
	}
	watch.lost = !first && !watch.holds(to, permit)
	watch.at, watch.since = to, permit.since()
	refused := watch.refused
	return c.send(to, argv, expectation{permit: permit, edit: func(reply []byte) []byte {
		if to.node != nil && isError(reply) {
			refused.Store(true)
		}
		return reply
	}})
}

func (c *connection) unwatch(argv [][]byte) error {
	if reply := c.replyWithoutRedis("unwatch", argv); reply != nil {
		c.endWatches()
		return c.answer(reply)
	}
	if c.watch.moved != nil { // they stay watched if Redis refuses
		c.noteSide(c.watch.moved.Route)
		return c.change(argv, c.endWatches)
	}
	if len(argv) == 1 {
		c.endWatches()
	}
	return c.pass(argv)
}
