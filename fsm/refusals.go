package fsm

import (
	"github.com/coordd/coordd/fsm/command"
)

func reservedError(name string) command.Reply {
	return command.Errorf(command.CodeReserved,
		"%s: names that begin with '%s' are reserved and cannot be written",
		quote(name), command.ReservedPrefix)
}
