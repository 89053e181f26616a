package scripts

import (
	"strings"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/redissyntax"
	"github.com/coordd/coordd/fsm/script"
)

// AsDeleteIf returns the op that is equivalent to a compare-and-delete script. It returns false for
// other scripts, and for keys or arguments with which the script could fail.
func (s *Script) AsDeleteIf(database uint8, keys, arguments [][]byte) (command.Op, bool) {
	if !s.compareAndDelete || s.ReadOnly || len(keys) == 0 || len(arguments) == 0 ||
		len(keys[0]) > command.MaxNameBytes || len(arguments[0]) > command.MaxValueBytes {
		return nil, false
	}
	name := command.Name{Database: database, Key: string(keys[0])}
	if strings.HasPrefix(name.Key, command.ReservedPrefix) {
		return nil, false
	}
	return command.DeleteIf{Name: name, Condition: command.IfEqual, Operand: arguments[0]}, true
}

// FastPath is one call of a script that starts with SET NX and returns OK if that succeeds. The SET
// is proposed alone first. If the key exists, the SET has had no effect, and the script runs.
type FastPath struct {
	Set    command.Op // nil while the script often finds its key taken
	script *Script
}

// FastPath returns nil unless the script starts with a plain SET NX for these keys and arguments.
func (s *Script) FastPath(database uint8, keys, arguments [][]byte) *FastPath {
	if len(s.leadingSet) == 0 || s.ReadOnly {
		return nil
	}
	if s.penalty.Load() > 0 {
		return &FastPath{script: s}
	}
	argv := make([][]byte, len(s.leadingSet))
	for i := range s.leadingSet {
		e := &s.leadingSet[i]
		if e.Op == script.Text {
			argv[i] = []byte(e.Text)
			continue
		}
		inputs := keys
		if e.Operands[0].Op == script.Arguments {
			inputs = arguments
		}
		index := int(e.Operands[1].Number)
		if index > len(inputs) {
			return nil
		}
		argv[i] = inputs[index-1]
	}
	op, _, ok := redissyntax.ParseInScript(database, argv, false)
	set, isSet := op.(command.Set)
	if !ok || !isSet || set.Condition != command.IfAbsent || set.Reply != command.SetReplyStatus ||
		strings.HasPrefix(set.Name.Key, command.ReservedPrefix) {
		return nil
	}
	return &FastPath{Set: op, script: s}
}

// Run executes ops, which must consist of the script alone, unless the SET is enough.
func (f *FastPath) Run(
	ops []command.Op, execute func([]command.Op) ([]command.Reply, error),
) ([]command.Reply, error) {
	if f.Set != nil {
		replies, err := execute([]command.Op{f.Set})
		if err != nil || len(replies) == 1 && isOK(replies[0]) {
			return replies, err
		}
		f.script.recordOutcome(false)
		return execute(ops)
	}
	replies, err := execute(ops)
	if err == nil && len(replies) == 1 {
		f.script.recordOutcome(isOK(replies[0]))
	}
	return replies, err
}

// A failed SET costs an extra commit. Each call that finds its key taken adds MissPenalty, each one
// that finds it free subtracts 1, and the SET is tried only without a penalty.
const (
	MissPenalty = 8
	MaxPenalty  = 64
)

func (s *Script) recordOutcome(free bool) {
	before := s.penalty.Load()
	after := min(before+MissPenalty, MaxPenalty)
	if free {
		after = max(before-1, 0)
	}
	if after != before {
		s.penalty.CompareAndSwap(before, after) // losing to a concurrent update is harmless
	}
}

func isOK(reply command.Reply) bool {
	return reply.Type == command.ReplyStatus && string(reply.Text) == "OK"
}
