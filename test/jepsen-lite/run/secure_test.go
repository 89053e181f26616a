//go:build integration && unix

package run

import (
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/coordd/coordd/test/jepsen-lite/network"
)

// oldInit has the command init of release 0.5, which cannot update a directory.
const oldInit = `#!/bin/sh
[ "$2" = --help ] && echo 'Usage: coordd init HOST... [--dir DIR] [--also HOST]'
`

func TestReleaseWhoseInitCannotUpdateStillRuns(t *testing.T) {
	binary := filepath.Join(t.TempDir(), "coordd")
	if err := os.WriteFile(binary, []byte(oldInit), 0o700); err != nil {
		t.Fatal(err)
	}
	for fault, needsUsers := range map[string]bool{"kill-leader": false, "renew-passwords": true} {
		plan := Default()
		plan.Secure, plan.Nemeses = true, []string{fault}
		r := &run{
			plan: plan, place: Place{Binary: binary, Out: t.TempDir(), Say: io.Discard},
			net: network.New(1), verdict: &Verdict{Plan: plan},
		}
		defer r.net.Close()
		made, err := r.guard(t.Context())
		if err != nil || (made != nil) != needsUsers || r.verdict.Plan.Secure != needsUsers {
			t.Errorf("%s: has users: %v, is recorded as secure: %v, error: %v",
				fault, made != nil, r.verdict.Plan.Secure, err)
		}
	}
}
