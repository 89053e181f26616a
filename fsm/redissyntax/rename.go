package redissyntax

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

func init() {
	register(versions.Capacity, []Command{
		{"rename", 3, Write, 1, 2, 1, "Moves a value to another name, which gets a new token.",
			parseRename(false)},
		{"renamenx", 3, write, 1, 2, 1, "Moves a value to a free name, which gets a new token.",
			parseRename(true)},
	})
}

func parseRename(ifAbsent bool) func(scope, [][]byte) (command.Op, error) {
	return func(at scope, argv [][]byte) (command.Op, error) {
		keys, err := names(at, argv[1:])
		if err != nil {
			return nil, err
		}
		return command.Rename{From: keys[0], To: keys[1], IfAbsent: ifAbsent}, nil
	}
}
