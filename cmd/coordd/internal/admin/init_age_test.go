package admin

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/internal/authority"
)

// Nodes tell a reinstall by the age of their authority.
func TestFilesKeepTheirAgeThroughRenewalAndRotation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, created := t.TempDir(), time.Now()
		mustInit(t, dir, "--cluster-name prod a")
		time.Sleep(30 * day)
		mustInit(t, dir, "--renew")
		for step := 1; step <= 3; step++ {
			mustInit(t, dir, fmt.Sprintf("--rotate %s --step %d", nodesAuthority, step))
		}
		signers := authority.Certificates([]byte(readTree(t, dir)["a/"+nodesAuthority+".pem"]))
		if len(signers) != 1 {
			t.Fatalf("the node has %d authorities", len(signers))
		}
		got := signers[0]
		if !authority.CreatedAt(got).Equal(created) || time.Until(got.NotAfter) < 3650*day ||
			got.Subject.CommonName != authority.NodesSubject("prod") {
			t.Errorf("%s is valid from %s to %s", got.Subject, got.NotBefore, got.NotAfter)
		}
	})
}
