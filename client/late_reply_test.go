package client

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// A lease's TTL counts from the time the request was sent, however late the reply arrives. The same
// holds for an adopted session.
func TestS04_LeaseStartsAtSendTime(t *testing.T) {
	t.Parallel()
	const (
		delay  = time.Second
		ttl    = 11 * time.Second
		usable = 9*time.Second - DefaultMargin // what is left of ttl after allowing for clock drift
	)
	remainingOf := func(lease *Lease, err error) (time.Duration, error) {
		if err != nil {
			return 0, err
		}
		return lease.Remaining(), nil
	}
	type acquireFunc func(t *testing.T, near, far *Client) (remaining time.Duration, err error)
	for _, tc := range []struct {
		name    string
		want    time.Duration
		acquire acquireFunc
	}{
		{"TryLease", usable - delay, func(
			t *testing.T, _, far *Client,
		) (time.Duration, error) {
			return remainingOf(far.TryLease(t.Context(), "job", ttl))
		}},
		{"Lease", usable - delay, func(
			t *testing.T, _, far *Client,
		) (time.Duration, error) {
			return remainingOf(far.Lease(t.Context(), "job", ttl))
		}},
		{"Renew", usable - delay, func(
			t *testing.T, _, far *Client,
		) (time.Duration, error) {
			lease, err := far.TryLease(t.Context(), "job", ttl)
			if err != nil {
				return 0, err
			}
			return remainingOf(lease, lease.Renew(t.Context(), 0))
		}},
		// AdoptSession makes a second round trip after the renewal, to list the locks.
		{"AdoptSession", usable - 2*delay, func(
			t *testing.T, near, far *Client,
		) (time.Duration, error) {
			credentials := openSession(t, near, ttl).Credentials()
			session, _, err := far.AdoptSession(t.Context(), credentials)
			if err != nil {
				return 0, err
			}
			return session.Remaining(), nil
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := newFakeCluster()
				cluster.answer("SESSION.MARK", func([]string) []byte { return []byte("+OK\r\n") })
				cluster.answer("SESSION.INFO", func([]string) []byte { return appendPairs() })
				near, far := dialFake(t, cluster, nil), dialFar(t, cluster, delay)
				defer finish(t, cluster, near)
				defer func() { _ = far.Close() }()
				remaining, err := tc.acquire(t, near, far)
				if err != nil || remaining != tc.want {
					t.Errorf("Remaining() = %v, want %v (error %v)", remaining, tc.want, err)
				}
			})
		})
	}
}

// A lease that expires locally before the reply to its renewal arrives stays lost, and Renew
// returns ErrLost.
func TestS04_LateRenewalDoesNotReviveLease(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := newFakeCluster()
		far := dialFar(t, cluster, time.Second)
		defer finish(t, cluster, far)
		lease, err := far.TryLease(t.Context(), "job", 11*time.Second)
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(lease.Remaining() - time.Second/2)
		if err := lease.Renew(t.Context(), time.Minute); !errors.Is(err, ErrLost) {
			t.Errorf("Renew returned %v, want ErrLost", err)
		}
		if lease.Remaining() != 0 || lease.Context().Err() == nil {
			t.Errorf("the lease is still valid, with %v remaining", lease.Remaining())
		}
	})
}
