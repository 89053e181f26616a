package fsm

import (
	"fmt"

	"github.com/coordd/coordd/fsm/command"
)

func reservedError(name string) command.Reply {
	return command.Errorf(command.CodeReserved,
		"%s: names that begin with '%s' are reserved and cannot be written",
		quote(name), command.ReservedPrefix)
}

// quote formats a name for an error message. It escapes unprintable bytes and truncates long names.
func quote(name string) string {
	const limit = 100
	if len(name) > limit {
		name = name[:limit] + "…"
	}
	quoted := fmt.Sprintf("%q", name)
	return "'" + quoted[1:len(quoted)-1] + "'"
}
