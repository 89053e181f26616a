package client

import (
	"encoding/json"
	"errors"
)

// errorDetails has the fields of all errors that end with a JSON object.
type errorDetails struct {
	Name, Mode, Reason, Reserved          string
	Holder, Session, Owner, Client        string
	Waiter, Meta                          string
	Queued, Holders, Used, Limit, Permits int
	Oldest                                string // of TOOOLD
	Current                               string // of CONFLICT: the value of a pool's condition
	Killed                                string // of NOSESSION: the operator's reason
	Cancel                                bool   // of DONE: the request holds the lock all the same

	Token       uint64 `json:",string"`
	WaitsFor    string `json:"waits_for"`
	RemainingMs int64  `json:"remaining_ms"`
	UntilMs     int64  `json:"until_ms"`
	NowMs       int64  `json:"now_ms"`

	Cycle []struct {
		Session, Owner string
		WaitsFor       string `json:"waits_for"`
		HeldBySession  string `json:"held_by_session"`
		HeldByOwner    string `json:"held_by_owner"`
	}
}

// detailsOf returns the details of an error reply. They are zero for any other error.
func detailsOf(err error) (details errorDetails) {
	if refused, ok := errors.AsType[*ServerError](err); ok && refused.details != nil {
		_ = json.Unmarshal(refused.details, &details) // a field of another type stays zero
	}
	return details
}
