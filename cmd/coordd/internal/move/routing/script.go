package routing

import (
	"strings"

	"github.com/coordd/coordd/cmd/coordd/internal/move"
	"github.com/coordd/coordd/fsm/command"
)

// Script has the commands of a Lua script and the ways in which it forms their names. It covers all
// branches, also those that a run does not take. It is immutable.
type Script struct {
	calls   []call
	renewal Renewal
	selects bool // it calls SELECT
}

// call is one name in one redis.call.
type call struct {
	command, name template
	length        int // of the command with its arguments
}

// template is a string that a script forms by concatenation. Only its last term can be unknown.
type template []term

type term struct {
	kind  kind
	text  string // of a constant
	index int    // of an element of KEYS or ARGV, from 1; 0 for any
}

// Access is a use of a key or channel.
type Access struct {
	Command string // in lower case; empty if it is unknown
	Length  int    // of the command with its arguments
	// Name is the whole name if Complete is set, and otherwise its known beginning.
	Name     []byte
	Complete bool
	// Guessed is set if the script picks the name from ARGV in a way that is not known, so that Name
	// may be a value.
	Guessed bool
}

// scriptInputs returns KEYS and ARGV.
func scriptInputs(argv [][]byte) (keys, arguments [][]byte) {
	keys, _ = move.NamesOf("eval", argv)
	return keys, argv[min(3+len(keys), len(argv)):]
}

// Accesses calls visit for each name that the script may use in a request. visit must not keep the
// name.
func (s *Script) Accesses(argv [][]byte, visit func(Access)) { s.accesses(argv, true, visit) }

func (s *Script) accesses(argv [][]byte, withDeclared bool, visit func(Access)) {
	keys, arguments := scriptInputs(argv)
	var buffer []byte
	for _, c := range s.calls {
		first := c.name[0]
		if first.kind == key && len(c.name) == 1 && !withDeclared {
			continue
		}
		a := Access{Command: c.command[0].text, Length: c.length}
		if len(c.command) > 1 || c.command[0].kind != constant {
			a.Command = ""
			if text, complete := c.command.expand(nil, keys, arguments); complete {
				a.Command = string(text)
			}
		}
		a.Command = strings.ToLower(a.Command)
		starts := [][]byte{[]byte(first.text)}
		if first.kind == key || first.kind == argument {
			starts = first.elements(keys, arguments)
			a.Guessed = first.kind == argument && first.index == 0
		}
		for _, start := range starts {
			buffer, a.Complete = c.name[1:].expand(appendName(buffer[:0], start), keys, arguments)
			a.Name, a.Complete = buffer, a.Complete && first.kind != unknown
			visit(a)
		}
	}
}

// elements returns the inputs that a term may stand for.
func (t term) elements(keys, arguments [][]byte) [][]byte {
	from := keys
	if t.kind == argument {
		from = arguments
	}
	if t.index == 0 {
		return from
	}
	return from[min(t.index-1, len(from)):min(t.index, len(from))]
}

// expand appends the known beginning of the string.
func (t template) expand(to []byte, keys, arguments [][]byte) (text []byte, complete bool) {
	for _, each := range t {
		switch elements := each.elements(keys, arguments); {
		case each.kind == constant:
			to = append(to, each.text...)
		case each.index > 0 && len(elements) == 1:
			to = appendName(to, elements[0])
		default:
			return to, false
		}
	}
	return to, true
}

// appendName does not copy more of a large value than a name can have.
func appendName(to, text []byte) []byte {
	return append(to, text[:min(len(text), command.MaxNameBytes+1)]...)
}
