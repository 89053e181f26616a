package guard_test

import (
	"context"
	"errors"
	"testing"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/client/guard"
	"github.com/coordd/coordd/transport/resp/wire"
)

// withoutCheck is a cluster without locks, whose FENCE.CHECK fails.
type withoutCheck struct{ err error }

func (c withoutCheck) Do(_ context.Context, arguments ...string) (wire.Value, error) {
	if arguments[0] == "FENCE" {
		return wire.Value{Type: wire.Nil}, nil
	}
	return wire.Value{}, c.err
}

func TestNameOfPartitionWhenCheckFails(t *testing.T) {
	fence, err := guard.New("wallets/17", 33)
	if err != nil {
		t.Fatal(err)
	}
	for failure, wantStale := range map[error]bool{
		&client.ServerError{Code: "NOPERM", Text: "NOPERM fence.check"}: true,
		errors.New("unreachable"): false,
	} {
		err := guard.Cluster(withoutCheck{failure})(t.Context(), fence)
		if err == nil || errors.Is(err, guard.ErrStale) != wantStale {
			t.Errorf("after %q: got %v, want stale %t", failure, err, wantStale)
		}
	}
}
