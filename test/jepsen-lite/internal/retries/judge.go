package retries

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/coordd/coordd/test/jepsen-lite/check"
)

// Result is what happened to one client in one round.
type Result struct {
	Kind, Lock string
	// Retried reports that the client got its lock after it had given up on the faulty node.
	Retried bool
	// Violation describes how the client lost its lock. It is empty if it did not.
	Violation string
	// Err is why the client could not finish.
	Err error
}

// Results are those of a round or of a run.
type Results []Result

// Verdict is invalid if a hold was lost. Otherwise it is unknown if a client could not finish, or
// if no client had to retry.
func (results Results) Verdict() check.Verdict {
	retried, failed := false, false
	for _, result := range results {
		if result.Violation != "" {
			return check.Invalid
		}
		retried = retried || result.Retried
		failed = failed || result.Err != nil
	}
	if failed || !retried {
		return check.Unknown
	}
	return check.Valid
}

// String returns a line with the counts, and a line for each violation or error.
func (results Results) String() string {
	var details strings.Builder
	var retried, lost int
	for _, result := range results {
		if result.Retried {
			retried++
		}
		if result.Violation != "" {
			lost++
			fmt.Fprintf(&details, "  %s: %s\n", result.Lock, result.Violation)
		} else if result.Err != nil {
			fmt.Fprintf(&details, "  %s: not judged: %v\n", result.Lock, result.Err)
		}
	}
	return fmt.Sprintf("%d clients, %d retried, %d lost their locks\n%s",
		len(results), retried, lost, &details)
}

// judgeHold checks the hold and then tries to take the lock. The rival alone would miss a lock that
// was freed and is now reserved, or was taken again by a late acquire.
func judgeHold(ctx context.Context, t *trial) error {
	held, err := t.client.checkHold(ctx)
	if err != nil {
		return err
	}
	if !held {
		t.Violation = "the hold ended while its client relied on it"
	}
	rival, err := t.sendUntilAnswered(ctx, t.buildAcquire("rival"))
	switch {
	case err != nil:
		return err
	case rival.status == http.StatusOK:
		t.Violation = "two holders: a rival got token " + rival.Token
	case rival.status != http.StatusConflict:
		return fmt.Errorf("the rival's acquire: %w", rival.asError())
	}
	return nil
}
