package lifecycle

import (
	"cmp"
	"time"
)

// Reading relates the two clocks: a request that was sent at Sent was committed at CommittedMs. A
// read gives no Reading. A retry that may get a stored reply must use its first send time.
type Reading struct {
	Sent        time.Duration
	CommittedMs int64
}

// Drift is the allowance for differences between the two clocks; see client.Options.
type Drift struct {
	RateTolerance float64
	Margin        time.Duration
}

// Deadline returns the local time until which the cluster's clock has certainly not reached endMs.
// The documentation of package client has the proof.
func (d Drift) Deadline(known Reading, endMs int64) time.Duration {
	span := time.Duration(max(0, endMs-known.CommittedMs)) * time.Millisecond
	certain := time.Duration(float64(span) * (1 - d.RateTolerance) / (1 + d.RateTolerance))
	return known.Sent + certain - d.Margin
}

// Timing has the fixed times of a session; see client.SessionOptions.
type Timing struct {
	TTL           time.Duration
	EarlyEnd      time.Duration // 0 if the session never ends before its TTL
	RenewInterval time.Duration // 0 for the default
}

// Lease returns how long the cluster certainly keeps the session after a renewal.
func (t Timing) Lease() time.Duration { return cmp.Or(t.EarlyEnd, t.TTL) }

// KeepaliveInterval returns the time from one successful keepalive to the next.
func (t Timing) KeepaliveInterval() time.Duration {
	third := t.Lease() / 3
	return min(cmp.Or(t.RenewInterval, third), third)
}

// KeepaliveTimeout returns how long one attempt of a keepalive may take.
func (t Timing) KeepaliveTimeout() time.Duration { return t.Lease() / 6 }
