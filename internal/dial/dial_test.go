package dial

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// nameServer answers from a table, after a delay.
type nameServer struct {
	mu      sync.Mutex
	answers map[string]string // addresses, separated by spaces
	delays  map[string]time.Duration
	queries int
}

func newNameServer() (*nameServer, *Resolver) {
	s := &nameServer{answers: map[string]string{}, delays: map[string]time.Duration{}}
	return s, &Resolver{Lookup: s.lookup}
}

func (s *nameServer) set(host, ips string, delay time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answers[host], s.delays[host] = ips, delay
}

func (s *nameServer) lookup(ctx context.Context, host string) ([]string, error) {
	s.mu.Lock()
	ips, delay := strings.Fields(s.answers[host]), s.delays[host]
	s.queries++
	s.mu.Unlock()
	select {
	case <-time.After(delay):
	case <-ctx.Done():
		return nil, &net.DNSError{Name: host, Err: "timeout", IsTimeout: true}
	}
	if len(ips) == 0 {
		return nil, &net.DNSError{Name: host, Err: "no such host", IsNotFound: true}
	}
	return ips, nil
}

func TestLastAnswerStaysUsable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, resolver := newNameServer()
		for _, step := range []struct {
			name, answer string
			delay        time.Duration
			want         string
			took         time.Duration
		}{
			{"slow first lookup", "192.0.2.1", 5 * time.Second, "192.0.2.1", 5 * time.Second},
			{"unknown name", "", 0, "192.0.2.1", 0},
			{"silent server", "", time.Hour, "192.0.2.1", defaultWait},
			{"moved", "192.0.2.2", 0, "192.0.2.2", 0},
			{"moved, slow reply", "192.0.2.3", 5 * time.Second, "192.0.2.2", defaultWait},
			{"after the slow reply", "", time.Hour, "192.0.2.3", defaultWait},
		} {
			server.set("db", step.answer, step.delay)
			began := time.Now()
			ips, err := resolver.LookupHost(t.Context(), "db")
			if took := time.Since(began); !slices.Equal(ips, []string{step.want}) || took != step.took {
				t.Errorf("%s: got %v, %v after %v; want %s after %v",
					step.name, ips, err, took, step.want, step.took)
			}
			time.Sleep(time.Minute)
		}
	})
}

func TestLookupIsSharedAndOutlivesItsCallers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, resolver := newNameServer()
		server.set("db", "192.0.2.1", 5*time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		var callers sync.WaitGroup
		for range 100 {
			callers.Go(func() {
				if _, err := resolver.LookupHost(ctx, "db"); !errors.Is(err, context.DeadlineExceeded) {
					t.Errorf("got %v, want the end of the context", err)
				}
			})
		}
		callers.Wait()
		time.Sleep(4500 * time.Millisecond)
		if _, err := resolver.LookupHost(ctx, "db"); err != nil || server.queries != 1 {
			t.Errorf("got %v after %d queries", err, server.queries)
		}
	})
}

// round returns the names of a round, with "!" before those that have no address.
func round(ctx context.Context, list *List, wait bool) string {
	var names []string
	for target, err := range list.Round(ctx, wait) {
		if err != nil {
			target.Name = "!" + target.Name
		}
		names = append(names, target.Name)
	}
	return strings.Join(names, ", ")
}

func TestEachAddressIsATarget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, resolver := newNameServer()
		server.set("all", "192.0.2.1 192.0.2.2", 0)
		server.set("dual", "2001:db8::3 192.0.2.3", 0)
		list := NewList(resolver, []string{"all:1", "dual:1", "all:1"})
		expect := func(want string) {
			t.Helper()
			if got := round(t.Context(), list, true); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
			time.Sleep(time.Minute)
		}
		expect("all:1 (192.0.2.1), all:1 (192.0.2.2), dual:1")
		list.Pass("all:1 (192.0.2.1)")
		list.Pass("all:1 (192.0.2.1)")
		server.set("all", "192.0.2.2 192.0.2.1", 0)
		expect("all:1 (192.0.2.2), dual:1, all:1 (192.0.2.1)")
		server.set("all", "192.0.2.1 192.0.2.4", 0)
		expect("all:1 (192.0.2.1), all:1 (192.0.2.4), dual:1")
	})
}

func TestSlowNameDoesNotBlockOtherEndpoints(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, resolver := newNameServer()
		server.set("slow", "192.0.2.1", 5*time.Second)
		list := NewList(resolver, []string{"slow:1", "unknown:1", "192.0.2.2:1"})
		began := time.Now()
		got := round(t.Context(), list, false)
		if got != "192.0.2.2:1, !slow:1, !unknown:1" || time.Since(began) > defaultWait {
			t.Errorf("without waiting: got %s after %v", got, time.Since(began))
		}
		if got = round(t.Context(), list, true); got != "192.0.2.2:1, slow:1, !unknown:1" {
			t.Errorf("with waiting: got %s", got)
		}
	})
}

func TestConnectPassesSilentAndRefusingAddresses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		refused := errors.New("refused")
		open := func(ctx context.Context, address string) (net.Conn, error) {
			switch address {
			case "192.0.2.1:1":
				<-ctx.Done()
				return nil, ctx.Err()
			case "192.0.2.2:1":
				return nil, refused
			}
			conn, _ := net.Pipe()
			return conn, nil
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		target := Target{Endpoint: "db:1", ips: []string{"192.0.2.1", "192.0.2.2", "192.0.2.3"}}
		began := time.Now()
		if _, err := target.Connect(ctx, open); err != nil || time.Since(began) != fallbackDelay {
			t.Errorf("got %v after %v", err, time.Since(began))
		}
		// Peers take a refusal for a dead process, which a silent first address does not show.
		target.ips = target.ips[:2]
		if _, err := target.Connect(ctx, open); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("got %v, want the error of the first address", err)
		}
	})
}

func TestFirstConnectionPrefersNewAnswer(t *testing.T) {
	const old, moved, ms = "192.0.2.1", "192.0.2.2", time.Millisecond
	for name, c := range map[string]struct {
		first                bool
		delay, timeout, took time.Duration
		want                 []string
	}{
		"healthy server":       {true, 80 * ms, time.Hour, 80 * ms, []string{moved}},
		"slow server":          {true, 5000 * ms, time.Hour, firstWait, []string{old, moved}},
		"dead server":          {true, time.Hour, time.Hour, firstWait, []string{old}},
		"dead, short deadline": {true, time.Hour, 400 * ms, 200 * ms, []string{old}},
		"dead, reconnecting":   {false, time.Hour, time.Hour, defaultWait, []string{old}},
	} {
		synctest.Test(t, func(t *testing.T) {
			server, resolver := newNameServer()
			server.set("db", old, 0)
			resolver.Prefetch("db:1")
			time.Sleep(time.Minute)
			server.set("db", moved, c.delay)
			ctx, cancel := context.WithTimeout(t.Context(), c.timeout)
			defer cancel()
			var got []string
			began := time.Now()
			//nolint:errcheck // an endpoint without an address adds nothing to got
			for target := range NewList(resolver, []string{"db:1"}).Round(ctx, c.first) {
				if got == nil && time.Since(began) != c.took {
					t.Errorf("%s: the first target took %v, want %v", name, time.Since(began), c.took)
				}
				got = append(got, target.ips...)
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("%s: got %v, want %v", name, got, c.want)
			}
			time.Sleep(time.Minute)
		})
	}
}
