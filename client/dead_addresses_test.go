package client

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// dialUnlessDead gets no answer from endpoints whose names begin with "dead".
func (f *fakeCluster) dialUnlessDead(ctx context.Context, endpoint string) (net.Conn, error) {
	if strings.HasPrefix(endpoint, "dead") {
		endpoint = "unreachable"
	}
	return f.dialByName(ctx, endpoint)
}

// After a deploy, a name can have many addresses at which no machine answers.
func TestSessionOutlastsDeadAddresses(t *testing.T) {
	t.Parallel()
	for _, dead := range []int{1, 12, 120} {
		synctest.Test(t, func(t *testing.T) {
			cluster := newFakeCluster()
			c := dialFake(t, cluster, func(options *Options) {
				options.Endpoints = []string{"old"}
				for i := range dead {
					options.Endpoints = append(options.Endpoints, fmt.Sprint("dead", i))
				}
				options.Endpoints = append(options.Endpoints, "new")
				options.Dialer = cluster.dialUnlessDead
			})
			defer finish(t, cluster, c)
			session := openSession(t, c, DefaultSessionTTL)
			cluster.cut("old")
			synctest.Wait()
			began := time.Now()
			if _, err := c.Do(t.Context(), "PING"); err != nil {
				t.Fatal(err)
			}
			limit := 500*time.Millisecond + time.Duration(dead)*20*time.Millisecond
			if took := time.Since(began); took > limit {
				t.Errorf("%d dead addresses took %v", dead, took)
			}
			if got := c.conns.Address(); got != "new" {
				t.Errorf("the next connection would begin with %s", got)
			}
			time.Sleep(2 * DefaultSessionTTL)
			if err := context.Cause(session.Context()); err != nil {
				t.Errorf("%d dead addresses: %v", dead, err)
			}
		})
	}
}
