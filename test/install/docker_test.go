package install

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/coordd/coordd/internal/testkit/process"
)

// dockerProbe uses what Docker needs from the kernel: bridges, NAT and, for runc, cgroups with BPF.
const dockerProbe = `
ip link add probe type bridge
ip link add one type veth peer name other
iptables -t nat -A POSTROUTING -m addrtype --src-type LOCAL -j MASQUERADE
iptables -t nat -A OUTPUT -p tcp -j DNAT --to-destination 127.0.0.1:1
iptables -A FORWARD -m conntrack --ctstate ESTABLISHED -j ACCEPT
mkdir /run/probe && cd /run/probe && runc spec
mkdir rootfs && cp "$(command -v tini-static)" rootfs/tini
sed -i 's|"terminal": true|"terminal": false|; s|"sh"|"/tini", "--version"|' config.json
sed -i 's|"hard": 1024|"hard": 256|; s|"soft": 1024|"soft": 256|' config.json
runc run probe
`

// dockerDaemon keeps all its files in the sandbox's /run, and asks no name server outside.
const dockerDaemon = `
mkdir -p /etc/docker && mount -t tmpfs tmpfs /etc/docker
exec dockerd --host ` + dockerHost + ` --data-root /run/docker-data --storage-driver vfs \
	--dns 127.0.0.1
`

const dockerHost = "unix:///run/coordd-test-docker.sock"

// The page's commands build the image and start a cluster in a Docker engine. Clients reach every
// node at its published port, and a lock survives when all containers are replaced.
func TestInstallPageWithDocker(t *testing.T) {
	requireTools(t, "dockerd", "iptables", "ip", "curl")
	compose, err := exec.LookPath("docker-compose")
	if err != nil {
		t.Skip(`SKIPPED, not passed: Compose is not installed; ".ci/run os-packages" installs ` +
			"it where micromamba is available")
	}
	s := startSandbox(t, dockerProbe, dockerDaemon)
	clone, config := filepath.Dir(sharedRelease(t)), t.TempDir()
	plugins := filepath.Join(config, "cli-plugins")
	run(t, exec.Command("mkdir", plugins))
	if err := os.Symlink(compose, filepath.Join(plugins, "docker-compose")); err != nil {
		t.Fatal(err)
	}
	// BuildKit is the default since Docker 23.
	shell := func(script string) *exec.Cmd {
		return s.shell(clone, "export DOCKER_BUILDKIT=1 DOCKER_HOST="+dockerHost+
			" DOCKER_CONFIG="+config+"\n"+script)
	}
	await := func(script string) string {
		t.Helper()
		return s.await(func() *exec.Cmd { return shell(script) })
	}
	await("docker version")
	run(t, shell(strings.Join(localCommand(t, "docker build "), " ")))
	const format = "{{.Config.User}} {{.Config.Entrypoint}} {{.Config.Cmd}}"
	got := run(t, shell("docker image inspect --format '"+format+"' coordd"))
	if want := "65532:65532 [/coordd] [serve]\n"; got != want {
		t.Errorf("the image runs %s, not %s", got, want)
	}

	// An image for another architecture gets the files of that architecture.
	run(t, shell(`mkdir /run/cross && cp -r deploy /run/cross && cd /run/cross
		for arch in amd64 arm64; do mkdir -p dist/image/$arch; echo $arch >dist/image/$arch/coordd; done
		for arch in amd64 arm64; do
			docker build --platform linux/$arch --file deploy/container/Dockerfile --output $arch .
			grep $arch $arch/coordd
		done`))

	const coordd = "dist/image/*/coordd "
	up := strings.Join(pageCommand(t, "docker compose "), " ")
	start := func(name string) {
		t.Helper()
		started, err := s.group.Start(process.Spec{Name: name, Path: "nsenter", Args: shell(up).Args[1:]})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { t.Logf("%s printed:\n%s", up, started.LogTail(10)) })
		await(coordd + "status --check --endpoints 127.0.0.1:7379,127.0.0.1:7380,127.0.0.1:7381")
	}
	start("first")
	await("curl --fail --silent http://127.0.0.1:7480/readyz")
	for _, published := range []string{"127.0.0.1:7379", "127.0.0.1:7380", "127.0.0.1:7381"} {
		await(coordd + "cli COORDD.NODES | grep " + published)
	}
	await(coordd + "cli SET job me PX 600000")
	token := await(coordd + "cli FENCE job me")
	run(t, shell(strings.TrimSuffix(up, "up")+"down"))
	start("second")
	if got := await(coordd + "cli FENCE job me"); got != token || strings.Contains(got, "nil") {
		t.Errorf("the token was %s and is %s in the new containers", token, got)
	}
}
