package script

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"sync"

	"github.com/coordd/coordd/fsm/command"
)

// Run runs a program. The program must come from Decode, or have passed Validate. keys and arguments are KEYS and ARGV; what they point at is neither
// changed nor kept. The reply is that of the script; a failure of the script, or going beyond the budget, is an error reply. When a Redis command
// answers Again, the script stops at once and Run answers Again.
func Run(program *Program, keys, arguments [][]byte, caller Caller, budget Budget) command.Reply {
	reply, _ := RunWhole(program, keys, arguments, caller, budget)
	return reply
}

// RunWhole is Run, and reports whether the run ended because of something that Redis would have
// done: it went beyond the budget, or called a command that the caller lacks.
func RunWhole(
	program *Program, keys, arguments [][]byte, caller Caller, budget Budget,
) (reply command.Reply, refused bool) {
	if program.Extended && !budget.Extended {
		return command.Errorf(command.CodeGeneric, "the script needs machine version %d; nothing of it "+
			"was done", command.VersionCapacity), true
	}
	r := runners.Get().(*runner)
	defer r.rest()
	r.program, r.caller, r.budget, r.limit, r.replyBytes = program, caller, budget, budget, budget.Bytes
	r.mainSlots = slices.Grow(r.mainSlots[:0], int(program.Slots))[:program.Slots]
	r.frame = frame{slots: r.mainSlots, names: program.Trace.Names}
	r.toldAt = budget.Steps
	r.measurer, _ = caller.(Measurer)
	r.inputs(keys, arguments)
	defer func() {
		switch cause := recover().(type) {
		case nil:
		case *stopped:
			reply, refused = cause.reply, cause.refused
		case *scriptError:
			reply = r.uncaught(cause)
		default:
			panic(cause)
		}
		r.tellSteps()
	}()
	result := r.block(program.Main)
	if r.tail != nil {
		result.values = r.callClosure(0, r.takeTail(), result.values)
	}
	if result.flow != flowReturn || len(result.values) == 0 {
		return command.Nil(), false
	}
	return r.reply(result.values[0], 0), false
}

// Metered is a Caller that is told how many more steps of the budget a run has taken: now and then,
// and at its end.
type Metered interface {
	Spent(steps int)
}

// tellEvery is after how many steps a Metered caller is told.
const tellEvery = 2048

func (r *runner) tellSteps() {
	steps := r.toldAt - max(r.budget.Steps, 0)
	r.toldAt -= steps
	if metered, is := r.caller.(Metered); is {
		metered.Spent(steps)
	}
}

// runners keeps the memory of runs that are over.
var runners = sync.Pool{New: func() any { return new(runner) }}

// runner is one run.
type runner struct {
	toldAt int // budget.Steps when the caller was told last

	program    *Program
	caller     Caller
	measurer   Measurer // may be nil
	budget     Budget   // what is left
	limit      Budget
	replyBytes int
	mainSlots  []value
	keys       *table
	arguments  *table
	function   *Function // the one that runs, nil for the main program

	frame    // of the closure that runs, or else of the main program
	calls    []activeCall
	closures []*closure
	cells    []value // captured variables
	held     int     // bytes of the budget that active calls return when they end

	// site is the call of the library function that runs. Error messages take its name from there.
	site *Expression
	// returning is the last expression that was the only operand of a return statement.
	returning *Expression
	// tail is the closure that the function which is returning calls in its place.
	tail *closure
	// raised is the error that is unwinding the stack. It is nil for everything that pcall must not
	// catch.
	raised *scriptError

	longReplies map[replyText]command.Reply // see textReply

	room     []value  // for lists of values, given out from the front
	argv     [][]byte // of the Redis command that runs
	argument []byte   // the bytes that argv points at
}

// rest lets go of everything the run has made and keeps its memory for another.
func (r *runner) rest() {
	clear(r.mainSlots)
	clear(r.room)
	clear(r.argv)
	*r = runner{
		mainSlots: r.mainSlots[:0], calls: r.calls[:0], room: r.room[:0], argv: r.argv[:0],
		argument: r.argument[:0],
	}
	if cap(r.room) <= maxRoomKept && cap(r.argv) <= maxRoomKept &&
		cap(r.argument) <= maxArgumentKept {
		runners.Put(r)
	}
}

// What a run may leave behind for the next.
const (
	firstRoom       = 128
	maxRoomKept     = 1024
	maxArgumentKept = 16 << 10
)

// list gives out an empty list with room for so many values. Its memory is good until the
// statement ends.
func (r *runner) list(size int) []value {
	used := len(r.room)
	if used+size > cap(r.room) {
		r.room, used = make([]value, 0, max(firstRoom, 2*cap(r.room), size)), 0
	}
	r.room = r.room[:used+size]
	return r.room[used : used : used+size]
}

// release reuses the lists that were given out since the room had this length. Without it a loop
// would need memory for every round.
func (r *runner) release(mark int) {
	if mark < len(r.room) {
		clear(r.room[mark:])
		r.room = r.room[:mark]
	}
}

// condition evaluates the condition of a loop.
func (r *runner) condition(e *Expression) bool {
	mark := len(r.room)
	holds := r.value(e).truthy()
	r.release(mark)
	return holds
}

// one is a list of one value.
func (r *runner) one(v value) []value { return append(r.list(1), v) }

// stopped ends a run from any depth; only Run catches it.
type stopped struct {
	reply   command.Reply
	refused bool // for a reason that Redis does not have
}

// inputs makes KEYS and ARGV. One string holds the bytes of all of them.
func (r *runner) inputs(keys, arguments [][]byte) {
	r.argument = r.argument[:0]
	for _, items := range [2][][]byte{keys, arguments} {
		for _, item := range items {
			r.argument = append(r.argument, item...)
		}
	}
	text := string(r.argument)
	made := make([]value, 0, len(keys)+len(arguments))
	for _, items := range [2][][]byte{keys, arguments} {
		for _, item := range items {
			made = append(made, stringOf(text[:len(item)]))
			text = text[len(item):]
		}
	}
	tables := &[2]table{{list: made[:len(keys):len(keys)]}, {list: made[len(keys):]}}
	r.keys, r.arguments = r.dense(&tables[0]), r.dense(&tables[1])
}

// flow says how a block ended.
type flow byte

const (
	flowNext flow = iota
	flowBreak
	flowReturn
)

// outcome is how a block ended, with what it returned.
type outcome struct {
	flow   flow
	values []value
}

// step takes steps from the budget.
func (r *runner) step(count int) {
	if r.budget.Steps -= count; r.budget.Steps < r.toldAt-tellEvery {
		r.tellSteps()
	}
	if r.budget.Steps < 0 {
		r.stop("steps")
	}
}

// stepText takes the steps of comparing two texts.
func (r *runner) stepText(left, right value) {
	r.step(min(len(left.text), len(right.text)) / 256)
}

// stepLong takes the steps of reading a text as a number or a key.
func (r *runner) stepLong(v value) {
	if r.limit.Whole && v.kind == kindString {
		r.step(len(v.text) / 8)
	}
}

// toNumber is value.toNumber with its steps.
func (r *runner) toNumber(v value) (float64, bool) {
	r.stepLong(v)
	if r.limit.Whole && v.kind == kindString {
		number, ok := parseAsC(v.text)
		r.weighDigits(number)
		return number, ok
	}
	return v.toNumber()
}

// take takes bytes of memory from the budget.
func (r *runner) take(count int) {
	if r.budget.Bytes -= count; r.budget.Bytes < 0 {
		r.stop("bytes of memory")
	}
	r.weigh(count / bytesPerStep)
}

// What a table and an entry of one count for.
const (
	tableBytes = 64
	entryBytes = 48
)

// stop ends the run because of its budget.
func (r *runner) stop(resource string) {
	limits := map[string]int{
		"steps": r.limit.Steps, "bytes of memory": r.limit.Bytes, "bytes of reply": r.limit.Bytes, "Redis commands": r.limit.Calls, "nested calls": r.limit.Depth,
		"nested pattern items": maxMatchDepth,
	}
	left := "what it wrote before stays written"
	if r.limit.Whole {
		left = "nothing of it was done"
	}
	code := command.CodeGeneric
	if r.limit.Weighted {
		code = command.CodeLimit
	}
	text := fmt.Sprintf("%s the script needs more than the %d %s that a script may use; %s",
		code.Prefix(), limits[resource], resource, left)
	panic(&stopped{r.failure([]byte(text), 0), true})
}

// failure adds which script it was, and where.
func (r *runner) failure(text []byte, line uint32) command.Reply {
	full := append([]byte(nil), text...)
	full = append(full, " script: "...)
	full = hex.AppendEncode(full, r.program.Trace.SHA1[:])
	if line > 0 {
		full = append(full, ", on @user_script:"...)
		full = strconv.AppendUint(full, uint64(line), 10)
		full = append(full, '.')
	}
	return errorReply(full)
}

// block runs statements until one of them ends it.
func (r *runner) block(statements []Statement) outcome {
	mark := len(r.room)
	for i := range statements {
		if result := r.statement(&statements[i]); result.flow != flowNext {
			return result
		}
		r.release(mark)
	}
	return outcome{}
}

func (r *runner) statement(s *Statement) outcome {
	r.step(1)
	switch s.Op {
	case Local:
		r.assignLocals(s.Slots, r.values(s.Expressions))
	case Assign:
		r.assign(s.Targets, s.Expressions)
	case If:
		return r.branch(s)
	case While:
		return r.while(s)
	case Repeat:
		return r.repeat(s)
	case NumericFor:
		return r.numericFor(s)
	case ArrayFor:
		return r.arrayFor(s)
	case TableFor:
		return r.tableFor(s)
	case GenericFor:
		return r.genericFor(s)
	case Return:
		if len(s.Expressions) == 1 {
			r.returning = &s.Expressions[0]
		}
		return outcome{flowReturn, r.values(s.Expressions)}
	case Break:
		return outcome{flow: flowBreak}
	case Call:
		r.call(&s.Expressions[0])
	}
	return outcome{}
}

// assignLocals sets the slots to the values; slots without a value become nil.
func (r *runner) assignLocals(slots []uint32, values []value) {
	for i, slot := range slots {
		if i < len(values) {
			r.slots[slot] = values[i]
		} else {
			r.slots[slot] = value{}
		}
	}
}

// target is an assignment's left side, evaluated.
type target struct {
	object value
	key    value
}

// assign evaluates everything first and assigns from right to left, as Lua does.
func (r *runner) assign(targets, expressions []Expression) {
	r.weigh(len(targets))
	evaluated := make([]target, len(targets))
	for i := range targets {
		if t := &targets[i]; t.Op == Index {
			evaluated[i] = target{r.value(&t.Operands[0]), r.value(&t.Operands[1])}
		}
	}
	values := r.values(expressions)
	if t := &targets[0]; t.Op == Index && len(targets) == 1 {
		r.reread(&t.Operands[0], &evaluated[0].object)
		r.reread(&t.Operands[1], &evaluated[0].key)
	}
	for i := len(targets) - 1; i >= 0; i-- {
		var v value
		if i < len(values) {
			v = values[i]
		}
		switch t := &targets[i]; t.Op {
		case Variable:
			*r.variable(t.Place) = v
		case Index:
			r.setIndex(t, evaluated[i], v)
		case Global:
			r.raise(t.Line, "Attempt to modify a readonly table")
		}
	}
}

func (r *runner) setIndex(t *Expression, to target, v value) {
	if to.object.kind != kindTable {
		r.raise(t.Line, "attempt to index "+r.describe(&t.Operands[0], to.object))
	}
	r.checkKey(t.Line, to.key)
	r.stepLong(to.key)
	r.write(to.object.table, to.key, v)
}

// write sets a field, and takes the memory and the steps that this needs.
func (r *runner) write(t *table, key, v value) {
	fields := len(t.fields)
	if t.set(r, key, v) {
		r.take(entryBytes)
		r.weigh(stepsPerItem + stepsPerField*(len(t.fields)-fields))
	}
	r.weighProbes(t)
	if t.layout.moved > 0 {
		r.step(2 * t.layout.moved)
		t.layout.moved = 0
	}
}

// dense prepares a table that has only a list without holes, as Redis makes them.
func (r *runner) dense(t *table) *table {
	if t.exact = r.limit.Whole; t.exact {
		t.layout = denseLayout(len(t.list))
	}
	return t
}

// checkKey refuses what cannot be the key of a field.
func (r *runner) checkKey(line uint32, key value) {
	if key.kind == kindNil {
		r.raise(line, "table index is nil")
	}
	if key.kind == kindNumber && key.number != key.number {
		r.raise(line, "table index is NaN")
	}
}

func (r *runner) branch(s *Statement) outcome {
	for i := range s.Expressions {
		if r.value(&s.Expressions[i]).truthy() {
			return r.block(s.Blocks[i])
		}
	}
	if len(s.Blocks) > len(s.Expressions) {
		return r.block(s.Blocks[len(s.Expressions)])
	}
	return outcome{}
}
