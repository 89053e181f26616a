package native

import (
	"context"

	"github.com/coordd/coordd/fsm/command"
)

// Pipeline is shared by requests that were read from a connection together, so that they wait only
// once for the node to catch up. The listener resets it to the zero value after each read.
type Pipeline struct {
	synced bool
	err    error
}

// IsResent reports whether a command repeats one that has already run, or asks for a run of a job
// that is done. A limit must not refuse such a command, because its client would conclude that it
// does not hold the lock, or that the run is still due. The arguments are those of Read.
//
// The first attempt may have gone through another node, so IsResent can wait a few
// seconds for this node to catch up. It returns an error if there is no leader.
func (s *Service) IsResent(name string, who Caller, database uint8, argv [][]byte) (bool, error) {
	row := commands[name]
	if !row.effect.grows() || len(argv) < row.minArgs() {
		return false, nil
	}
	call, refusal := row.parse(request{service: s, who: who, database: database, argv: argv})
	if acquisition, waits := call.Wait.(*Acquisition); waits {
		call.Op = acquisition.Wrapped()
	}
	if refusal != nil || !canBeResent(call.Op) {
		return false, nil
	}
	if err := s.catchUp(s.killed, who.Pipeline); err != nil {
		return false, err
	}
	return s.node.IsResent(call.Op), nil
}

func canBeResent(op command.Op) bool {
	switch op := op.(type) {
	case command.Numbered, command.HoldAcquireOwned, command.JobAcquire:
		return true
	case command.HoldAcquire:
		return op.Owner != ""
	}
	return false
}

// catchUp waits until the node has applied what is committed, once per pipeline, which may be nil.
func (s *Service) catchUp(ctx context.Context, pipeline *Pipeline) error {
	if pipeline == nil {
		pipeline = new(Pipeline)
	}
	if !pipeline.synced {
		pipeline.synced, pipeline.err = true, s.node.Sync(ctx)
	}
	return pipeline.err
}
