package native

import (
	"crypto/rand"
	"encoding/hex"
	"strings"

	"github.com/coordd/coordd/fsm/command"
)

// Call is a parsed and authorized native command.
type Call struct {
	// Op is what the node runs. It is nil if Wait is set.
	Op command.Op
	// Wait is set if the call blocks, or needs more than one op.
	Wait Wait

	// Beside names the lock of an ASYNC wait, and is empty otherwise. The caller gets its queue
	// position at once; a listener that can push reports the outcome later.
	Beside string
	// Renews is the session that the call extends, if any.
	Renews command.SessionID

	answer func(command.Reply) command.Reply // transforms the node's reply; may be nil
	filter func(command.Reply) command.Reply // runs before answer, and for errors too; may be nil
	job    *Acquisition                      // if the call is the acquire of a job
}

// Changes reports whether the node's reply must be passed through Answered.
func (c Call) Changes() bool { return c.answer != nil || c.filter != nil }

// Answered turns the node's reply to Op into the reply for the client.
func (c Call) Answered(reply command.Reply) command.Reply {
	if c.filter != nil {
		reply = c.filter(reply)
	}
	if c.answer == nil || reply.IsError() {
		return reply
	}
	return c.answer(reply)
}

// Read authorizes and parses a native command. argv begins with the command name, and name is its
// upper-case form. The error reply is nil if the command can run. argv may be overwritten once the
// op has been encoded.
func (s *Service) Read(
	name string, who Caller, database uint8, argv [][]byte,
) (Call, *command.Reply) {
	row := commands[name]
	switch {
	case row.parse == nil:
		return Call{}, refuse("there is no native command %q", name)
	case row.role == roleOperator && !who.Account.Operator:
		refusal := NotOperator(strings.ToLower(name))
		return Call{}, &refusal
	case row.role != roleReader && who.Account.Reader:
		refusal := OnlyReads(strings.ToLower(name))
		return Call{}, &refusal
	case len(argv) < row.minArgs():
		return Call{}, refuse("%s is missing an argument; see HELP %s", name, name)
	}
	denial := who.Account.permits(name, argv)
	if denial != nil && !who.Account.GivesUp(name, argv) {
		return Call{}, denial
	}
	if row.effect.grows() && s.Full() {
		if resent, err := s.IsResent(name, who, database, argv); err != nil {
			return Call{}, new(Refusal(err))
		} else if !resent {
			return Call{}, new(s.RefuseFull())
		}
	}
	if row.role == roleOperator && name != "MOVE.PUT" { // one per key, with its value
		s.Audit(who, strings.ToLower(name), argv[1:])
	}
	call, refusal := row.parse(request{service: s, who: who, database: database, argv: argv})
	if refusal != nil {
		return call, refusal
	}
	if denial != nil {
		call.filter = conceal(call.Op, *denial)
	}
	return who.Ticket.track(call), nil
}

// OnlyReads is the error for a reader that runs a command that writes.
func OnlyReads(name string) command.Reply {
	return command.Errorf(command.CodeNoPermission,
		"this user has no permissions to run the '%s' command; it may only read", name)
}

// NotOperator is the error for an ordinary user that runs an operator command.
func NotOperator(name string) command.Reply {
	return command.Errorf(command.CodeNoPermission,
		"this user has no permissions to run the '%s' command; it is for operators", name)
}

// request is a command before it is parsed.
type request struct {
	service  *Service
	who      Caller
	database uint8
	argv     [][]byte
}

// parser turns a request into a call, or returns an error reply.
type parser func(request) (Call, *command.Reply)

// opParser parses a command that needs nothing but its arguments.
type opParser func(argv [][]byte) (command.Op, *command.Reply)

func plain(parse opParser) parser {
	return func(r request) (Call, *command.Reply) {
		op, refusal := parse(r.argv)
		return Call{Op: op}, refusal
	}
}

// filtered is plain for a command whose reply lists names that the caller may not be allowed to
// see.
func filtered(parse opParser, filter func(*Account, command.Reply) command.Reply) parser {
	return func(r request) (call Call, refusal *command.Reply) {
		call.Op, refusal = parse(r.argv)
		if !r.who.Account.UsesAll() {
			call.answer = func(reply command.Reply) command.Reply { return filter(r.who.Account, reply) }
		}
		return call, refusal
	}
}

var (
	parsePoolList     = filtered(listPools, (*Account).filterRows)
	parseVisibleMoves = filtered(parseMoveInfo, (*Account).filterMoves)
)

// onLock parses a command on a lock. Locks exist only in database 0.
func onLock(parse func(uint8, [][]byte) (command.Op, *command.Reply)) parser {
	return func(r request) (Call, *command.Reply) {
		op, refusal := parse(r.database, r.argv)
		return Call{Op: op}, refusal
	}
}

func release(name string) parser {
	return onLock(func(database uint8, argv [][]byte) (command.Op, *command.Reply) {
		return Release(name, database, argv)
	})
}

// acquire parses an acquire that returns at once, blocks, or waits asynchronously.
func acquire(parse func(uint8, [][]byte) (*Acquisition, *command.Reply)) parser {
	return func(r request) (Call, *command.Reply) {
		a, refusal := parse(r.database, r.argv)
		if refusal != nil {
			return Call{}, refusal
		}
		a.caller = r.who
		a.owned = a.isRetriedByOwner() && a.Op.By.Session.IsZero()
		var call Call
		if a.job != nil {
			call.job, refusal = a, a.job.authorize(r, a.Op.Names[0])
		}
		switch {
		case a.Op.WaitMilliseconds == 0:
			service := r.service
			call.Op = a.Wrapped()
			call.filter = func(reply command.Reply) command.Reply {
				return service.explainHeld(a.caller.Account, a.Op.Names, reply)
			}
		case a.Async:
			call.Op, call.Beside = a.Wrapped(), a.Op.Names[0]
		default:
			call.Wait = a
		}
		return call, refusal
	}
}

func parseAwait(r request) (Call, *command.Reply) {
	a, refusal := Await(r.database, r.argv)
	switch {
	case refusal != nil:
		return Call{}, refusal
	case a.Async:
		return Call{Op: a.Outcome, Beside: a.Outcome.Name}, nil
	case a.TimeoutMs == 0:
		return Call{Op: a.Outcome}, nil
	}
	a.viewer = r.who.Account
	return Call{Wait: &a}, nil
}

// parseGrant parses SESSION.GRANT, which has no options.
func parseGrant(r request) (Call, *command.Reply) {
	r.argv = r.argv[:3]
	return parseAwait(r)
}

func parseLockList(r request) (Call, *command.Reply) {
	op, refusal := List(r.argv)
	if refusal != nil || r.who.Account.UsesAll() {
		return Call{Op: op}, refusal
	}
	list := op.(command.LockList)
	page := func(cursor string) command.Op {
		list.Cursor = cursor
		return list
	}
	return Call{Wait: filteredList{page, list.Cursor, "locks", r.who.Account}}, nil
}

// parseCandidates parses ELECTION.CANDIDATES, which returns the waiters of LOCK.INFO.
func parseCandidates(r request) (Call, *command.Reply) {
	op, refusal := Info(r.database, r.argv)
	return Call{Op: op, answer: func(reply command.Reply) command.Reply {
		waiters, found := reply.Lookup("waiters")
		if !found {
			return command.Array()
		}
		return waiters
	}}, refusal
}

// secretBytes is the entropy of a session secret.
const secretBytes = 16

// parseOpen parses SESSION.OPEN. Only the hash of the session's secret goes into the log.
func parseOpen(r request) (Call, *command.Reply) {
	random := make([]byte, secretBytes)
	rand.Read(random) // cannot fail: without random bytes the runtime ends the process
	secret := hex.EncodeToString(random)
	op, refusal := OpenSession(r.argv, HashSecret([]byte(secret)))
	return Call{Op: op, answer: func(reply command.Reply) command.Reply {
		reply.Elements = append([]command.Reply{text("secret"), text(secret)}, reply.Elements...)
		return reply
	}}, refusal
}

func parseRenew(r request) (Call, *command.Reply) {
	op, refusal := RenewSession(r.argv)
	return Call{Op: op, Renews: op.By.Session}, refusal
}

// parseMark parses SESSION.MARK. The log has no op that only carries a request number, so this is a
// release without a name, which the state machine refuses after it has checked the number.
func parseMark(r request) (Call, *command.Reply) {
	by, refusal := parseCredentials(r.argv[1], r.argv[2])
	o := &options{command: "SESSION.MARK", left: r.argv[3:]}
	o.check(refusal)
	var number Numbering
	for o.more() {
		if !number.option(o) {
			o.unknown()
		}
	}
	if number.Number == 0 {
		o.fail(errorf("SESSION.MARK needs REQUEST n; see HELP SESSION.MARK"))
	}
	accepted := func(reply command.Reply) command.Reply {
		// The mark also moves if another request has used the number.
		if reply.Code == command.CodeGeneric || reply.Code == command.CodeConflict {
			return command.OK()
		}
		return reply
	}
	return Call{Op: number.Wrap(by, command.HoldRelease{By: by}), filter: accepted}, o.problem()
}

func parseEventsRead(r request) (Call, *command.Reply) {
	var applied uint64
	if string(r.argv[1]) == "$" { // Status costs more than the rest of an idle watch's probe
		applied = r.service.node.Status().AppliedIndex
	}
	f, refusal := ReadEvents(r.argv, applied)
	if !r.who.Account.UsesAll() {
		f.Filter.within = r.who.Account
	}
	return Call{Wait: &f}, refusal
}

func listPools([][]byte) (command.Op, *command.Reply) { return command.PoolList{}, nil }

func parsePoolTable(r request) (Call, *command.Reply) {
	f, refusal := PoolTable(r.argv)
	if refusal != nil || f.Block == 0 {
		return Call{Op: f.Table}, refusal
	}
	return Call{Wait: &f}, nil
}

// logged returns a call that logs an operator's action once it has succeeded.
func (r request) logged(op command.Op, action string, fields ...any) Call {
	return Call{Op: op, answer: func(reply command.Reply) command.Reply {
		r.service.logger.Warn("an operator "+action, append(fields, "by", r.who.actor())...)
		return reply
	}}
}

func parseKill(r request) (Call, *command.Reply) {
	op, refusal := KillSession(r.argv, r.who.actor())
	return r.logged(op, "killed a session",
		"session", op.Session.String(), "reason", op.Reason, "now", op.Now), refusal
}

var parsePin = onPool(PinPartition, "pinned a partition")

// onPool parses an operator's command on a pool, which is logged as the given action.
func onPool(parse opParser, action string) parser {
	return func(r request) (Call, *command.Reply) {
		op, refusal := parse(r.argv)
		if refusal != nil {
			return Call{}, refusal
		}
		pool, _ := command.PoolOf(op)
		return r.logged(op, action, "pool", pool), nil
	}
}
