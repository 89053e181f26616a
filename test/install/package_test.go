package install

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/testkit/process"
)

var packages = flag.Bool("packages", false,
	"build a release and install its packages and its image (takes minutes)")

// requireTools skips the test without -packages, and fails it without root or one of the tools.
func requireTools(t *testing.T, tools ...string) {
	t.Helper()
	if !*packages {
		t.Skip("SKIPPED, not passed: it needs -packages, as in the steps os-packages and installer")
	}
	if os.Geteuid() != 0 {
		t.Fatal("only root can install packages")
	}
	for _, tool := range tools {
		if _, err := exec.LookPath(tool); err != nil {
			t.Fatalf("%s is not installed; on Debian: apt-get install %s", tool, tool)
		}
	}
}

// localCommand is pageCommand for the architecture of this machine.
func localCommand(t *testing.T, prefix string) []string {
	t.Helper()
	line := strings.Join(pageCommand(t, prefix), " ")
	if runtime.GOARCH == "arm64" {
		line = strings.NewReplacer("amd64", "arm64", "x86_64", "aarch64").Replace(line)
	}
	return strings.Fields(line)
}

// release builds a release in a fresh clone, with the command of docs/install.md.
func release(t *testing.T, folder string) (dist string) {
	t.Helper()
	clone := filepath.Join(folder, "clone")
	run(t, exec.Command("git", "clone", "--quiet", "../..", clone))
	words := localCommand(t, "deploy/release ")
	run(t, exec.Command(filepath.Join(clone, words[0]), words[1:]...))
	return filepath.Join(clone, "dist")
}

// shared is the release that all tests install. They run one at a time.
var shared struct{ folder, dist string }

func TestMain(m *testing.M) {
	m.Run()
	os.RemoveAll(shared.folder)
}

func sharedRelease(t *testing.T) (dist string) {
	t.Helper()
	if shared.folder == "" {
		var err error
		if shared.folder, err = os.MkdirTemp("", "coordd-release-"); err != nil {
			t.Fatal(err)
		}
		shared.dist = release(t, shared.folder)
	}
	if shared.dist == "" {
		t.Fatal("an earlier test could not build the release")
	}
	return shared.dist
}

// globOne returns the only file that matches a pattern.
func globOne(t *testing.T, pattern string) string {
	t.Helper()
	files, err := filepath.Glob(pattern)
	if err != nil || len(files) != 1 {
		t.Fatalf("%s matches %v (%v), want one file", pattern, files, err)
	}
	return files[0]
}

// A rebuild of a release can be compared with the published files.
func TestReleaseIsReproducible(t *testing.T) {
	requireTools(t, "git")
	var sums [2]string
	for i, dist := range []string{sharedRelease(t), release(t, t.TempDir())} {
		text, err := os.ReadFile(filepath.Join(dist, "SHA256SUMS"))
		if err != nil {
			t.Fatal(err)
		}
		sums[i] = string(text)
	}
	if sums[0] != sums[1] || strings.Count(sums[0], "\n") != 3 {
		t.Errorf("two builds of one commit have these sums:\n%s\n%s", sums[0], sums[1])
	}
}

func TestReleaseHasChecksumsOfAllFiles(t *testing.T) {
	run(t, exec.CommandContext(t.Context(), "../../deploy/verify", "files", sharedRelease(t)))
}

func TestReleaseArchiveHasProgram(t *testing.T) {
	requireTools(t, "tar")
	dir := t.TempDir()
	run(t, exec.Command("tar", "-xzf", globOne(t, sharedRelease(t)+"/*.tar.gz"), "-C", dir))
	run(t, exec.Command(globOne(t, dir+"/coordd-*/coordd"), "version"))
}

// debian creates a minimal Debian chroot.
func debian(t *testing.T) (root string) {
	t.Helper()
	system, err := os.ReadFile("/etc/os-release")
	if err != nil {
		t.Fatal(err)
	}
	_, after, _ := strings.Cut(string(system), "VERSION_CODENAME=")
	suite, _, _ := strings.Cut(after, "\n")
	sources := run(t, exec.Command("apt-get", "indextargets", "--format", "$(REPO_URI)",
		"Created-By: Packages", "Suite: "+suite))
	mirror, _, _ := strings.Cut(sources, "\n")
	root = filepath.Join(t.TempDir(), "root")
	run(t, exec.Command("debootstrap", "--variant=minbase", suite, root, mirror))
	return root
}

// The package creates its user, runs as that user, and keeps the data when it is purged.
func TestDebianPackage(t *testing.T) {
	requireTools(t, "debootstrap", "systemd-analyze")
	root, deb := debian(t), globOne(t, filepath.Join(sharedRelease(t), "*.deb"))
	run(t, exec.Command("cp", deb, root))
	line := strings.Join(localCommand(t, "apt install "), " ")
	install := exec.Command("chroot", root, "sh", "-c", line)
	install.Stdin = strings.NewReader("y\n")
	run(t, install)
	checkInstalled(t, root, "127.9.2.1")
	run(t, exec.Command("chroot", root, "dpkg", "--purge", "coordd"))
	checkLeftovers(t, root)
}

// The RPM package does the same. Its dependencies are installed under their Debian names, so they
// are not checked.
func TestRPMPackage(t *testing.T) {
	requireTools(t, "debootstrap", "systemd-analyze", "rpm")
	pattern := localCommand(t, "dnf install ")[2]
	root, file := debian(t), globOne(t, filepath.Join(sharedRelease(t), pattern))
	packages := func(arguments ...string) string {
		arguments = append([]string{"--root", root, "--force-debian"}, arguments...)
		return run(t, exec.Command("rpm", arguments...))
	}
	packages("--install", "--nodeps", file)
	config := filepath.Join(root, "etc/coordd/coordd.toml")
	edited, err := os.ReadFile(config)
	if err != nil {
		t.Fatal(err)
	}
	edited = append(edited, "\nlog-level = \"warn\"\n"...)
	if err := os.WriteFile(config, edited, 0o600); err != nil {
		t.Fatal(err)
	}
	packages("--upgrade", "--force", "--nodeps", file)
	if kept, err := os.ReadFile(config); err != nil || string(kept) != string(edited) {
		t.Errorf("after an upgrade the edited configuration reads, with %v:\n%s", err, kept)
	}
	checkInstalled(t, root, "127.9.4.1")
	packages("--erase", "coordd")
	checkLeftovers(t, root)
}

// checkInstalled runs the program installed under root as its service would.
func checkInstalled(t *testing.T, root, address string) {
	t.Helper()
	run(t, exec.Command("chroot", root,
		"/usr/bin/coordd", "config", "check", "--config", "/etc/coordd/coordd.toml"))

	// systemd-analyze resolves the program's path outside the chroot.
	unit, err := os.ReadFile(filepath.Join(root, "usr/lib/systemd/system/coordd.service"))
	if err != nil {
		t.Fatal(err)
	}
	text := strings.Replace(string(unit), "ExecStart=", "ExecStart="+root, 1)
	file := filepath.Join(t.TempDir(), "coordd.service")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if output := run(t, exec.Command("systemd-analyze", "verify", file)); output != "" {
		t.Errorf("systemd-analyze verify: %s", output)
	}

	h := newHosts(t, "")
	h.addresses["installed"] = address
	started, err := h.group.Start(process.Spec{Name: "installed", Path: "chroot", Args: []string{
		"--userspec=coordd:coordd", root, "/usr/bin/coordd", "serve",
		"--config", "/etc/coordd/coordd.toml", "--bootstrap-expect", "1", "--gossip-addr", "off",
		"--redis-addr", address + ":7379", "--http-addr", address + ":7480",
		"--peer-addr", address + ":7580",
	}})
	if err != nil {
		t.Fatal(err)
	}
	h.running["installed"] = started
	h.ready("installed")
	if got := h.query("installed", "SET job me NX PX 60000"); got != "OK" {
		t.Errorf("SET NX of a free lock returned %q", got)
	}
	started.Stop(20 * time.Second)
}

// checkLeftovers checks that uninstalling kept the data and removed the program.
func checkLeftovers(t *testing.T, root string) {
	t.Helper()
	if _, err := os.Stat(filepath.Join(root, "var/lib/coordd/identity.json")); err != nil {
		t.Errorf("the data was removed with the package: %v", err)
	}
	if _, err := os.Stat(filepath.Join(root, "usr/bin/coordd")); !os.IsNotExist(err) {
		t.Errorf("the program is still there: %v", err)
	}
}
