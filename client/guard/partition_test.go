package guard_test

import (
	"cmp"
	"context"
	"errors"
	"testing"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/client/clienttest"
	"github.com/coordd/coordd/client/guard"
	"github.com/coordd/coordd/transport/resp/wire"
)

func TestClusterAcceptsOnlyCurrentOwnerOfPartition(t *testing.T) {
	cluster := clienttest.Start(t).Client()
	pool := cluster.Pool("jobs")
	_, err := pool.Create(t.Context(), client.PoolSettings{Partitions: 1, Debounce: -1})
	if err != nil {
		t.Fatal(err)
	}
	verify := func(name string, token uint64) error {
		fence, err := guard.New(name, token)
		return cmp.Or(err, guard.Cluster(cluster)(t.Context(), fence))
	}
	var former uint64
	for _, id := range []string{"a", "b"} {
		worker, err := pool.Join(t.Context(), client.WorkerConfig{ID: id}, nil)
		if err != nil {
			t.Fatal(err)
		}
		err = worker.Do(t.Context(), "key", func(_ context.Context, token uint64) error {
			stale, _ := errors.AsType[*guard.StaleError](verify("jobs/0", cmp.Or(former, token-1)))
			if stale == nil || stale.Newest != token {
				t.Errorf("an older token than %d: %v", token, stale)
			}
			if err := verify("other/0", token); !errors.Is(err, guard.ErrStale) {
				t.Errorf("another pool: %v", err)
			}
			former = token
			return verify("jobs/0", token)
		})
		if err := errors.Join(err, worker.Leave(t.Context())); err != nil {
			t.Fatal(err)
		}
		if err := verify("jobs/0", former); !errors.Is(err, guard.ErrStale) {
			t.Errorf("after %s has left: %v", id, err)
		}
	}
}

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
