package peer

import (
	"context"
	"errors"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// recordingNetwork records the addresses that are dialed.
type recordingNetwork struct {
	Network
	dialed []string
}

func (n *recordingNetwork) Dial(_ context.Context, address string) (net.Conn, error) {
	n.dialed = append(n.dialed, address)
	return nil, errors.New("unreachable")
}

func TestDialerFallsBackToLastWorkingAddress(t *testing.T) {
	const name, last = "node.test:7580", "127.0.0.1:7580"
	for what, test := range map[string]struct {
		delay     time.Duration
		ips, want []string
	}{
		"unchanged":         {0, []string{"127.0.0.1"}, []string{last, last}},
		"unknown name":      {0, nil, []string{last, last}},
		"silent server":     {time.Hour, nil, []string{last, last}},
		"moved":             {0, []string{"127.0.0.2"}, []string{name, name}},
		"moved, slow reply": {time.Second / 2, []string{"127.0.0.2"}, []string{last, name}},
		"several addresses": {0, []string{"127.0.0.1", "127.0.0.2"}, []string{name, name}},
	} {
		synctest.Test(t, func(t *testing.T) {
			network := new(recordingNetwork)
			d := newDialer(network, time.Second)
			d.lookup = func(ctx context.Context, host string) ([]string, error) {
				select {
				case <-time.After(test.delay):
				case <-ctx.Done():
				}
				if test.ips == nil {
					return nil, &net.DNSError{Name: host}
				}
				return test.ips, nil
			}
			d.remember(name, &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 7580})
			for range test.want {
				ctx, cancel := context.WithTimeout(t.Context(), 2*lookupWait)
				_, _ = d.dial(ctx, name)
				cancel()
				time.Sleep(2 * time.Second)
			}
			if !slices.Equal(network.dialed, test.want) {
				t.Errorf("%s: dialed %v, want %v", what, network.dialed, test.want)
			}
		})
	}
}
