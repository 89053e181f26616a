package client_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/internal/access"
)

// SESSION.INFO lists only 1,000 holds, so it could not confirm all that are kept here.
func TestOverrunningJobsEndOnlyTheirOwnLocks(t *testing.T) {
	t.Parallel()
	withFaults(t, func(t *testing.T, f *faultTest) {
		session := f.session(f.subject, 10*time.Second)
		var kept []*client.Held
		for i := range 1100 {
			kept = append(kept, result(session.Lock(t.Context(), fmt.Sprint("job:kept:", i))))
		}
		for i := range 100 {
			result(session.Lock(t.Context(), fmt.Sprint("job:", i), client.MaxHold(time.Second)))
		}
		time.Sleep(12 * time.Second)
		for _, held := range kept {
			if held.State() != client.StateHeld {
				t.Fatalf("%s is %v", held.Name(), held.State())
			}
		}
	})
}

func TestAdoptionNeedsOnlySessionCommands(t *testing.T) {
	t.Parallel()
	withFaults(t, func(t *testing.T, f *faultTest) {
		previous := f.client()
		session := f.session(previous, time.Minute)
		token := result(session.Lock(t.Context(), "job", client.MaxHold(30*time.Second))).Token()
		closeClient(t, previous)
		f.changeUser("next", &access.User{Name: "next", Passwords: []string{testPassword},
			Names: []string{testPrefix}, Commands: []string{"@connection", "@session"}})
		next := f.clientWith(func(options *client.Options) { options.Username = "next" })
		defer closeClient(t, next)
		_, held, err := next.AdoptSession(t.Context(), session.Credentials())
		if err != nil || len(held) != 1 || held[0].Token() != token ||
			held[0].Remaining() > 30*time.Second {
			t.Fatalf("adopted %v: %v", held, err)
		}
		must(held[0].Release(t.Context()))
		f.wantState("job", "free")
	})
}

// The new process would renew the lock for ever, without knowing it.
func TestAdoptionClosesSessionWithRevokedNames(t *testing.T) {
	t.Parallel()
	withFaults(t, func(t *testing.T, f *faultTest) {
		previous := f.clientWith(as(operator))
		session := f.session(previous, time.Minute)
		result(session.Lock(t.Context(), "revoked"))
		closeClient(t, previous)
		_, _, err := f.subject.AdoptSession(t.Context(), session.Credentials())
		if !errors.Is(err, client.ErrLost) {
			t.Errorf("got %v, want ErrLost", err)
		}
		f.wantState("revoked", "free")
	})
}
