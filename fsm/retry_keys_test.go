package fsm

import (
	"fmt"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

func TestRetryKeyFindsItsAttemptAmongEqualOwners(t *testing.T) {
	for _, version := range []uint32{versions.Retries, NewestVersion} {
		for _, mode := range []command.Mode{command.Exclusive, command.Shared} {
			l := atVersion(t, version)
			var firsts []command.Op
			for i := range 10 * command.MaxListed {
				op := ownedAcquire(command.JoinRetryKey([]string{"ci", ""}[i%2], fmt.Sprint(i)), "k")
				op.Mode = mode
				firsts = append(firsts, op)
			}
			l.must(firsts...)
			index := l.index
			l.must(command.RaiseVersion{Version: NewestVersion})
			l.mustRestore()
			for _, i := range []int{0, 1, 2, len(firsts) - 1} {
				want := command.WaiterID{Index: index, Offset: uint32(i)}
				if got := l.acquireID(firsts[i]); got != want || !l.m.IsResent(firsts[i]) {
					t.Errorf("version %d, %s: the retry of %s got %s", version, mode, want, got)
				}
			}
			l.now += 100_000
			for range 20 {
				l.must(command.Expire{})
			}
			if left := l.m.state.owners.Len(); left != 0 {
				t.Errorf("version %d, %s: %d rows of owners are left", version, mode, left)
			}
		}
	}
}

func TestSharedTokenDoesNotNameAHoldWithoutSession(t *testing.T) {
	for _, version := range []uint32{versions.Retries, NewestVersion} {
		for _, live := range []command.HoldAcquire{
			{Names: []string{"k"}, Owner: "ci", Mode: command.Shared},
			{Names: []string{"k"}, Owner: "ci", Mode: command.Semaphore, Limit: 2, Permits: 1},
		} {
			l := atVersion(t, version)
			late := live
			late.TTLMilliseconds, live.TTLMilliseconds = 500, 60_000
			token, _ := l.must(late, live)[0].Lookup("token")
			byToken := command.HoldRef{Token: command.Token(token.Integer)}
			byWaiter := command.HoldRef{Waiter: command.WaiterID{Index: l.index, Offset: 1}}
			l.now += 1000
			l.must(command.Expire{})
			if version == versions.Retries { // old logs must replay as they ran
				l.must(command.HoldRelease{Name: "k", Hold: byToken})
				continue
			}
			for _, op := range []command.Op{
				command.HoldRenew{Name: "k", Hold: byToken},
				command.HoldDescribe{Name: "k", Hold: byToken},
				command.HoldRelease{Name: "k", Hold: byToken},
				command.HoldRelease{Name: "k", Hold: byToken, Owner: "ci"},
			} {
				l.expectCode(op, command.CodeGeneric)
			}
			l.must(command.HoldRenew{Name: "k", Hold: byWaiter},
				command.HoldRelease{Name: "k", Hold: byWaiter})
			l.expectCode(command.HoldRelease{Name: "k", Hold: byToken}, command.CodeNotHeld)
		}
	}
}
