package client

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyLateReleaseOfExpiredSessionIsSent(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T, cluster *fakeCluster, _ *Client, session *Session) {
		var locks []*Held
		for _, name := range []string{"prompt", "late"} {
			held, err := session.Lock(t.Context(), name)
			if err != nil {
				t.Fatal(err)
			}
			locks = append(locks, held)
		}
		cluster.answer("SESSION.RENEW", func([]string) []byte { return []byte("-BUSY later\r\n") })
		<-session.Context().Done()
		for want, held := range locks {
			mustReleaseLost(t, held)
			time.Sleep(session.TTL())
			synctest.Wait()
			if got := cluster.commands("LOCK.RELEASE"); got != want {
				t.Errorf("%d releases after that of %q, want %d", got, held.Name(), want)
			}
		}
	})
}
