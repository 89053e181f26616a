package routing

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/yuin/gopher-lua/ast"
	"github.com/yuin/gopher-lua/parse"

	"github.com/coordd/coordd/cmd/coordd/internal/move"
)

// The limits bound the work on one script. What exceeds them is unknown.
const (
	maxScriptBytes  = 1 << 20
	maxAlternatives = 32
	maxTerms        = 8
)

type kind uint8

const (
	unknown kind = iota
	constant
	key      // an element of KEYS
	argument // an element of ARGV

	keysTable
	argumentsTable
	global        // text is its path, such as "redis.call"
	concatenation // of two operands
	choice        // any of the operands: a variable, "and" or "or"
	function      // the operands are its parameters
	table         // the operands are its elements
)

// value is what an expression may evaluate to, regardless of the order of statements.
type value struct {
	term
	operands  []*value
	templates []template // the result of forms
}

// analyzer follows strings through variables, parameters, concatenations and table constructors. It
// reads the syntax tree, because coordd's compiler refuses many scripts that stay in Redis.
type analyzer struct {
	scopes []map[string]*value
	calls  [][]*value // the arguments of each redis.call
}

// Analyze examines the text of a script. It returns nil if the text is invalid or exceeds 1 MiB.
func Analyze(source []byte) *Script {
	if len(source) > maxScriptBytes {
		return nil
	}
	if bytes.HasPrefix(source, []byte("#!")) {
		_, source, _ = bytes.Cut(source, []byte("\n"))
	}
	statements, err := parse.Parse(bytes.NewReader(source), "script")
	if err != nil {
		return nil
	}
	var a analyzer
	a.block(statements, nil)
	script, seen := &Script{renewal: parseRenewal(source)}, map[string]bool{}
	for _, arguments := range a.calls {
		for _, name := range arguments[0].forms() {
			script.selects = script.selects || strings.EqualFold(name[0].text, "select")
			for _, operand := range nameOperands(name, arguments) {
				for _, form := range operand.forms() {
					if id := fmt.Sprint(name, form); !seen[id] {
						seen[id] = true
						script.calls = append(script.calls, call{name, form, len(arguments)})
					}
				}
			}
		}
	}
	return script
}

// nameOperands returns the arguments of a call that are keys or channels.
func nameOperands(name template, arguments []*value) (names []*value) {
	// Each argument gets a placeholder of its own, in which constants keep their text.
	argv, byPlaceholder := make([][]byte, len(arguments)), map[*byte]*value{}
	for i, each := range arguments {
		argv[i] = []byte(cmp.Or(each.text, "?"))
		byPlaceholder[&argv[i][0]] = each
	}
	argv[0] = []byte(strings.ToLower(name[0].text))
	keys, known := move.NamesOf(string(argv[0]), argv)
	if slices.Contains(laterKeys, string(argv[0])) {
		return arguments[1:]
	}
	if !known || len(name) > 1 {
		at := min(1, len(arguments)-1) // redis.call(unpack(x)) has one argument
		return arguments[at : at+1]
	}
	for _, placeholder := range keys {
		names = append(names, byPlaceholder[&placeholder[0]])
	}
	return names
}

// forms returns the strings that a value may be. There is at least one.
func (v *value) forms() []template {
	if v.templates != nil {
		return v.templates
	}
	v.templates = []template{{{kind: unknown}}} // also for a variable that depends on itself
	var all []template
	add := func(t template) {
		if len(all) <= maxAlternatives &&
			!slices.ContainsFunc(all, func(old template) bool { return slices.Equal(old, t) }) {
			all = append(all, t)
		}
	}
	switch v.kind {
	case constant, key, argument:
		add(template{v.term})
	case choice:
		for _, operand := range v.operands {
			for _, form := range operand.forms() {
				add(form)
			}
		}
	case concatenation:
		for _, left := range v.operands[0].forms() {
			for _, right := range v.operands[1].forms() {
				add(concatenate(left, right))
			}
		}
	}
	if len(all) > maxAlternatives {
		all[maxAlternatives] = v.templates[0]
	}
	if len(all) > 0 {
		v.templates = all
	}
	return v.templates
}

func concatenate(left, right template) template {
	if left[len(left)-1].kind == unknown {
		return left
	}
	both := slices.Concat(left, right)
	if len(both) > maxTerms {
		both = append(both[:maxTerms-1], term{kind: unknown})
	}
	return both
}

func compound(k kind, operands ...*value) *value {
	return &value{term: term{kind: k}, operands: operands}
}

// origin returns the first value of a variable, which identifies functions and tables.
func (v *value) origin() *value {
	for range maxAlternatives { // variables can form a cycle
		if v.kind != choice || len(v.operands) == 0 {
			break
		}
		v = v.operands[0]
	}
	return v
}

// element returns an element of a table by its index from 1, or any element for 0.
func (v *value) element(index int) *value {
	switch v = v.origin(); {
	case v.kind == keysTable:
		return &value{term: term{kind: key, index: index}}
	case v.kind == argumentsTable:
		return &value{term: term{kind: argument, index: index}}
	case v.kind == table && index > 0 && index <= len(v.operands):
		return v.operands[index-1]
	}
	return new(value)
}

// block walks statements in a new scope that has the given variables.
func (a *analyzer) block(statements []ast.Stmt, names []string, values ...*value) {
	a.scopes = append(a.scopes, map[string]*value{})
	a.declare(names, values)
	for _, statement := range statements {
		a.statement(statement)
	}
	a.scopes = a.scopes[:len(a.scopes)-1]
}

func (a *analyzer) declare(names []string, values []*value) {
	for i, name := range names {
		variable := compound(choice)
		if i < len(values) {
			variable.operands = []*value{values[i]}
		}
		a.scopes[len(a.scopes)-1][name] = variable
	}
}

func (a *analyzer) statement(statement ast.Stmt) {
	switch s := statement.(type) {
	case *ast.LocalAssignStmt:
		a.declare(s.Names, a.expressions(s.Exprs...))
	case *ast.AssignStmt:
		values := a.expressions(s.Rhs...)
		for i, target := range a.expressions(s.Lhs...) {
			if target.kind == choice && i < len(values) {
				target.operands = append(target.operands, values[i])
			}
		}
	case *ast.FuncCallStmt:
		a.expression(s.Expr)
	case *ast.FuncDefStmt:
		a.expression(s.Func)
	case *ast.ReturnStmt:
		a.expressions(s.Exprs...)
	case *ast.DoBlockStmt:
		a.block(s.Stmts, nil)
	case *ast.WhileStmt:
		a.expression(s.Condition)
		a.block(s.Stmts, nil)
	case *ast.RepeatStmt:
		a.block(append(s.Stmts, &ast.ReturnStmt{Exprs: []ast.Expr{s.Condition}}), nil)
	case *ast.IfStmt:
		a.expression(s.Condition)
		a.block(s.Then, nil)
		a.block(s.Else, nil)
	case *ast.NumberForStmt:
		a.expressions(s.Init, s.Limit, s.Step)
		a.block(s.Stmts, []string{s.Name})
	case *ast.GenericForStmt:
		a.block(s.Stmts, s.Names, new(value), a.expressions(s.Exprs...)[0])
	}
}

func (a *analyzer) expressions(expressions ...ast.Expr) []*value {
	values := make([]*value, len(expressions))
	for i, e := range expressions {
		values[i] = a.expression(e)
	}
	return values
}

func (a *analyzer) expression(expression ast.Expr) *value {
	switch e := expression.(type) {
	case *ast.StringExpr:
		return &value{term: term{kind: constant, text: e.Value}}
	case *ast.NumberExpr:
		return &value{term: term{kind: constant, text: e.Value}}
	case *ast.IdentExpr:
		return a.lookup(e.Value)
	case *ast.AttrGetExpr:
		object, field := a.expression(e.Object).origin(), a.expression(e.Key)
		if object.kind == global && !strings.Contains(object.text, ".") {
			return &value{term: term{kind: global, text: object.text + "." + field.text}}
		}
		index, _ := strconv.Atoi(field.text) // 0 unless it is a constant
		return object.element(max(index, 0))
	case *ast.StringConcatOpExpr:
		return compound(concatenation, a.expressions(e.Lhs, e.Rhs)...)
	case *ast.LogicalOpExpr:
		operands := a.expressions(e.Lhs, e.Rhs)
		if e.Operator == "and" {
			return operands[1]
		}
		return compound(choice, operands...)
	case *ast.FuncCallExpr:
		return a.call(e)
	case *ast.FunctionExpr:
		f := compound(function)
		for range e.ParList.Names {
			f.operands = append(f.operands, compound(choice))
		}
		a.block(e.Stmts, e.ParList.Names, f.operands...)
		return f
	case *ast.TableExpr:
		t := compound(table)
		for _, field := range e.Fields {
			element := a.expressions(field.Key, field.Value)[1]
			if field.Key == nil {
				t.operands = append(t.operands, element)
			}
		}
		return t
	case *ast.RelationalOpExpr:
		a.expressions(e.Lhs, e.Rhs)
	case *ast.ArithmeticOpExpr:
		a.expressions(e.Lhs, e.Rhs)
	case *ast.UnaryNotOpExpr:
		a.expression(e.Expr)
	case *ast.UnaryMinusOpExpr:
		a.expression(e.Expr)
	case *ast.UnaryLenOpExpr:
		a.expression(e.Expr)
	}
	return new(value)
}

func (a *analyzer) lookup(name string) *value {
	for _, scope := range slices.Backward(a.scopes) {
		if variable := scope[name]; variable != nil {
			return variable
		}
	}
	switch name {
	case "KEYS":
		return compound(keysTable)
	case "ARGV":
		return compound(argumentsTable)
	}
	return &value{term: term{kind: global, text: name}}
}

func (a *analyzer) call(e *ast.FuncCallExpr) *value {
	called, arguments := a.expression(e.Func).origin(), a.expressions(e.Args...)
	if e.Receiver != nil {
		called = &value{term: term{kind: global, text: "string." + e.Method}}
		arguments = slices.Insert(arguments, 0, a.expression(e.Receiver))
	}
	if called.kind == function {
		for i, parameter := range called.operands[:min(len(called.operands), len(arguments))] {
			parameter.operands = append(parameter.operands, arguments[i])
		}
	}
	if called.kind != global || len(arguments) == 0 {
		return new(value)
	}
	first := arguments[0].origin()
	switch called.text {
	case "redis.call", "redis.pcall", "server.call", "server.pcall":
		if first.kind == table && len(first.operands) > 0 {
			arguments = first.operands // from unpack
		}
		a.calls = append(a.calls, arguments)
	case "tostring":
		return arguments[0]
	case "unpack", "ipairs", "pairs":
		if first.kind == table {
			return first
		}
		return first.element(0)
	case "string.format":
		start, rest, _ := strings.Cut(first.text, "%")
		if first.kind == constant {
			tail := new(value)
			if strings.HasPrefix(rest, "s") && len(arguments) > 1 {
				tail = compound(concatenation, arguments[1], tail)
			}
			return compound(concatenation, &value{term: term{kind: constant, text: start}}, tail)
		}
	}
	return new(value)
}
