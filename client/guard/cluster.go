package guard

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strconv"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/transport/resp/wire"
)

// Verify asks somebody who knows whether a fence is its lock's current one. It returns nil if so, a *[StaleError] if not, and any other error if that could not be found out;
// guards then refuse, and the caller may try again.
//
// A Verify makes a guard refuse the predecessor from the moment of the grant instead of from its successor's first visit, and refuses tokens that nobody was granted. It
// does not replace the guard's mark.
type Verify func(ctx context.Context, fence Fence) error

// Each calls v for each name of a fence, up to the first error. A nil v accepts every fence.
func (v Verify) Each(ctx context.Context, fence Fence) error {
	if v == nil {
		return nil
	}
	fences, err := fence.Split()
	for i := 0; err == nil && i < len(fences); i++ {
		err = v(ctx, fences[i])
	}
	return err
}

// Explain finds out whether a refusal comes from a new cluster before old data: its tokens begin
// anew, and the marks have greater ones. If err is a *[StaleError] because a newer token was
// seen, and the cluster says that the refused token is the lock's current one, the result is a
// *StaleError with Younger set. Every other error is returned as it is. Guards that have a Verify
// do this by themselves.
func (v Verify) Explain(ctx context.Context, err error) error {
	var stale *StaleError
	if v == nil || !errors.As(err, &stale) || stale.Newest <= stale.Fence.token || stale.Younger {
		return err
	}
	// The question comes after the newer token was seen. In one cluster a newer grant would make
	// this one stale.
	if v.Each(ctx, stale.Fence) != nil {
		return err
	}
	return &StaleError{Fence: stale.Fence, Newest: stale.Newest, Younger: true}
}

// Asker sends a command to a cluster; *client.Client does.
type Asker interface {
	Do(ctx context.Context, arguments ...string) (wire.Value, error)
}

// Cluster verifies fences by asking the cluster. The answer is linearizable: it was true at some moment between question and answer.
//
// It also accepts the current token of a pool's partition, under the name POOL/NUMBER. For that,
// the user needs the command FENCE.CHECK besides FENCE.
func Cluster(cluster Asker) Verify {
	return Verify(func(ctx context.Context, fence Fence) error {
		err := verifyLock(ctx, cluster, fence)
		if stale, is := errors.AsType[*StaleError](err); is && partitionName.MatchString(fence.lock) {
			return verifyPartition(ctx, cluster, stale)
		}
		return err
	}).Each
}

var partitionName = regexp.MustCompile(`/[0-9]{1,5}$`)

func verifyLock(ctx context.Context, cluster Asker, fence Fence) error {
	answer, err := cluster.Do(ctx, "FENCE", fence.lock)
	if err != nil {
		return fmt.Errorf("querying the cluster for the token of lock %q: %w", fence.lock, err)
	}
	current, ok := answer.Int()
	switch {
	case answer.Type == wire.Nil:
		return &StaleError{Fence: fence}
	case !ok || current <= 0:
		return fmt.Errorf("the reply to FENCE %q is not a token; is this a coordd cluster?",
			fence.lock)
	case uint64(current) != fence.token:
		return &StaleError{Fence: fence, Newest: uint64(current)}
	}
	return nil
}

// verifyPartition checks a fence that is not a lock's current one. FENCE knows only locks.
func verifyPartition(ctx context.Context, cluster Asker, stale *StaleError) error {
	fence := stale.Fence
	answer, err := cluster.Do(ctx, "FENCE.CHECK", fence.lock, strconv.FormatUint(fence.token, 10))
	if refused, is := errors.AsType[*client.ServerError](err); is && refused.Code == "NOPERM" {
		// A user of locks with such names does not need that command.
		return fmt.Errorf("%w; it was not checked as a partition's token: %s", stale, refused.Text)
	}
	if err != nil {
		return fmt.Errorf("querying the cluster for the token of %q: %w", fence.lock, err)
	}
	if len(answer.Elements) != 1 {
		return fmt.Errorf("the reply to FENCE.CHECK %q is not a result; is this a coordd cluster?",
			fence.lock)
	}
	result := wire.FieldsOf(answer.Elements[0])
	switch {
	case result.Text("mode") != string(client.ModeExclusive):
		return stale
	case result.Flag("valid"):
		return nil
	}
	return &StaleError{Fence: fence, Newest: result.Token("token")}
}
