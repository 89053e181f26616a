package install

import (
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/authority"
)

func TestInstallerWithOneNodeOnIPv6(t *testing.T) {
	s := bootSiteAt(t, "10.0.0.1")
	s.operator.run("ip address add fd00::9/64 dev eth0 nodad")
	s.nodes[0].run("ip address add fd00::1/64 dev eth0 nodad")
	s.installAndLock("fd00::1")
}

func TestInstallerWithFiveNodes(t *testing.T) {
	hosts := threeHosts + " 10.0.0.4 10.0.0.5"
	bootSiteAt(t, strings.Fields(hosts)...).installAndLock(hosts)
}

func (s *site) installAndLock(hosts string) {
	s.t.Helper()
	s.t.Log(s.operator.run("coordd init " + hosts + " >/dev/null; deploy/install"))
	s.checkComplete("cluster")
	s.coordd("lock first -- true")
	s.unchangedBy(func() { s.operator.run("deploy/install") })
}

// The cluster cannot tell this first installation from a reinstall, so it waits a minute.
func TestInstallerAllowsForAnOldAuthority(t *testing.T) {
	s := bootSiteAt(t, "10.0.0.1")
	pair, err := authority.NewSince("company", time.Now().AddDate(-1, 0, 0))
	if err != nil {
		t.Fatal(err)
	}
	s.operator.run("coordd init 10.0.0.1; rm cluster/10.0.0.1/node.pem")
	writeFile(t, s.operator.path(home+"/cluster/nodes-ca.pem"), pair.Certificate)
	writeFile(t, s.operator.path(home+"/cluster/nodes-ca.key"), pair.Key)
	s.installAndLock("10.0.0.1")
	s.nodes[0].run("journalctl --quiet --unit coordd | grep 'authority is not new'")
}

func TestInstallerAllowsForGrantAfter(t *testing.T) {
	s := bootSiteAt(t, "10.0.0.1")
	output := s.operator.run(`coordd init 10.0.0.1 >/dev/null
		sed -i '1i grant-after = "45s"' cluster/settings.toml; coordd init >/dev/null
		deploy/install --wait 15s 2>&1`)
	if !strings.Contains(output, "more before it grants locks") {
		t.Errorf("the installer did not report the wait:\n%s", output)
	}
	s.checkComplete("cluster")
	s.coordd("lock first -- true")
}
