package recovery

import (
	"fmt"
	"runtime/debug"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/hashicorp/raft"
)

// PanicError reports that the state machine panicked at a log entry. This is a bug, and every node
// of the same build hits it at that entry, on every start.
type PanicError struct {
	// Index is the index of the entry.
	Index uint64
	// Command gives the position and kind of the command, as in "command 2 of 3 (set)". It is empty if
	// the panic occurred before the first command.
	Command string
	// Keys are the keys and locks of the command. Error omits them, because clients may see its text.
	Keys []string
	// Cause is the value of the panic, and Stack the stack at which it was raised.
	Cause any
	Stack string
}

// Error implements error.
func (e *PanicError) Error() string {
	where := fmt.Sprintf("log entry %d", e.Index)
	if e.Command != "" {
		where += ", " + e.Command
	}
	return fmt.Sprintf("the state machine panicked at %s: %v", where, e.Cause)
}

// Apply is Machine.ApplyDraft for a command entry, but returns a panic as a *PanicError in the
// result's Fatal. After any Fatal the machine must not be used.
func Apply(machine *fsm.Machine, entry *raft.Log) (applied fsm.Draft) {
	defer func() {
		if cause := recover(); cause != nil {
			failure := &PanicError{Index: entry.Index, Cause: cause, Stack: string(debug.Stack())}
			if position, ok := machine.InterruptedAt(); ok {
				failure.describe(entry.Data, position)
			}
			applied.Index, applied.Fatal = entry.Index, failure
		}
	}()
	return machine.ApplyDraft(entry.Index, entry.Term, entry.Data)
}

func (e *PanicError) describe(data []byte, position int) {
	entry, err := command.DecodeEntry(data)
	if err != nil || position >= len(entry.Commands) {
		return
	}
	op := entry.Commands[position].Op
	e.Command = fmt.Sprintf("command %d of %d (%s)", position+1, len(entry.Commands), op.Kind().Word())
	names, _ := command.NamesOf(op)
	for _, name := range names {
		e.Keys = append(e.Keys, name.Key)
	}
}
