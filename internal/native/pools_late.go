package native

import "github.com/coordd/coordd/fsm/command"

// poolCondition is the option DELETIONS, VERSION or EPOCH of a command.
type poolCondition struct {
	given bool
	op    command.PoolIf
}

// apply returns the op of a command that o has parsed, or its error.
func (c poolCondition) apply(o *options, op command.Op) (command.Op, *command.Reply) {
	if !c.given || o.failed {
		return op, o.problem()
	}
	c.op.Op = op
	return c.op, nil
}
