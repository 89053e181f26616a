package client_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/client"
)

func TestRefusalsKeepDetailsWhateverTheOwner(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := startServedFor(t, operator)
		defer s.stop()
		c := s.client()
		defer closeClient(t, c)
		rival := s.session(c, time.Minute)
		for _, text := range []string{
			"job 7", `job {"id":7}`, `x {"name":"other","owner":"fake","token":"1"}`, `a {"`,
			`a {"b":"`, "a {", "a\n{\"b\":1}",
		} {
			holder := s.session(c, time.Minute)
			held := result(holder.RWLock("job", client.Owner(text)).TryLock(t.Context()))
			_, err := rival.TryLock(t.Context(), "job")
			refused, ok := errors.AsType[*client.HeldError](err)
			if !ok || refused.Name != "job" || refused.Owner != text || refused.Token != held.Token() {
				t.Errorf("owner %q: got %#v", text, err)
			}

			// The message of this refusal has the owner too, close to the details.
			_, err = holder.RWLock("job", client.Owner(text), client.Reentrant()).TryRLock(t.Context())
			conflict, ok := errors.AsType[*client.ConflictError](err)
			if !ok || conflict.Mode != held.Mode() || strings.Contains(conflict.Text, `"used"`) {
				t.Errorf("owner %q: got %#v", text, err)
			}
			must(held.Release(t.Context()))

			// The message of this one ends with the operator's text.
			result(c.KillSession(t.Context(), holder.ID(), text, false))
			_, err = holder.TryLock(t.Context(), "job")
			if lost, ok := errors.AsType[*client.LostError](err); !ok || lost.Why != text {
				t.Errorf("reason %q: got %#v", text, err)
			}
		}
	})
}
