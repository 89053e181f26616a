package client

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/internal/dial"
)

// lateSocket delivers nothing until ready ends.
type lateSocket struct {
	net.Conn
	ready  context.Context
	cancel context.CancelFunc
}

func (s lateSocket) Read(buffer []byte) (int, error) {
	<-s.ready.Done()
	return s.Conn.Read(buffer)
}

func (s lateSocket) Close() error {
	defer s.cancel()
	return s.Conn.Close()
}

// dialByName connects to an endpoint whose name is its behavior, or the delay of its first reply.
func (f *fakeCluster) dialByName(ctx context.Context, endpoint string) (net.Conn, error) {
	ours, theirs := net.Pipe()
	switch endpoint {
	case "closed":
		return nil, errConnectionRefused
	case "unreachable":
		<-ctx.Done()
		return nil, ctx.Err()
	case "hung":
		return ours, nil
	case "refusing":
		f.serving.Go(func() {
			_, _ = theirs.Read(make([]byte, 1<<16))
			_, _ = io.WriteString(theirs, "-WRONGPASS invalid password\r\n")
			_ = theirs.Close()
		})
		return ours, nil
	}
	socket, err := f.dial(ctx, endpoint)
	delay, _ := time.ParseDuration(endpoint)
	ready, cancel := context.WithTimeout(context.Background(), delay)
	return lateSocket{socket, ready, cancel}, err
}

func TestDialWaitsForSlowNodes(t *testing.T) {
	t.Parallel()
	for _, endpoints := range [][]string{
		{"350ms"}, {"1100ms"}, {"7900ms"}, {"3500ms", "3501ms", "3502ms"}, {"closed", "hung", "2s"},
	} {
		synctest.Test(t, func(t *testing.T) {
			cluster := newFakeCluster()
			ctx, cancel := context.WithTimeout(t.Context(), 14*time.Second)
			defer cancel()
			var hung atomic.Bool
			dialer := func(ctx context.Context, endpoint string) (net.Conn, error) {
				if hung.Load() {
					endpoint = "hung"
				}
				return cluster.dialByName(ctx, endpoint)
			}
			c, err := Dial(ctx, Options{Endpoints: endpoints, Dialer: dialer})
			if err != nil {
				t.Fatal(endpoints, err)
			}
			defer finish(t, cluster, c)
			began := time.Now()
			hung.Store(true)
			_, err = c.conns.Open(t.Context(), c.pushed)
			if took := time.Since(began); took != time.Duration(len(endpoints))*DefaultDialTimeout {
				t.Errorf("%d later handshakes took %v: %v", len(endpoints), took, err)
			}
		})
	}
}

func TestWhenDialGivesUp(t *testing.T) {
	t.Parallel()
	const second, long = time.Second, 10 * time.Minute
	hung, mixed := []string{"hung"}, []string{"hung", "refusing"}
	for name, test := range map[string]struct {
		options        Options
		deadline, want time.Duration
		slow           bool
	}{
		"deadline":       {Options{Endpoints: hung}, long, long, true},
		"deadline, TLS":  {Options{Endpoints: hung, TLS: &tls.Config{ServerName: "n"}}, long, long, true},
		"no deadline":    {Options{Endpoints: hung}, 0, second, true},
		"DialTimeout":    {Options{Endpoints: hung, DialTimeout: second}, long, second, true},
		"one attempt":    {Options{Endpoints: hung, MaxAttempts: 1}, long, second, true},
		"two attempts":   {Options{Endpoints: hung, MaxAttempts: 2}, long, 5 * second, true},
		"closed port":    {Options{Endpoints: []string{"closed"}}, long, 0, false},
		"no machine":     {Options{Endpoints: []string{"unreachable"}}, long, second, false},
		"wrong password": {Options{Endpoints: mixed}, long, second, false},
		"wrong TLS": {
			Options{Endpoints: mixed, TLS: &tls.Config{ServerName: "n"}}, long, second, false,
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, began := t.Context(), time.Now()
			if test.deadline > 0 {
				var cancel context.CancelFunc
				ctx, cancel = context.WithTimeout(ctx, test.deadline)
				defer cancel()
			}
			test.options.Dialer = newFakeCluster().dialByName
			_, err := Dial(ctx, test.options)
			took := time.Since(began).Truncate(firstPause)
			if err == nil || took != test.want || errors.Is(err, dial.ErrSlow) != test.slow {
				t.Errorf("%s: after %v, want %v: %v", name, took, test.want, err)
			}
		})
	}
}
