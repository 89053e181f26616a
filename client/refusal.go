package client

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/coordd/coordd/transport/resp/wire"
)

// refusal makes the error for people of what the cluster answered to a request about a lock.
func refusal(name string, err error) error {
	var refused *ServerError
	var lost *LostError
	var over *waitError
	details := detailsOf(err)
	switch {
	case errors.As(err, &lost), errors.As(err, &over):
		return err
	case !errors.As(err, &refused):
	case refused.Code == "HELD":
		return heldError(name, details)
	case refused.Code == "DEADLOCK":
		return deadlockError(name, details)
	case refused.Code == "CONFLICT":
		return &ConflictError{
			Name: cmp.Or(details.Name, name), Mode: Mode(details.Mode), Limit: details.Limit,
			Used: details.Used, Permits: details.Permits, Text: refused.Text,
		}
	case refused.Code == "NOTHELD":
		return &LostError{Name: name, Reason: LossReason(cmp.Or(details.Reason, "not_held")),
			cause: err}
	}
	return fmt.Errorf("lock %q: %w", name, err)
}

func heldError(name string, d errorDetails) *HeldError {
	return &HeldError{
		Name: cmp.Or(d.Name, name), Mode: Mode(d.Mode), Holder: cmp.Or(d.Holder, "another"),
		Session: d.Session, Owner: d.Owner, Client: d.Client, Metadata: d.Meta, ID: d.Waiter,
		Token: d.Token, Remaining: time.Duration(d.RemainingMs) * time.Millisecond,
		Queued: d.Queued, Holders: d.Holders, Used: d.Used, Limit: d.Limit, Reserved: d.Reserved,
		Until: time.Duration(max(0, d.UntilMs-d.NowMs)) * time.Millisecond, WaitsFor: d.WaitsFor,
	}
}

func deadlockError(name string, details errorDetails) *DeadlockError {
	deadlock := &DeadlockError{Name: cmp.Or(details.Name, name)}
	for _, step := range details.Cycle {
		deadlock.Cycle = append(deadlock.Cycle, DeadlockStep(step))
	}
	return deadlock
}

// lossOf reads what the cluster says of a hold that ended although its holder did not ask for it.
func lossOf(told wire.Value) *LostError {
	f := wire.FieldsOf(told)
	return &LostError{
		Name: f.Text("name"), Token: f.Token("token"), Reason: LossReason(f.Text("reason")),
		Actor: f.Text("actor"), Why: f.Text("why"), Reserved: f.Number("until_ms") != 0,
	}
}
