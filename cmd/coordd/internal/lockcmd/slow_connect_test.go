package lockcmd

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/internal/dial"
)

// oneRound is how long dialSilent takes to try each endpoint once.
const oneRound = 3 * client.DefaultDialTimeout

func dialSilent(ctx context.Context) (*client.Client, error) {
	return client.Dial(ctx, client.Options{
		Endpoints: []string{"a", "b", "c"},
		Dialer: func(context.Context, string) (net.Conn, error) {
			socket, _ := net.Pipe()
			return socket, nil
		},
	})
}

func TestConnectWaitsForSlowClusterForBoundedTime(t *testing.T) {
	for o, want := range map[outages]time.Duration{
		{}:              slowConnectLimit,
		{limited: true}: slowConnectLimit,
		{reached: true}: oneRound,

		{limited: true, limit: time.Second}:      oneRound,
		{limited: true, limit: 10 * time.Second}: 10 * time.Second,
		{limited: true, limit: time.Hour}:        slowConnectLimit,

		{limited: true, limit: time.Minute, waited: 55 * time.Second}: 5 * time.Second,
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			_, err := o.connect(t.Context(), dialSilent)
			if took := time.Since(began); took != want || !errors.Is(err, dial.ErrSlow) {
				t.Errorf("%+v took %v, want %v: %v", o, took, want, err)
			}
		})
	}
}

func TestLockFlagsLimitTheWaitForSlowCluster(t *testing.T) {
	env := &cli.Env{Getenv: func(string) string { return "" }}
	for flags, want := range map[string]time.Duration{
		"--wait 0":                      oneRound,
		"--wait 0 --skip-if-held":       oneRound,
		"--skip-if-held":                slowConnectLimit,
		"--skip-if-held --at-least 1s":  oneRound,
		"--skip-if-held --at-least 10s": oneRound,
		"--skip-if-held --at-least 10m": oneRound,
		"--at-least 10s":                slowConnectLimit,
	} {
		request, _, err := parseLock(env, strings.Fields("job "+flags+" -- true"))
		if err != nil {
			t.Fatal(err)
		}
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			_, err := request.tenure.outages.connect(t.Context(), dialSilent)
			if took := time.Since(began); took != want || !errors.Is(err, dial.ErrSlow) {
				t.Errorf("%s took %v, want %v: %v", flags, took, want, err)
			}
		})
	}
}
