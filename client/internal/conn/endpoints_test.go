package conn

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/dial"
)

// One name has three addresses. The first accepts connections and never answers.
func TestEachAddressOfANameIsAnEndpoint(t *testing.T) {
	t.Parallel()
	ips, port := []string{"127.0.0.1", "127.0.0.2", "127.0.0.3"}, "0"
	for i, ip := range ips {
		listener, err := net.Listen("tcp", net.JoinHostPort(ip, port))
		if err != nil {
			t.Skipf("this system lacks the loopback address, or its port is taken: %v", err)
		}
		t.Cleanup(func() { _ = listener.Close() })
		_, port, _ = net.SplitHostPort(listener.Addr().String())
		if i == 0 {
			continue
		}
		go func() {
			for socket, err := listener.Accept(); err == nil; socket, err = listener.Accept() {
				go serveIdentity(socket, "one")
			}
		}()
	}
	config := testConfig("locks.test:" + port)
	var answered atomic.Bool
	lookup := func(_ context.Context, host string) ([]string, error) {
		if answered.Swap(true) {
			return nil, &net.DNSError{Name: host, Err: "server misbehaving"}
		}
		time.Sleep(config.DialTimeout + 100*time.Millisecond)
		return ips, nil
	}
	config.Resolver = &dial.Resolver{Lookup: lookup}
	m := NewManager(t.Context(), config)
	for _, want := range []string{ips[1], ips[2]} {
		opened, err := m.Open(t.Context(), nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := opened.socket.RemoteAddr().String(); got != net.JoinHostPort(want, port) {
			t.Errorf("connected to %s, want %s", got, want)
		}
		opened.Close()
		m.Skip(opened)
	}
}
