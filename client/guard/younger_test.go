package guard_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/coordd/coordd/client/guard"
)

// A new cluster starts its tokens from the beginning, so a resource may have seen higher ones. The
// error must not claim that the lock has a newer holder, or clients would reacquire it forever.
func TestExplainDetectsYoungerCluster(t *testing.T) {
	fence, err := guard.New("job", 12)
	if err != nil {
		t.Fatal(err)
	}
	rejection := &guard.StaleError{Fence: fence, Newest: 900000}
	current := guard.Verify(func(context.Context, guard.Fence) error { return nil })
	passedOn := guard.Verify(func(_ context.Context, asked guard.Fence) error {
		return &guard.StaleError{Fence: asked, Newest: 900000}
	})

	explained := current.Explain(t.Context(), rejection)
	var stale *guard.StaleError
	if !errors.As(explained, &stale) || !stale.Younger || !errors.Is(explained, guard.ErrStale) {
		t.Fatalf("got %#v", explained)
	}
	message := explained.Error()
	if !strings.Contains(message, "new cluster") || strings.Contains(message, "acquire the") ||
		!strings.Contains(message, "coordd tokens raise --above 900000") {
		t.Errorf("unexpected message: %s", message)
	}
	other := errors.New("another fault")
	for name, got := range map[string]struct{ err, want error }{
		"the lock has passed on":   {passedOn.Explain(t.Context(), rejection), rejection},
		"no verifier":              {guard.Verify(nil).Explain(t.Context(), rejection), rejection},
		"the cluster refused":      {current.Explain(t.Context(), &guard.StaleError{Fence: fence}), nil},
		"an error of another kind": {current.Explain(t.Context(), other), other},
		"no error":                 {current.Explain(t.Context(), nil), nil},
	} {
		var stale *guard.StaleError
		younger := errors.As(got.err, &stale) && stale.Younger
		if younger || got.want != nil && !errors.Is(got.err, got.want) {
			t.Errorf("%s: %v", name, got.err)
		}
	}
}
