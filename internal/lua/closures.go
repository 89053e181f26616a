package lua

import (
	"github.com/coordd/coordd/fsm/script"
	"github.com/yuin/gopher-lua/ast"
)

// frame holds the slots of the function that is being compiled. A program that is not extended has
// one frame for all its functions.
type frame struct {
	outer *frame
	names []string // by slot

	captures []uint32            // the slots that refer to variables of outer
	captured []script.Expression // those variables
	slotOf   map[symbol]uint32   // for each variable of an enclosing function that is captured

	hasVarargs  bool
	usesVarargs bool
	arg         symbol // the hidden local of a function with varargs
	usesArg     bool
}

// requireExtended refuses a construct that the basic format lacks, so that compileAny falls back to
// the extended one.
func (c *compiler) requireExtended(line int, construct string) {
	if !c.program.Extended {
		unsupported(line, construct)
	}
}

func (f *frame) addSlot(line int, name string) uint32 {
	if len(f.names) >= script.MaxFrameSlots {
		refuse(line, "a function has more than %d variables", script.MaxFrameSlots)
	}
	f.names = append(f.names, name)
	return uint32(len(f.names) - 1)
}

// variable compiles the use of a variable of this function or of an enclosing one.
func (c *compiler) variable(line int, name string, found symbol) script.Expression {
	if found == found.frame.arg {
		found.frame.usesArg = true
	}
	return c.frame.variable(line, name, found)
}

// variable captures an outer variable in every function between its declaration and f.
func (f *frame) variable(line int, name string, found symbol) script.Expression {
	if found.frame == f {
		return script.Expression{Op: script.Variable, Place: found.slot}
	}
	slot, captured := f.slotOf[found]
	if !captured {
		slot = f.addSlot(line, name)
		f.slotOf[found] = slot
		f.captures = append(f.captures, slot)
		f.captured = append(f.captured, f.outer.variable(line, name, found))
	}
	return script.Expression{Op: script.Variable, Place: slot}
}

func (c *compiler) varargs(line int) script.Expression {
	if !c.frame.hasVarargs {
		refuse(line, "cannot use '...' outside a vararg function near '...'")
	}
	c.frame.usesVarargs = true
	return script.Expression{Op: script.Varargs}
}

// closure compiles a function definition.
func (c *compiler) closure(function *ast.FunctionExpr, parameters []string) script.Expression {
	line, loops := function.Line(), c.loops
	f := &frame{outer: c.frame, slotOf: map[symbol]uint32{}, hasVarargs: function.ParList.HasVargs}
	c.frame, c.loops = f, 0
	c.push()
	for _, parameter := range parameters {
		c.declare(line, parameter)
	}
	if f.hasVarargs {
		f.arg = symbol{frame: f, slot: c.declare(line, "arg")}
	}
	body := c.statements(function.Stmts)
	c.pop()
	c.frame, c.loops = f.outer, loops

	index := len(c.program.Closures)
	if index >= script.MaxClosures {
		refuse(line, "the script has more than %d functions", script.MaxClosures)
	}
	c.program.Closures = append(c.program.Closures, script.Closure{
		Slots: uint32(len(f.names)), Parameters: uint32(len(parameters)), Captures: f.captures,
		ArgTable: f.usesArg && !f.usesVarargs, // Lua 5.1 leaves arg nil in a function that uses "..."
		Body:     body, Names: f.names,
	})
	return script.Expression{Op: script.MakeClosure, Place: uint32(index), Operands: f.captured}
}

// localFunction declares the variable before the function, which can therefore call itself.
func (c *compiler) localFunction(name string, function *ast.FunctionExpr) []script.Statement {
	slot := c.declare(function.Line(), name)
	return []script.Statement{
		{Op: script.Local, Slots: []uint32{slot}},
		{
			Op: script.Assign, Targets: []script.Expression{{Op: script.Variable, Place: slot}},
			Expressions: []script.Expression{c.expression(function)},
		},
	}
}

// functionStatement compiles "function a.b() end" and "function a:b() end" to an assignment.
func (c *compiler) functionStatement(s *ast.FuncDefStmt) script.Statement {
	target, parameters := s.Name.Func, s.Func.ParList.Names
	if target == nil {
		key := &ast.StringExpr{Value: s.Name.Method}
		key.SetLine(s.Line())
		target = &ast.AttrGetExpr{Object: s.Name.Receiver, Key: key}
		target.SetLine(s.Line())
		parameters = append([]string{"self"}, parameters...)
	}
	return script.Statement{
		Op: script.Assign, Targets: c.targets([]ast.Expr{target}),
		Expressions: []script.Expression{c.closure(s.Func, parameters)},
	}
}
