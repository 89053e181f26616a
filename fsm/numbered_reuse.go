package fsm

import (
	"encoding/binary"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// From machine version 14 on, the result of a numbered op is stored with the op's fingerprint, so
// that a different request with the same number does not receive it.

// fingerprintOf hashes what a retry must repeat. It leaves out durations, which a client may
// recompute for each attempt, and the order of names. The hash is part of the state.
func fingerprintOf(op command.Op) uint64 {
	kind := uint64(op.Kind())
	ofHold := func(name string, hold command.HoldRef) uint64 {
		return link(kind, xxhash.Sum64String(name),
			uint64(hold.Token), hold.Waiter.Index, uint64(hold.Waiter.Offset))
	}
	switch op := op.(type) {
	case command.HoldAcquire:
		return fingerprintOfAcquire(&op)
	case command.JobAcquire:
		return link(fingerprintOfAcquire(&op.Acquire),
			xxhash.Sum64String(op.Run.Tick), uint64(op.Run.PeriodMilliseconds))
	case command.HoldRenew:
		return ofHold(op.Name, op.Hold)
	case command.HoldRelease:
		return ofHold(op.Name, op.Hold)
	case command.HoldDescribe:
		return link(ofHold(op.Name, op.Hold), xxhash.Sum64(op.Metadata))
	case command.ElectionTransfer:
		return link(ofHold(op.Name, op.Hold), xxhash.Sum64String(op.Candidate),
			op.Waiter.Index, uint64(op.Waiter.Offset))
	}
	return kind
}

func fingerprintOfAcquire(op *command.HoldAcquire) uint64 {
	var names uint64
	for _, name := range op.Names {
		names += xxhash.Sum64String(name)
	}
	return link(uint64(command.KindHoldAcquire), names,
		uint64(op.Mode), uint64(op.Permits), uint64(op.Limit))
}

// plainFingerprintOf is fingerprintOf without the run of a job. Before machine version 16, a node
// sends a job's acquire as a plain one, so either can repeat the other.
func plainFingerprintOf(op command.Op) uint64 {
	if job, is := op.(command.JobAcquire); is {
		return fingerprintOfAcquire(&job.Acquire)
	}
	return fingerprintOf(op)
}

// The row format of results is fixed, so the fingerprint uses the field that a result leaves free.
// That of an acquire follows its role in reply. Any other is the index of waiter, with this offset,
// which differs from that of readTag.
const fingerprintTag = 2

// addFingerprint returns the result of op as it is stored.
func (s *state) addFingerprint(r resultRecord, op command.Op) resultRecord {
	switch {
	case !s.atLeast(versions.Retries):
	case r.lock == "":
		r.waiter = command.WaiterID{Index: fingerprintOf(op), Offset: fingerprintTag}
	default:
		role := append(make([]byte, 0, 9), byte(r.role()))
		r.reply = binary.LittleEndian.AppendUint64(role, plainFingerprintOf(op))
	}
	return r
}

// answersOp reports whether the result may belong to op. A result without a fingerprint, which is
// older or was stored by a cancel, is refused only if it is evidently that of another acquire.
func (r resultRecord) answersOp(op command.Op) bool {
	switch {
	case r.lock == "":
		return r.waiter.Offset != fingerprintTag || r.waiter.Index == fingerprintOf(op) ||
			r.waiter.Index == plainFingerprintOf(op)
	case len(r.reply) == 9:
		return binary.LittleEndian.Uint64(r.reply[1:]) == plainFingerprintOf(op)
	}
	acquire, is := op.(command.HoldAcquire)
	return is && slices.Contains(acquire.Names, r.lock)
}

// reusedNumber does not name the first request's lock, which the caller may not be allowed to see.
func reusedNumber(op command.Numbered) command.Reply {
	return command.Errorf(command.CodeConflict, "request number %d of session %s was already used "+
		"for a different request; nothing was done; use a new number", op.Number, op.By.Session).
		With(new(command.Details).Text("reused", "request"))
}
