package install

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/coordd/coordd/internal/testkit/pages"
)

// copySystem makes /run/root a copy of this machine's system, without its services. Changes stay in
// memory.
const copySystem = `
mkdir /run/root /run/changes /run/work
mount -t overlay -o lowerdir=/,upperdir=/run/changes,workdir=/run/work overlay /run/root
for folder in etc/systemd/system etc/coordd var/lib/coordd root srv; do
	[ ! -d "/run/root/$folder" ] || mount -t tmpfs -o mode=755 tmpfs "/run/root/$folder"
done
: >/run/root/etc/fstab
nspawn='systemd-nspawn --quiet --directory /run/root --register no --keep-unit --console pipe
	--link-journal no --resolv-conf off --timezone off'
`

// home is the directory in which commands run on a machine.
const home = "/srv"

// machine is a copy of this machine that runs systemd in a sandbox.
type machine struct {
	*sandbox
	systemd string // its process ID
}

// bootMachine starts a machine with the files of a release in its home directory.
func bootMachine(t *testing.T) *machine {
	t.Helper()
	requireTools(t, "systemd-nspawn", "ip", "curl")
	// The probe runs in a child cgroup, because systemd-nspawn leaves its own ones behind.
	const probe = "mkdir /sys/fs/cgroup/probe && echo $$ >/sys/fs/cgroup/probe/cgroup.procs\n" +
		copySystem + "$nspawn true"
	m := &machine{sandbox: startSandbox(t, probe, copySystem+`
for host in 1 2 3; do ip address add 10.0.0.$host dev lo; done
exec $nspawn --boot -- --unit basic.target`)}
	procs := filepath.Join(m.cgroup, "payload/init.scope/cgroup.procs")
	first := m.await(func() *exec.Cmd { return exec.Command("grep", "--max-count=1", ".", procs) })
	m.systemd = strings.TrimSpace(first)
	m.until("systemctl is-active basic.target")
	run(t, exec.Command("cp", "-r", sharedRelease(t)+"/.", m.path(home)))
	return m
}

// path returns the name by which the test reaches a file of the machine.
func (m *machine) path(name string) string { return "/proc/" + m.systemd + "/root" + name }

func (m *machine) shell(script string) *exec.Cmd {
	return exec.Command("nsenter", "--target", m.systemd, "--all",
		"env", "-i", "--chdir", home, systemPath, "HOME="+home, "sh", "-euc", script)
}

// run runs a script as root, and answers its questions with yes.
func (m *machine) run(script string) string {
	m.t.Helper()
	command := m.shell(script)
	command.Stdin = strings.NewReader("y\n")
	return run(m.t, command)
}

func (m *machine) until(script string) {
	m.t.Helper()
	m.await(func() *exec.Cmd {
		return m.shell("(" + script + ") || { journalctl --lines 20 --unit coordd; false; }")
	})
}

func TestInstallPageWithApt(t *testing.T) {
	m := bootMachine(t)
	m.run(strings.Join(localCommand(t, "apt install "), " "))
	m.operate()
	m.run("apt-get purge --yes coordd")
	m.checkRemoved()
}

// baseSystem tells RPM's empty database about programs that Debian has installed.
const baseSystem = `Name: base-system
Version: 1
Release: 1
Summary: What every RPM-based system has
License: none
BuildArch: noarch
Provides: shadow-utils /bin/sh
%description
%files
`

// This is Debian's dnf, without repositories.
func TestInstallPageWithDnf(t *testing.T) {
	requireTools(t, "dnf", "rpmbuild")
	m := bootMachine(t)
	writeFile(t, m.path(home+"/base.spec"), baseSystem)
	m.run("rpmbuild -bb base.spec && rpm --install --force-debian rpmbuild/RPMS/noarch/*.rpm")
	m.run(strings.Join(localCommand(t, "dnf install "), " "))
	m.operate()
	m.run("dnf remove coordd")
	m.checkRemoved()
}

// operate follows the pages on deployment, security and installation with the installed service.
func (m *machine) operate() {
	m.t.Helper()
	m.deploy()

	m.run("echo user late:secret >>/etc/coordd/users")
	m.run("systemctl reload coordd")
	m.until("coordd cli --endpoints 10.0.0.1:7379 --tls-ca certs/ca.pem " +
		"--user late --password secret PING")

	// systemd restarts a node that fails, but not one whose settings are invalid.
	const ready = "curl --fail --silent --cacert certs/ca.pem https://10.0.0.1:7480/readyz"
	m.run("systemctl kill --kill-who main --signal KILL coordd")
	m.until(`[ "$(systemctl show --value --property NRestarts coordd)" = 1 ] && ` + ready)
	m.run("echo invalid >>/etc/coordd/coordd.toml && { systemctl restart coordd || true; }")
	m.until("systemctl is-failed coordd")
	m.run("sed -i '$d' /etc/coordd/coordd.toml")
	m.run("systemctl start coordd")
	m.until(ready)

	// systemd keeps restarting a node that cannot write to its data directory.
	const obstacle = "/var/lib/coordd/identity.json.tmp"
	m.run("systemctl stop coordd && mkdir " + obstacle + " && systemctl start coordd")
	m.until(`[ "$(systemctl show --value --property NRestarts coordd)" -gt 12 ]`)
	m.run("rmdir " + obstacle)
	m.until(ready)
}

// deploy follows "Start three nodes". This machine is the first node, and runs the other two as
// plain processes.
func (m *machine) deploy() {
	m.t.Helper()
	blocks, err := pages.ReadBlocks("../../docs/operations/deploy.md")
	if err != nil {
		m.t.Fatal(err)
	}
	for _, block := range blocks {
		switch {
		case block.Section != "Start three nodes":
		case block.IsSession():
			for _, command := range block.Commands() {
				m.run(command.Text)
			}
		case block.Language == "toml":
			writeFile(m.t, m.path(home+"/coordd.toml"), block.Text)
			m.run(configureNodes)
		case strings.Contains(block.Text, "systemctl "):
			m.run(block.Text)
			for host := range 3 {
				m.until(fmt.Sprintf("curl -sf --cacert certs/ca.pem https://10.0.0.%d:7480/readyz", host+1))
			}
		default:
			m.run(strings.ReplaceAll(block.Text, "=PASSWORD", "=$(sed -n 's/^operator ops://p' users)"))
		}
	}
	m.run("systemctl is-enabled coordd && systemctl is-active coordd")
	if owner := m.run("stat --format %U /var/lib/coordd/identity.json"); owner != "coordd\n" {
		m.t.Errorf("the node runs as %s", owner)
	}
}

const configureNodes = `
sed -i "s|CONTENTS OF gossip-key|$(cat gossip-key)|" coordd.toml
install -o root -g coordd -m 640 users coordd.toml certs/10.0.0.1/* /etc/coordd
for host in 10.0.0.2 10.0.0.3; do
	mkdir $host && install -m 600 users coordd.toml certs/$host/* $host
	sed -i -e "/-addr/s|10.0.0.1|$host|" -e "s|/etc/coordd|$HOME/$host|" \
		-e "s|/var/lib/coordd|$HOME/$host/data|" $host/coordd.toml
	systemd-run --unit node-$host coordd serve --config $HOME/$host/coordd.toml
done
`

// checkRemoved checks that removing the package has stopped the service and kept its data.
func (m *machine) checkRemoved() {
	m.t.Helper()
	m.run("! systemctl is-active coordd")
	checkLeftovers(m.t, m.path(""))
}
