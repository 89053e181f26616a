package s3guard

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"github.com/coordd/coordd/client/guard"
	"github.com/coordd/coordd/client/guard/internal/recent"
)

// Store gives access to one object in an object store. The application implements it with its own
// SDK.
type Store interface {
	// Read performs a GetObject and returns the ETag and body of the same response. If the object does
	// not exist, the error must wrap [ErrAbsent].
	Read(ctx context.Context) (etag string, body []byte, err error)

	// Write performs a PutObject with the body and condition of put. It must return the SDK's error
	// unchanged. The SDK may retry the request.
	Write(ctx context.Context, put Put) error
}

// ErrAbsent is wrapped by the error that Store.Read returns if the object does not exist.
var ErrAbsent = errors.New("the object does not exist")

// attempts is the maximum number of attempts that [Update] makes.
const attempts = 20

// Update reads an object, calls change to compute the new content, and writes the result if the
// object is unchanged; otherwise it retries. change may be called several times, and receives nil
// if the object does not exist. The change is applied at most once, even if replies are lost or the
// SDK retries. Update returns
//
//   - a *[guard.StaleError] if the object has seen a newer token: the change was not applied;
//   - a *[guard.UnknownError] if the outcome could not be determined;
//   - an error from change or from the store: the change was not applied.
func Update(
	ctx context.Context, store Store, fence guard.Fence, change func(content []byte) ([]byte, error),
) error {
	if err := fence.Validate(); err != nil {
		return err
	}
	var sent []Put // writes whose outcome is unknown
	var failure error
	for attempt := range attempts {
		if attempt > 0 && !pause(ctx, attempt) {
			failure = errors.Join(context.Cause(ctx), failure)
			break
		}
		object, err := read(ctx, store)
		if err != nil {
			failure = err
			if isPermanent(err) || errors.Is(err, ErrNotGuarded) {
				break
			}
			continue
		}
		if done, err := anyApplied(object, sent); done || err != nil {
			return unknown(fence, err, failure)
		}
		if len(sent) > 0 && isRejected(failure) {
			sent = sent[:len(sent)-1] // it was not applied and never will be
		}
		if isPermanent(failure) {
			return errOrUnknown(fence, object, sent, failure)
		}
		content, err := change(slices.Clone(object.Content))
		if err != nil {
			return errOrUnknown(fence, object, sent, err)
		}
		put, err := object.Next(fence, content)
		if err != nil {
			return errOrUnknown(fence, object, sent, err)
		}
		if failure = store.Write(ctx, put); failure == nil {
			return nil
		}
		sent = append(sent, put)
	}
	if len(sent) > 0 {
		return unknown(fence, failure, nil)
	}
	return failure
}

// anyApplied reports whether one of the writes was applied. An error means that the outcome cannot
// be determined.
func anyApplied(object Object, sent []Put) (done bool, err error) {
	for _, put := range sent {
		wrote, err := object.Wrote(put)
		if wrote || err != nil {
			return wrote, err
		}
	}
	return false, nil
}

func unknown(fence guard.Fence, err, cause error) error {
	if err == nil {
		return nil
	}
	return &guard.UnknownError{Fence: fence, Cause: errors.Join(err, cause)}
}

// errOrUnknown returns err, wrapped in a [guard.UnknownError] if a write in flight can still be
// applied because its condition matches the current object.
func errOrUnknown(fence guard.Fence, object Object, sent []Put, err error) error {
	for _, put := range sent {
		if put.IfMatch == object.etag {
			return unknown(fence, err, nil)
		}
	}
	return err
}

func read(ctx context.Context, store Store) (Object, error) {
	etag, body, err := store.Read(ctx)
	if errors.Is(err, ErrAbsent) {
		return Absent, nil
	}
	if err != nil {
		return Object{}, err
	}
	return Open(etag, body)
}

// statusOf returns the HTTP status of an AWS SDK error, or 0 if it has none.
func statusOf(err error) int {
	var httpErr interface{ HTTPStatusCode() int }
	if errors.As(err, &httpErr) {
		return httpErr.HTTPStatusCode()
	}
	return 0
}

// isPermanent reports whether a retry would fail with the same error. It would not after 412 (the
// condition failed), 409 (another conditional write or a deletion is in progress) or 404 (the
// object to replace was deleted).
func isPermanent(err error) bool {
	status := statusOf(err)
	return status >= 400 && status < 500 && !slices.Contains([]int{
		http.StatusPreconditionFailed, http.StatusConflict, http.StatusNotFound,
		http.StatusRequestTimeout, http.StatusTooManyRequests,
	}, status)
}

// isRejected reports whether err proves that a write was not applied and never will be, even if a
// duplicate is still in flight. 409 does not prove it: the conflicting write may be an earlier
// attempt of this one.
func isRejected(err error) bool {
	status := statusOf(err)
	return isPermanent(err) || status == http.StatusPreconditionFailed || status == http.StatusNotFound
}

// pause backs off before a retry. It returns false if ctx is done first.
func pause(ctx context.Context, attempt int) bool {
	limit := min(200*time.Millisecond, 5*time.Millisecond<<min(attempt-1, 10))
	select {
	case <-time.After(limit/2 + rand.N(limit/2)):
		return true
	case <-ctx.Done():
		return false
	}
}

// ErrIgnoresConditions is returned by [Check] if the store ignores conditional writes.
var ErrIgnoresConditions = errors.New(
	"the store ignores If-Match or If-None-Match, so it would accept a stale write",
)

// Check verifies that a store enforces conditional writes, which some S3-compatible stores do not.
// Call it at startup with an object that is used for nothing else, because Check writes it.
func Check(ctx context.Context, store Store) error {
	fence, err := guard.New("coordd-fence-check", 1)
	if err != nil {
		return err
	}
	same := func(content []byte) ([]byte, error) { return content, nil }
	if err := Update(ctx, store, fence, same); err != nil {
		return fmt.Errorf("checking whether the store enforces conditions: %w", err)
	}
	object, err := read(ctx, store)
	if err != nil {
		return err
	}
	wrong := object
	wrong.etag = `"00000000000000000000000000000000"`
	absent := object
	absent.etag = "" // requires that the object does not exist
	for _, outdated := range []Object{wrong, absent} {
		put, err := outdated.Next(fence, nil)
		if err != nil {
			return err
		}
		err = store.Write(ctx, put)
		if err == nil {
			return ErrIgnoresConditions
		}
		if status := statusOf(err); status != 0 && status != http.StatusPreconditionFailed {
			return fmt.Errorf("the store does not return 412 for a failed condition: %w", err)
		}
		now, readErr := read(ctx, store)
		if readErr != nil {
			return readErr
		}
		if now.writes.Outcome(put.mark) == recent.Written {
			return ErrIgnoresConditions
		}
	}
	return nil
}
