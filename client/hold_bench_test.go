package client

import (
	"fmt"
	"testing"
	"time"
)

// BenchmarkOneMoreLock acquires and releases a lock in a session that already holds many. The
// cluster's replies are canned, so it measures only the client.
func BenchmarkOneMoreLock(b *testing.B) {
	for _, options := range [][]LockOption{nil, {MaxHold(time.Hour)}} {
		for _, held := range []int{100, 20_000} {
			b.Run(fmt.Sprintf("maxhold=%v/held=%d", options != nil, held), func(b *testing.B) {
				session := sessionOfCannedLocks(b)
				for range held {
					if _, err := session.TryLock(b.Context(), "job", options...); err != nil {
						b.Fatal(err)
					}
				}
				for b.Loop() {
					one, err := session.TryLock(b.Context(), "job", options...)
					if err != nil {
						b.Fatal(err)
					}
					if err := one.Release(b.Context()); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}

// sessionOfCannedLocks returns a session that is granted every lock immediately.
func sessionOfCannedLocks(b *testing.B) *Session {
	b.Helper()
	cluster := newFakeCluster()
	c, err := Dial(b.Context(), Options{Endpoints: []string{"a"}, Dialer: cluster.dial,
		Clock: cluster.clock})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = c.Close() })
	cluster.answer("LOCK.ACQUIRE", func(words []string) []byte {
		until := int64(0)
		if limit := numberOf(words, "MAXHOLD"); limit != 0 {
			until = cluster.now() + limit
		}
		return appendPairs("token", cluster.index, "waiter", fmt.Sprintf("%d-0", cluster.index),
			"until_ms", until)
	})
	cluster.answer("LOCK.RELEASE", func([]string) []byte { return appendPairs() })
	session, err := c.OpenSession(b.Context(), SessionOptions{TTL: time.Hour})
	if err != nil {
		b.Fatal(err)
	}
	return session
}
