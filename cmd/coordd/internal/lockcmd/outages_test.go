package lockcmd

import (
	"crypto/tls"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
)

func TestStandbyWaitsForOutage(t *testing.T) {
	const outage = time.Hour
	down := cli.Fail(cli.ExitUnreachable, errors.New("connection refused"))
	untrusted := cli.Fail(cli.ExitUnreachable, new(tls.CertificateVerificationError))
	refused := cli.Fail(cli.ExitFailure, errors.New("WRONGPASS"))
	for _, test := range []struct {
		name    string
		outages outages
		restart bool
		failure error
		waits   time.Duration
	}{
		{"no leader", outages{reached: true}, false, down, outage},
		{"no answer", outages{}, false, down, 0},
		{"no answer, --restart", outages{}, true, down, outage},
		{"no answer, --wait 5m", outages{limited: true, limit: 5 * time.Minute}, false, down,
			5 * time.Minute},
		{"wrong authority, --restart", outages{}, true, untrusted, 0},
		{"wrong password, --restart", outages{reached: true}, true, refused, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			var stderr strings.Builder
			began := time.Now()
			err := test.outages.retry(t.Context(), &stderr, test.restart, func() error {
				if time.Since(began) < outage {
					return test.failure
				}
				return nil
			})
			waited := time.Since(began)
			if min(waited, outage) != test.waits || (err == nil) != (test.waits == outage) {
				t.Errorf("%s: got %v after %v, want a wait of %v", test.name, err, waited, test.waits)
			}
			if lines := strings.Count(stderr.String(), "\n"); lines != int(min(test.waits, 1)) {
				t.Errorf("%s: printed %q", test.name, stderr.String())
			}
		})
	}
}
