package client_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/client"
)

// The adopting process finds the previous process's locks with the same tokens and can release
// them. Pending acquires are canceled.
func TestAdoptSession(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := startServed(t)
		defer s.stop()
		first, second := s.client(), s.client()
		defer closeClient(t, second)
		session := s.session(first, 10*time.Second)
		job := mustAcquire(t, session, "job", client.MaxHold(time.Hour))
		pair, err := session.MultiLock([]string{"job:a", "job:b"}).Lock(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		twice := session.Mutex("job:twice", client.Reentrant())
		for range 2 {
			if _, err := twice.Lock(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		other := s.session(second, 10*time.Second)
		wanted := mustAcquire(t, other, "job:wanted")
		go func() { _, _ = session.Lock(t.Context(), "job:wanted") }()
		time.Sleep(time.Second)
		credentials := session.Credentials()
		closeClient(t, first) // simulates a crash: nothing is released

		time.Sleep(5 * time.Second)
		adopted, held, err := second.AdoptSession(t.Context(), credentials)
		if err != nil {
			t.Fatal(err)
		}
		want := fmt.Sprintf("job %d [job:a job:b] %d twice", job.Token(), pair.Token())
		byName := map[string]*client.Held{}
		for _, hold := range held {
			byName[hold.Name()] = hold
		}
		if len(held) != 3 || byName["job"] == nil || byName["job:a"] == nil ||
			byName["job:twice"] == nil {
			t.Fatalf("found %d holds, want %s", len(held), want)
		}
		if got := fmt.Sprintf("job %d %v %d twice", byName["job"].Token(), byName["job:a"].Names(),
			byName["job:a"].Token()); got != want {
			t.Errorf("found %s, want %s", got, want)
		}
		if left := byName["job"].Remaining(); left <= 0 || left > 10*time.Second {
			t.Errorf("Remaining() = %v, want a value in (0, 10s]", left)
		}
		if err := wanted.Release(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute) // the adopted session must stay alive
		for _, hold := range held {
			if err := hold.Context().Err(); err != nil {
				t.Errorf("%s was lost: %v", hold.Name(), context.Cause(hold.Context()))
			}
			if err := hold.Release(t.Context()); err != nil {
				t.Error(err)
			}
		}
		for _, name := range []string{"job", "job:a", "job:b", "job:twice", "job:wanted"} {
			if _, err := other.TryLock(t.Context(), name); err != nil {
				t.Errorf("after the release: %v", err)
			}
		}
		if err := adopted.Close(t.Context()); err != nil {
			t.Error(err)
		}
		var lost *client.LostError
		if _, _, err := second.AdoptSession(t.Context(), credentials); !errors.As(err, &lost) ||
			lost.Reason != client.LossSessionEnded {
			t.Errorf("adopting a closed session: got %v, want LossSessionEnded", err)
		}
	})
}

func mustAcquire(t *testing.T, session *client.Session, name string,
	options ...client.LockOption) *client.Held {
	t.Helper()
	held, err := session.Lock(t.Context(), name, options...)
	if err != nil {
		t.Fatal(err)
	}
	return held
}

// Adoption takes the session from a running process, which cannot use it afterwards and is notified
// promptly.
func TestAdoptSessionDisplacesRunningProcess(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := startServedFor(t, checkUser)
		defer s.stop()
		first, second, third := s.client(), s.client(), s.client()
		defer closeClient(t, first)
		defer closeClient(t, second)
		defer closeClient(t, third)
		session := s.session(first, 9*time.Second)
		job := mustAcquire(t, session, "job")
		idle := mustAcquire(t, session, "job:idle")
		credentials := session.Credentials()
		adopted, held, err := second.AdoptSession(t.Context(), credentials)
		if err != nil || len(held) != 2 {
			t.Fatalf("adopted %d holds: %v", len(held), err)
		}
		var lost *client.LostError
		begin := time.Now()
		if _, err := session.TryLock(t.Context(), "job:another"); !errors.As(err, &lost) ||
			lost.Reason != client.LossAdopted {
			t.Errorf("the first process can still lock: %v", err)
		}
		if err := job.Release(t.Context()); !errors.Is(err, client.ErrLost) {
			t.Errorf("releasing a lost lock: %v", err)
		}
		if held[0].Check(t.Context()) != nil || held[1].Check(t.Context()) != nil {
			t.Error("the first process released a lock of the second")
		}
		<-idle.Context().Done()
		if waited := time.Since(begin); waited > 3500*time.Millisecond {
			t.Errorf("the first process was notified after %v", waited)
		}
		// An idle process is notified too.
		_, _, err = third.AdoptSession(t.Context(), credentials)
		begin = time.Now()
		<-adopted.Context().Done()
		if waited := time.Since(begin); err != nil || waited > 3500*time.Millisecond ||
			!errors.As(context.Cause(adopted.Context()), &lost) || lost.Reason != client.LossAdopted {
			t.Errorf("the second process was notified after %v: %v, %v", waited,
				context.Cause(adopted.Context()), err)
		}
	})
}
