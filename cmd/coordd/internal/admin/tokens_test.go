package admin

import (
	"bufio"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/internal/tokenscale"
)

func TestRaiseNeedsEachConfirmation(t *testing.T) {
	const clock = 22_000_000_000_000
	const toClock, ahead = "CLOCK CLUSTER c", "22000000000001 CLUSTER c AHEAD"
	status := tokenStatus{clusterID: "c", now: tokenscale.Time(clock), last: 500}
	for name, test := range map[string]struct {
		flags raiseRequest
		typed string        // empty without a terminal
		skew  time.Duration // by which the cluster's clock is ahead
		want  string        // empty for an error
	}{
		"no terminal":      {},
		"flag":             {flags: raiseRequest{yes: true}, want: toClock},
		"only second flag": {flags: raiseRequest{above: clock + 1, ahead: true}},
		"only first flag":  {flags: raiseRequest{above: clock + 1, yes: true}},
		"both flags":       {flags: raiseRequest{above: clock + 1, yes: true, ahead: true}, want: ahead},
		"yes":              {typed: "yes\n", want: toClock},
		"empty answer":     {typed: "\n"},
		"one of two":       {flags: raiseRequest{above: clock + 1}, typed: "yes\n"},
		"two of two":       {flags: raiseRequest{above: clock + 1}, typed: "yes\nyes\n", want: ahead},
		"small skew":       {typed: "yes\n", skew: time.Minute, want: toClock},
		"large skew":       {typed: "yes\nno\n", skew: time.Minute + time.Second},
	} {
		if test.typed != "" {
			test.flags.answers = bufio.NewScanner(strings.NewReader(test.typed))
		}
		env := &cli.Env{Stdout: io.Discard, Stderr: io.Discard}
		request, err := test.flags.confirmRaise(t.Context(), env, status, status.now.Add(-test.skew))
		got := strings.TrimPrefix(strings.Join(request, " "), "COORDD.RAISETOKENS ")
		if got != test.want || (err != nil) != (test.want == "") {
			t.Errorf("%s: request %q, want %q; error %v", name, got, test.want, err)
		}
	}
}
