package lua

import "github.com/coordd/coordd/fsm/script"

// CompileBasic refuses a script that needs an extended program.
func CompileBasic(source []byte) (*script.Program, Flags, error) {
	return withServerIfPossible(source, (*globals).compileBasic)
}
