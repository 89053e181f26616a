package guard

import (
	"errors"
	"fmt"
)

// ErrStale is what errors.Is finds in every refusal of a token that is no longer its lock's newest.
var ErrStale = errors.New("stale fencing token")

// StaleError is a refusal. Nothing was written. The lock has passed to another holder: the work under it is to be stopped, and trying again with the same token
// cannot succeed.
type StaleError struct {
	Fence  Fence
	Newest uint64 // the newest token that is known for the lock; 0 when the lock is held by nobody

	// Younger says that the token is the lock's current one all the same, by the cluster's own word:
	// the newest one seen was granted by another cluster, before this one began to count. Taking the
	// lock again does not help. See [Verify.Explain].
	Younger bool
}

// Error implements error.
func (e *StaleError) Error() string {
	if e.Younger {
		return fmt.Sprintf("token %d of lock %s comes from a new cluster: the guard has stored token "+
			"%d from an earlier cluster; "+youngerAdvice,
			e.Fence.token, e.Fence.label(), e.Newest, e.Newest)
	}
	if e.Newest == 0 {
		return fmt.Sprintf("token %d of lock %s is stale: the lock is not held; stop this work and "+
			"acquire the lock again", e.Fence.token, e.Fence.label())
	}
	return fmt.Sprintf("token %d of lock %s is stale: token %d was seen, so the lock has a newer "+
		"holder; stop this work and acquire the lock again. If new holders are refused too, see "+
		"coordd's docs/operations/troubleshoot.md",
		e.Fence.token, e.Fence.label(), e.Newest)
}

// youngerAdvice says what to do about a younger cluster. It takes a guard's stored token.
const youngerAdvice = "make sure that no other cluster serves these locks, and run: " +
	"coordd tokens raise --above %d (use the highest token of all guards)"

// Is makes errors.Is(err, ErrStale) true.
func (e *StaleError) Is(target error) bool { return target == ErrStale }

// NotEnteredError says that a holder has not entered: under the rule "equals current" it must set the mark once before it reads or writes.
type NotEnteredError struct {
	Fence  Fence
	Newest uint64 // whose token the mark has; 0 for none
}

// Error implements error.
func (e *NotEnteredError) Error() string {
	return fmt.Sprintf("token %d of lock %s is not the stored token, which is %d; call Enter once "+
		"after the lock was granted", e.Fence.token, e.Fence.label(), e.Newest)
}

// UnknownError says that a write may have taken effect, usually because it was sent and not
// answered. Only reading the data can tell.
type UnknownError struct {
	Fence Fence
	Cause error
}

// Error implements error.
func (e *UnknownError) Error() string {
	return fmt.Sprintf("the write under %v may or may not have taken effect; "+
		"read the data before you continue: %v", e.Fence, e.Cause)
}

// Unwrap gives the cause.
func (e *UnknownError) Unwrap() error { return e.Cause }
