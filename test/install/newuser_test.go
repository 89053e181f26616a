package install

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// firstLock runs in its own network namespace, where the default ports are free. $0 is the root of
// the chroot. It prints the console page while a Python program holds a lock.
const firstLock = `
set -eu
ip link set lo up
echo 127.0.0.1 localhost > "$0/etc/hosts"
chroot "$0" coordd dev & cluster=$!
trap 'kill $cluster; wait' EXIT
until chroot "$0" coordd cli SET ready yes 2>/dev/null >&2; do sleep 0.1; done
chroot "$0" python3 -c '
import redis, time
with redis.Redis(port=7379).lock("nightly-report", timeout=30):
    time.sleep(15)
' & worker=$!
until chroot "$0" coordd cli EXISTS nightly-report | grep -q 1; do
	kill -0 $worker
	sleep 0.1
done
chromium --headless --no-sandbox --disable-gpu --user-data-dir="$1" --virtual-time-budget=5000 \
	--dump-dom http://127.0.0.1:7480/#/locks 2>/dev/null
wait $worker
`

// On an empty machine, a new user installs the package, holds a lock from Python and sees it in the
// console, all within ten minutes. With -v the test logs the duration of each step.
func TestNewUserInstall(t *testing.T) {
	requireTools(t, "debootstrap", "unshare", "ip", "chromium")
	root, deb := debian(t), globOne(t, filepath.Join(sharedRelease(t), "*.deb"))
	run(t, exec.Command("cp", deb, filepath.Join(root, "coordd.deb")))
	begun := time.Now()
	step := func(what, program string, arguments ...string) string {
		t.Helper()
		from := time.Now()
		output := run(t, exec.Command(program, arguments...))
		t.Logf("%s: %v", what, time.Since(from).Round(100*time.Millisecond))
		return output
	}
	step("install coordd", "chroot", root, "dpkg", "--install", "/coordd.deb")
	step("install redis-py", "chroot", root, "apt-get", "install", "--yes", "--quiet",
		"--no-install-recommends", "python3-redis")
	page := step("start three nodes, take a lock and open the console",
		"timeout", "60", "unshare", "--net", "sh", "-c", firstLock, root, t.TempDir())
	if !strings.Contains(page, "nightly-report") {
		t.Errorf("the console does not show the lock:\n%s", page)
	}
	if took := time.Since(begun); took > 10*time.Minute {
		t.Errorf("it took %v", took)
	}
}
