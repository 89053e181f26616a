package install

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/coordd/coordd/internal/testkit/pages"
)

// sectionScripts returns the shell blocks in a section of a page in docs/operations.
func sectionScripts(t *testing.T, page, section string, want int) (scripts []string) {
	t.Helper()
	blocks, err := pages.ReadBlocks("../../docs/operations/" + page)
	if err != nil {
		t.Fatal(err)
	}
	for _, block := range blocks {
		if block.Section == section && block.Language == "sh" {
			scripts = append(scripts, block.Text)
		}
	}
	if len(scripts) != want {
		t.Fatalf("%s has %d scripts in %q, want %d", page, len(scripts), section, want)
	}
	return scripts
}

// recoverMajority follows backup.md with two survivors whose data directories are mount points.
func (s *site) recoverMajority() {
	s.t.Helper()
	steps := sectionScripts(s.t, "backup.md", "Recover from a lost majority", 3)
	best, stale, lost := s.nodes[0], s.nodes[1], s.nodes[2]
	stale.run("systemctl stop coordd")
	s.operator.until(asOperator + "cli SET later kept")
	lost.run("systemctl disable --now coordd")
	for _, m := range []*machine{stale, best} {
		m.run(`systemctl stop coordd; cp -a /var/lib/coordd saved; mkdir saved/lost+found
			mount --bind saved /var/lib/coordd
			sums() { find /var/lib/coordd* -type f -exec cksum {} + | sort; }; sums >before
			` + steps[0] + "sums | cmp before; ! systemctl is-enabled coordd")
	}
	best.run(strings.Replace(steps[1], "--grant-after TTL", "--grant-after 0s", 1))
	s.awaitReady(best)
	stale.run(steps[2])
	s.operator.until(asOperator + "members 2>&1 | grep -o 'coordd members add .*' | sh; " +
		"coordd cli --endpoints " + stale.address + ":7379 GET later | grep kept")
}

// The programs of the example units record what happens to them.
const (
	workerProgram = `#!/usr/bin/perl
$| = 1;
while (<STDIN>) {
  system "echo assigned >>/srv/app/worker" if /"assigned"/;
  if (s/"revoked"/"released"/) { system "sleep 0.2; echo saved >>/srv/app/worker"; print }
}
`
	jobProgram = `#!/usr/bin/perl
$SIG{TERM} = sub { $signals++ };
system "echo started >>/srv/app/job";
sleep 1 until $signals;
select undef, undef, undef, 0.1 for 1 .. 10;
system 'coordd check $COORDD_LOCK_NAME $COORDD_FENCING_TOKEN && ' .
  "echo held after $signals signal >>/srv/app/job";
`
)

// One machine follows the steps that coordd init prints, and then docs/operations/systemd.md.
func TestPackageUnits(t *testing.T) {
	m := bootMachines(t, "10.0.0.1")[0]
	run(t, exec.Command("cp", globOne(t, sharedRelease(t)+"/*.deb"), m.path(home)))
	writeFile(t, m.path(home+"/user"), `user app:se'cret$HOME"\x'-never-logged`+"\n")
	m.run(`dpkg --install coordd_*.deb
		coordd init --data-dir '/home/disk 100%/coordd' 10.0.0.1 >steps
		sed -i '/^user app:/d' cluster/users; cat user >>cluster/users; coordd init
		cp -r cluster/10.0.0.1 coordd-files
		grep '^  ' steps | grep -v 'scp ' | sh -e`)
	m.checkExampleUnits()
	m.run("journalctl --sync; journalctl >journal; grep coordd-job journal; ! grep never-log journal")

	// The node can read what root has recovered outside /var/lib/coordd.
	m.run(`systemctl stop coordd; cd /home/disk*
		coordd recover coordd --data-dir coordd --rename-existing --grant-after 0s
		systemctl start coordd`)
	const ready = asOperator + "status --check"
	m.until(ready)

	// The wrapper widens the time in which SIGHUP ends the process.
	const slow = "/etc/systemd/system/coordd.service.d/slow.conf"
	writeFile(t, m.path(slow), "[Service]\nExecStart=\n"+
		"ExecStart=/bin/sh -c 'sleep 2; exec coordd serve --config /etc/coordd/coordd.toml'\n")
	m.run(`echo 'shutdown-delay = "22s"' >>/etc/coordd/coordd.toml
		systemctl daemon-reload; systemctl restart coordd; systemctl reload coordd || true`)
	m.until(ready)

	m.run(`began=$(date +%s); systemctl stop coordd; [ $(($(date +%s) - began)) -ge 22 ]
		systemctl show --property Result coordd | grep =success`)
}

func (m *machine) checkExampleUnits() {
	m.t.Helper()
	follow := func(section string) { m.run(sectionScripts(m.t, "systemd.md", section, 1)[0]) }
	writeFile(m.t, m.path("/usr/local/bin/worker"), workerProgram)
	writeFile(m.t, m.path("/usr/local/bin/job"), jobProgram)
	m.run("cp cluster/app.env cluster/ca.pem .; chmod 755 /usr/local/bin/worker /usr/local/bin/job")
	follow("Install the credentials")
	m.run("install -d -o app app; " + asOperator + "pool create orders --partitions 4")
	m.run(". cluster/app.env; coordd lock shell -- true")
	m.run("systemd-run --wait -p EnvironmentFile=/srv/cluster/app.env coordd lock unit -- true")

	follow("Run a worker or a leader")
	m.until("grep -c assigned app/worker | grep -x 4")
	m.run("systemctl stop coordd-worker; grep -c saved app/worker | grep -x 4")
	m.run("! systemctl is-failed coordd-worker")

	stopsInOrder := func(units string) {
		m.until("grep started app/job")
		m.run("systemctl stop " + units + "; cat app/job; grep 'held after 1 ' app/job; rm app/job")
	}
	follow("Run a scheduled job")
	m.run(`sed -i 's/03:00:00/*:*:*/' /etc/systemd/system/coordd-job.timer
		systemctl daemon-reload; systemctl restart coordd-job.timer`)
	stopsInOrder("coordd-job.timer coordd-job")
	// The stopped run is repeated, and the successful one is not.
	m.run(`sed -i 's|/usr/local/bin/job|/bin/mkdir /srv/app/ran|' \
			/etc/systemd/system/coordd-job.service
		systemctl daemon-reload; timeout 60 systemctl start coordd-job; rmdir app/ran
		timeout 60 systemctl start coordd-job; [ ! -e app/ran ]`)

	m.run(`sed -i 's/pool work orders/elect leader/; s|bin/worker|bin/job|' \
			/etc/systemd/system/coordd-worker.service
		systemctl daemon-reload; systemctl start coordd-worker`)
	stopsInOrder("coordd-worker coordd") // After= makes the node wait, as at shutdown
}

// The steps that coordd init prints make the service read its files from another directory.
func TestPackageWithInstallDir(t *testing.T) {
	m := bootMachines(t, "10.0.0.1")[0]
	run(t, exec.Command("cp", globOne(t, sharedRelease(t)+"/*.deb"), m.path(home)))
	m.run(`dpkg --install coordd_*.deb
		coordd init --install-dir '/opt/node files' 10.0.0.1 >steps
		cp -r cluster/10.0.0.1 coordd-files
		grep '^  ' steps | grep -v 'scp ' | sh -e`)
	m.run(asOperator + "status --dir cluster")
}
