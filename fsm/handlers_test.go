package fsm

import (
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// Every kind has either a write or a read handler. Transactions and scripts have both.
func TestEveryKindHasAHandler(t *testing.T) {
	for _, op := range goldenOps(t) {
		writes, reads := handlerOf(op).write != nil, handlerOf(op).read != nil
		switch op.(type) {
		case command.Transaction, command.Script, command.Confined, command.GlobConfined:
			if !writes || !reads {
				t.Errorf("%s lacks a handler: writes %t, reads %t", op.Kind().Word(), writes, reads)
			}
		case command.Restricted: // executeRestricted unwraps it
		case command.HeldUp, command.Late: // runCommand unwraps them
		default:
			if reads != op.ReadOnly() || writes == op.ReadOnly() {
				t.Errorf("%s is read-only: %t; its handler writes %t, reads %t",
					op.Kind().Word(), op.ReadOnly(), writes, reads)
			}
		}
	}
}

// Which kinds are metered decides outcomes in the log, so it is fixed for released versions.
func TestMeteredKinds(t *testing.T) {
	firstVersion := map[command.Kind]uint32{
		command.KindTransaction: versions.Metering, command.KindScript: versions.Metering,
		command.KindDelete: versions.Metering, command.KindMultiSet: versions.Metering,
		command.KindScan: versions.Metering, command.KindKeys: versions.Metering,
		command.KindMultiGet: versions.Capacity, command.KindExists: versions.Capacity,
		command.KindRevisions: versions.Capacity,
	}
	for _, op := range goldenOps(t) {
		want := firstVersion[op.Kind()]
		if command.SinceOf(op) > versions.Initial && op.Kind() != command.KindRestricted {
			want = versions.Metering
		}
		switch op.(type) {
		case command.PoolJoinStarting, command.PoolStarted, command.ForceUnlockIf, command.HeldUp,
			command.Late, command.HoldAcquireOwned, command.HoldAbandon, command.UnlessStale,
			command.JobAcquire, command.JobDone, command.JobForget, command.JobMark, command.JobRemove,
			command.PoolIf, command.PoolJoinNumbered:
			want = 0
		}
		if got := handlerOf(op).meteredFrom; got != want {
			t.Errorf("%s is metered from version %d, want %d", op.Kind().Word(), got, want)
		}
	}
}
