package gossip

import (
	"net"
	"testing"

	"github.com/hashicorp/go-hclog"
)

func TestLoopbackAddressOfOwnNameIsNotAdvertised(t *testing.T) {
	hosts := map[string][]net.IP{
		"db1":       {net.IPv4(127, 0, 1, 1)},
		"db2":       {net.IPv4(192, 0, 2, 2)},
		"both":      {net.IPv4(127, 0, 1, 1), net.IPv4(192, 0, 2, 7)},
		"localhost": {net.IPv4(127, 0, 0, 1)},
	}
	for _, test := range []struct{ listen, advertise, want string }{
		{"0.0.0.0", "db1", "192.0.2.1"}, // the source of the route to db2
		{"0.0.0.0", "both", "192.0.2.7"},
		{"192.0.2.9", "db1", "192.0.2.9"},
		{"127.0.1.1", "db1", "127.0.1.1"},
		{"0.0.0.0", "localhost", "127.0.0.1"},
		{"0.0.0.0", "127.0.0.5", "127.0.0.5"},
	} {
		config := Config{
			ListenAddress: test.listen + ":7680", AdvertiseAddress: test.advertise + ":7680",
			Seeds: []string{"db1:7680", "db2:7680"}, Logger: hclog.NewNullLogger(),
			lookup: func(host string) ([]net.IP, error) {
				if ip := net.ParseIP(host); ip != nil {
					return []net.IP{ip}, nil
				}
				return hosts[host], nil
			},
			source: func(to net.IP) net.IP {
				if to.IsLoopback() {
					return to
				}
				return net.IPv4(192, 0, 2, 1)
			},
		}
		got, err := settings(config, new(table), newNames(t.Context(), config))
		if err != nil {
			t.Fatal(err)
		}
		if got.AdvertiseAddr != test.want {
			t.Errorf("listening on %s as %s: advertised %s, want %s",
				test.listen, test.advertise, got.AdvertiseAddr, test.want)
		}
	}
}
