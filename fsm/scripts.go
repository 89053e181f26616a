package fsm

import (
	"errors"
	"fmt"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
	"github.com/coordd/coordd/fsm/redissyntax"
	"github.com/coordd/coordd/fsm/script"
)

// runTransaction runs ops as one. An error of one does not stop the others, as in Redis; a watched name that has changed stops all.
func (e *effects) runTransaction(op command.Transaction) command.Reply {
	s := e.m.state
	e.inTransaction = true
	for _, watch := range op.Watches {
		key := keyOf(underlying(watch.Name))
		e.touch(key)
		e.m.tracer.read(watch.Name)
		if s.revisionOf(key) != watch.Revision {
			return command.NilArray()
		}
	}
	e.expect(op.Ops...)
	e.replyBytes = replyFixedCost
	replies := make([]command.Reply, len(op.Ops))
	for i, op := range op.Ops {
		reply := e.m.execute(e, op)
		// Beyond the limit the transaction will be undone. In version 8 its remaining ops still
		// run, because their effort decides which later requests of the entry are deferred.
		if e.replyBytes += replySize(&reply); e.replyBytes <= maxWriteReplyBytes ||
			!s.atLeast(versions.Capacity) {
			replies[i] = reply
		} else if s.atLeast(versions.Isolation) {
			break
		}
	}
	return command.Array(replies...)
}

// readTransaction is runTransaction for ops that only read.
func (v *view) readTransaction(op command.Transaction) command.Reply {
	for _, watch := range op.Watches {
		if v.revision(watch.Name) != watch.Revision {
			return command.NilArray()
		}
	}
	replies := make([]command.Reply, len(op.Ops))
	var spent work
	var size int64
	for i, op := range op.Ops {
		if v.long {
			break // it is read again, on a copy
		}
		if problem := spent.charge(v.s, op); problem != nil {
			replies[i] = *problem
			continue
		}
		replies[i] = v.read(op)
		if size += replySize(&replies[i]); size > maxReplyBytes && v.s.atLeast(versions.Capacity) {
			replies[i] = answerTooLarge()
		}
	}
	return command.Array(replies...)
}

// scriptCaller answers a script's commands.
type scriptCaller struct {
	redissyntax.Scripting // has Lacks, which makes this a script.Lacking

	run    func(command.Op) command.Reply
	within *confinement // nil: it may do everything
	work   *work
	meter  *meter
}

// Spent implements script.Metered.
func (c *scriptCaller) Spent(steps int) {
	c.work.steps += steps
	c.meter.count(effort(steps) * effortOfStep)
}

// Measure implements script.Measurer.
func (c *scriptCaller) Measure(cost int) { c.meter.Measure(cost) }

// Call implements script.Caller.
func (c *scriptCaller) Call(argv [][]byte) command.Reply {
	for _, argument := range argv {
		c.meter.count(effortOfStep + effortOfBytes(len(argument)))
		if c.Version >= versions.Capacity {
			c.meter.count(effortOfArgument + effort(len(argument))*effortOfArgumentByte)
		}
	}
	if c.within != nil && !mayCall(c.within, argv[0], c.meter) {
		return forbidden("run this command")
	}
	op, reply, ok := c.Parse(argv)
	if !ok {
		return reply
	}
	if c.within != nil {
		if refusal := checkAccess(c.within, op, c.meter); refusal != nil {
			return *refusal
		}
	}
	return c.run(op)
}

// runScript runs a script as one command. An error that Redis would raise leaves what the script
// wrote before, as in Redis. What only coordd refuses, a budget or a command that it lacks, leaves
// nothing: the script was written for a server that would have gone on.
func (e *effects) runScript(op command.Script) command.Reply { return e.runWithin(op, nil) }

func (e *effects) runWithin(op command.Script, within *confinement) command.Reply {
	program, err := e.m.programs.decode(op.Program)
	if err != nil {
		if _, ok := errors.AsType[*script.UnknownVersionError](err); ok {
			e.m.entry.fatal = fmt.Errorf("log index %d: %w", e.position.Index, err)
		}
		return badProgram(err)
	}
	defer func(outside bool) { e.inScript = outside }(e.inScript)
	e.inScript = true
	e.m.state.meter.count(effortOfScript)
	budget, before := e.m.state.scriptBudget(), savepoint{}
	if budget.Whole {
		before = e.savepoint()
	}
	reply, refused := script.RunWhole(
		program,
		op.Keys,
		op.Arguments,
		&scriptCaller{
			redissyntax.Scripting{
				Version: e.m.state.version, Database: op.Database, ReadOnly: op.ReadsOnly,
			},
			e.confinedCaller(within),
			within,
			&e.work,
			&e.m.state.meter,
		},
		budget,
	)
	if budget.Whole && (refused || e.refusal != nil) {
		e.undoTo(before)
		if e.refusal != nil {
			reply, e.refusal = *e.refusal, nil
		}
	}
	return reply
}

// runScript runs a script that only reads, outside the log.
func (v *view) runScript(op command.Script) command.Reply { return v.runWithin(op, nil) }

func (v *view) runWithin(op command.Script, within *confinement) command.Reply {
	program, err := v.programs.decode(op.Program)
	if err != nil {
		return badProgram(err)
	}
	moment := v.moment
	defer func() { v.moment = moment }()
	v.moment = "read"
	budget := v.s.scriptBudget()
	var spent work
	may := redissyntax.Scripting{Version: v.s.version, Database: op.Database, ReadOnly: true}
	call := func(called command.Op) command.Reply {
		if problem := spent.charge(v.s, called); problem != nil {
			return *problem
		}
		v.countEffort(effortOfOp)
		return v.read(called)
	}
	caller := &scriptCaller{may, call, within, &spent, &v.s.meter}
	if v.outside != nil && !v.s.frozen { // Apply waits, so a long script starts again on a copy
		short, before := budget, v.bytes
		short.Steps = scriptRows * stepsPerRow
		reply, refused := script.RunWhole(program, op.Keys, op.Arguments, caller, short)
		if !refused || !v.visit(briefRows+1) {
			return reply
		}
		spent, v.bytes = work{}, before
	}
	reply := script.Run(program, op.Keys, op.Arguments, caller, budget)
	if v.outside != nil {
		v.countRows(spent.steps / stepsPerRow)
	} else if !v.s.atLeast(versions.Capacity) {
		v.visit(spent.steps / stepsPerRow) // version 7 counts these steps twice
	}
	return reply
}

func badProgram(err error) command.Reply {
	return command.Errorf(command.CodeMalformed, "the script's program does not decode: %s", err)
}

func (s *reader) scriptSource(op command.ScriptSource) command.Reply {
	record, ok := s.scripts.Get(op.SHA1)
	if !ok {
		return command.Nil()
	}
	return command.Bulk(record.source)
}

func (s *reader) scriptsExist(op command.ScriptExists) command.Reply {
	found := make([]command.Reply, len(op.SHA1s))
	for i, name := range op.SHA1s {
		found[i] = command.Bool(s.scripts.Has(name))
	}
	return command.Array(found...)
}
