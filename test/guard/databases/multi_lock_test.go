package databases

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/client/guard"
	"github.com/coordd/coordd/client/guard/sqlguard"
	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/internal/testkit/process"
	"github.com/coordd/coordd/test/compat/cluster"
)

// multiFences returns the fences of multi-locks that were granted and released in this order.
func multiFences(t *testing.T, locks ...[]string) (fences []guard.Fence) {
	t.Helper()
	folder := t.TempDir()
	group := process.NewGroup(folder)
	defer group.Close(5 * time.Second)
	binary, err := localcluster.Build(t.Context(), folder)
	if err != nil {
		t.Fatal(err)
	}
	plan := localcluster.Plan{Binary: binary, Folder: folder, Nodes: 1}
	node, err := cluster.StartCoordd(t.Context(), group, plan)
	if err != nil {
		t.Fatal(err)
	}
	options := client.Options{Endpoints: []string{node.Address}}
	locker, err := client.NewLocker(options, client.SessionOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = locker.Close(t.Context()) }()
	for _, names := range locks {
		held, err := locker.MultiLock(names).Lock(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		fences = append(fences, guard.Of(held))
		if err := held.Release(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	return fences
}

func TestMultiLockIsStaleIfAnyNameIs(t *testing.T) {
	fences := multiFences(t, []string{"b", "a", "c"})
	former := fences[0]
	newer := former.Token() + 1
	for _, name := range []string{"a", "b", "c"} {
		eachServer(t, allDialects, sqlguard.Options{}, func(b *bench) {
			ctx := b.Context()
			b.must(b.marks.Run(ctx, b.db, former, add(1)))
			b.must(b.marks.RunCurrent(ctx, b.db, former, add(1)))
			b.must(b.marks.UpdateRow(ctx, b.db, former, balanceRow(2, 7, false)))
			b.wantStale(b.marks.Enter(ctx, b.db, fence(b, name, former.Token()-1)), former.Token())

			b.must(b.marks.Enter(ctx, b.db, fence(b, name, newer)))
			b.wantStale(b.marks.Run(ctx, b.db, former, add(1)), newer)
			b.wantStale(b.marks.RunCurrent(ctx, b.db, former, add(1)), newer)
			b.wantStale(b.marks.Enter(ctx, b.db, former), newer)
			_, err := b.marks.Hold(ctx, b.db, former)
			b.wantStale(err, newer)
			tx := b.begin(b.db)
			b.wantStale(b.marks.Advance(ctx, tx, former), newer)
			b.must(tx.Rollback())
			if got := b.balance(1); got != 2 {
				b.Errorf("the balance is %d after two deposits", got)
			}
		})
	}
}

// Without retries, a deadlock would fail a transaction.
func TestOverlappingMultiLocksDoNotDeadlock(t *testing.T) {
	var up, down []string
	for i := range 20 {
		up, down = append(up, fmt.Sprint(i)), append(down, fmt.Sprint(19-i))
	}
	fences := multiFences(t, up, down)
	eachServer(t, overANetwork, sqlguard.Options{}, func(b *bench) {
		once, err := sqlguard.New(b.engine.dialect, sqlguard.Options{MaxAttempts: 1})
		b.must(err)
		b.must(once.Enter(b.Context(), b.db, fences[0]))
		for range 10 {
			execute(b.T, b.db, "UPDATE coordd_fence SET token = 0")
			var holders sync.WaitGroup
			for _, held := range fences {
				holders.Go(func() {
					err := once.Run(b.Context(), b.db, held, add(1))
					if err != nil && !errors.Is(err, guard.ErrStale) {
						b.Error(err)
					}
				})
			}
			holders.Wait()
		}
	})
}

func TestMultiLockPassesTriggersOnlyInItsTransaction(t *testing.T) {
	held := multiFences(t, []string{"a", "accounts", "b"})[0]
	leavesRowsOpen := func(ctx context.Context, tx *sql.Tx) error {
		_, err := tx.QueryContext(ctx, "SELECT id FROM accounts")
		return err
	}
	eachServer(t, allDialects, sqlguard.Options{Triggers: true}, func(b *bench) {
		b.db.SetMaxOpenConns(1)
		b.requireMark("accounts")
		works := []sqlguard.Work{add(1)}
		if b.engine.dialect == sqlguard.MySQL { // where the guard confirms the marks after the commit
			works = append(works, leavesRowsOpen)
		}
		for _, work := range works {
			b.must(b.marks.Run(b.Context(), b.db, held, work))
			if !b.refusedByTrigger("UPDATE accounts SET balance = 99") {
				b.Error("a write passed after the transaction")
			}
		}
	})
}
