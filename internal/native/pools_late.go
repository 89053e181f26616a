package native

import "github.com/coordd/coordd/fsm/command"

// ifSupported returns an op that a late copy cannot repeat, or the plain op while the cluster's
// machine version lacks it. A node that has just started or resumed catches up first, because it
// may not know the cluster's version yet.
func (r request) ifSupported(protected, plain command.Op) (command.Op, *command.Reply) {
	supported := func() bool {
		return r.service.node.Status().MachineVersion >= command.SinceOf(protected)
	}
	if supported() {
		return protected, nil
	}
	if err := r.service.catchUp(r.service.killed, r.who.Pipeline); err != nil {
		return nil, new(Refusal(err))
	}
	if supported() {
		return protected, nil
	}
	return plain, nil
}

// poolCondition is the option DELETIONS, VERSION or EPOCH of a command.
type poolCondition struct {
	given bool
	op    command.PoolIf
}

// apply returns the op of a command that o has parsed, or its error.
func (c poolCondition) apply(r request, o *options, op command.Op) (command.Op, *command.Reply) {
	if !c.given || o.failed {
		return op, o.problem()
	}
	c.op.Op = op
	return r.ifSupported(c.op, op)
}
