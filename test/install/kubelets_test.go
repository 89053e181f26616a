package install

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/internal/testkit/process"
	"github.com/coordd/coordd/internal/testkit/releases"
)

var (
	kubelets = flag.Bool("kubelets", false, "run the chart on real kubelets; needs root")
	previous = flag.String("previous", "", "a static coordd of the last release; default: build it")
)

// enterCluster runs TestKubelets again, inside kubelets/cluster.sh.
func enterCluster(t *testing.T) {
	if !*kubelets {
		t.Skip("SKIPPED, not passed: it needs -kubelets")
	}
	if os.Geteuid() != 0 {
		t.Fatal("-kubelets needs root")
	}
	if _, err := os.Stat("/sys/fs/cgroup/memory"); err != nil {
		t.Fatalf("-kubelets needs cgroup v1: %v", err)
	}
	t.Setenv("CGO_ENABLED", "0")
	here, err := os.Getwd()
	if err == nil && *previous == "" {
		*previous, err = localcluster.BuildCommit(t.Context(), releases.Last().Name, t.TempDir())
	}
	if err != nil {
		t.Fatal(err)
	}
	venv := t.TempDir()
	run(t, exec.Command("python3", "-m", "venv", venv))
	run(t, exec.Command(venv+"/bin/pip", "install", "redis==8.2.1"))
	command := exec.Command("kubelets/cluster.sh", "env", "--chdir", here, os.Args[0], "-test.v",
		"-test.failfast", "-test.run=^TestKubelets$",
		"-test.skip="+flag.Lookup("test.skip").Value.String())
	command.Env = append(os.Environ(), "NODES=5", "LIMIT=3600", "COORDD="+build(t),
		"COORDD_OLD="+*previous, "OLD_CHART="+releasedChart(t, releases.Last().Name),
		"KUBELETS_HOLDER="+here+"/kubelets/holder.py", "PYTHON="+venv+"/bin/python")
	command.Stdout, command.Stderr = t.Output(), t.Output()
	if err := command.Run(); err != nil {
		t.Fatal(err)
	}
}

// operatorShell precedes every script of the operator.
const operatorShell = `cd "$K/work"
[ ! -e cluster/operator.env ] || . cluster/operator.env
retry() { for _ in {1..180}; do "$@" &>retry.log && return; sleep 1; done; "$@"; }
upgrade() { helm upgrade coordd deploy/helm/coordd --reuse-values "$@"; }
settle() { kubectl rollout status statefulset/coordd --timeout 8m; retry coordd status --check; }
has_voters() { [ "$(coordd members | grep -c ' yes ')" = "$1" ]; }
add_members() { coordd members 2>&1 | grep -o 'coordd members add .*' | sh; has_voters "$1"; }
trap 'echo "failed: $BASH_COMMAND"; kubectl get pods; kubectl logs -l app=coordd --prefix' ERR
`

// operate runs a script in the operator's directory, and returns its output.
func operate(t *testing.T, script string) string {
	t.Helper()
	return run(t, exec.Command("bash", "-Eec", operatorShell+script))
}

// holdersPerClient is how many locks "coordd lock" and redis-py each hold.
const holdersPerClient = 12

// whileHolding fails if a lock is lost during a change. The holders keep the settings that app.env
// and ca.pem had before it, as a running application does.
func whileHolding(t *testing.T, change func()) {
	t.Helper()
	group, prefix := process.NewGroup(t.TempDir()), time.Now().Format("150405-")
	defer group.Close(10 * time.Second)
	var holders []*process.Process
	start := func(script string) {
		holder, err := group.Start(process.Spec{
			Name: fmt.Sprint(len(holders)), Path: "bash", Dir: filepath.Join(os.Getenv("K"), "work"),
			Args: []string{"-ec", ". cluster/app.env; exec " + script},
		})
		if err != nil {
			t.Fatal(err)
		}
		holders = append(holders, holder)
	}
	for i := range holdersPerClient {
		start(fmt.Sprint("coordd lock ", prefix, i, " -- sleep 1d"))
	}
	start(fmt.Sprintf(`"$PYTHON" "$KUBELETS_HOLDER" coordd.locks.svc %sredis{1..%d}`,
		prefix, holdersPerClient))
	defer func() {
		for _, holder := range holders {
			if !holder.Running() {
				t.Errorf("a holder has exited:\n%s", holder.LogTail(20))
			}
		}
		if t.Failed() {
			t.Log(operate(t, "kubectl get pods; kubectl logs -l app=coordd --prefix --tail 40"))
		}
	}()
	tokens := fmt.Sprintf(`all() { coordd locks '%s*' --all --json | grep '"token"' | sort >tokens
			[ "$(wc -l <tokens)" = %d ]; }
		`, prefix, 2*holdersPerClient)
	before := operate(t, tokens+"retry all; cat tokens")
	change()
	// A holder that can no longer renew loses its lock only after the TTL.
	if after := operate(t, tokens+"sleep 16; all || true; cat tokens"); after != before {
		t.Errorf("the tokens were\n%sand are\n%s", before, after)
	}
}

var printedCommand = regexp.MustCompile(`(?m)^ {2,}(kubectl|helm|coordd status|\.) .*$`)

// Holders keep their locks through every procedure. Each subtest continues with the cluster of the
// previous one; -skip can leave out those after "init".
func TestKubelets(t *testing.T) {
	if os.Getenv("KUBELETS_HOLDER") == "" {
		enterCluster(t)
		return
	}
	step := func(name, script string) {
		t.Run(name, func(t *testing.T) { operate(t, script) })
	}
	holding := func(name, script string) {
		t.Run(name, func(t *testing.T) { whileHolding(t, func() { operate(t, script) }) })
	}
	// followInit runs the commands that a call of coordd init prints.
	followInit := func(name, script string) {
		t.Run(name, func(t *testing.T) {
			whileHolding(t, func() {
				output := strings.ReplaceAll(operate(t, script), "&&\n", "&&")
				for _, command := range printedCommand.FindAllString(output, -1) {
					if !strings.Contains(command, "coordd init") { // the next step of a rotation
						operate(t, command)
					}
				}
				operate(t, "coordd status --dir cluster")
			})
		})
	}
	step("install-previous", `kubectl create namespace locks
		kubectl label namespace locks pod-security.kubernetes.io/enforce=restricted
		kubectl config set-context --current --namespace locks
		kubectl create quota all --hard requests.cpu=9,requests.memory=20Gi,limits.memory=20Gi
		"$COORDD_OLD" init --kubernetes coordd --namespace locks
		kubectl create secret generic coordd --from-file cluster/coordd
		helm install coordd "$OLD_CHART" --values cluster/values.yaml --set image=localhost/coordd:old
		. cluster/operator.env; settle`)
	holding("upgrade", "upgrade --set image=localhost/coordd:new; settle")
	holding("rollback", "helm rollback coordd; settle")
	holding("finalize", "upgrade --set image=localhost/coordd:new; settle; coordd upgrade finalize")
	followInit("init", "rm cluster/app.env; coordd init --renew")
	step("connect", "exec 3>&1 &>forward.log\n"+pageScript(t, "port-forward")+`exec >&3 2>&3
		trap "kill $!" EXIT
		retry curl --fail --cacert cluster/ca.pem https://localhost:7480/readyz
		coordd cli --endpoints coordd.locks.svc.cluster.local:7379 PING
		`+pageScript(t, "status --dir"))
	holding("silent-machine", `pod=$(coordd members | awk '/leader/ {print $(NF-1)}')
		kubelet=$(cat "$K/$(kubectl get pod $pod -o jsonpath={.spec.nodeName})/kubelet.pid")
		node=$(pgrep -f "^/coordd.*--advertise-redis-addr=$pod")
		kill -STOP $kubelet
		for chain in INPUT OUTPUT; do nsenter -t $node -n iptables -I $chain -j DROP; done
		kubectl wait --for condition=Ready=false pod/$pod --timeout 3m
		nsenter -t $node -n iptables -F; kill -CONT $kubelet; settle`)
	holding("grow", "upgrade --set replicas=5; retry add_members 5; settle")
	holding("shrink", `upgrade --set replicas=3 2>&1 | grep 'would drop members'
		for id in $(coordd members | awk '/coordd-[34]/ {print $1}'); do coordd members remove $id; done
		kubectl wait --for condition=Ready=false pod/coordd-{3,4}
		upgrade --set replicas=3; kubectl delete pvc data-coordd-{3,4}; settle; has_voters 3`)
	holding("lost-volume", "kubectl delete pvc/data-coordd-1 pod/coordd-1; settle; retry has_voters 3")

	operate(t, `echo 1 >"$K/dns-ttl"`) // shortens the remaining restarts
	for _, secret := range []string{"nodes-ca", "ca", "gossip-key"} {
		for i := 1; i <= 3; i++ {
			followInit(fmt.Sprintf("rotate-%s-%d", secret, i),
				fmt.Sprintf("coordd init --rotate %s --step %d", secret, i))
		}
	}
	followInit("rotate-password-1", "echo user app:the-second-password >>cluster/users; coordd init")
	followInit("rotate-password-2", "sed -i '/^user app:/{/second/!d}' cluster/users; coordd init")

	step("backup-job", `coordd cli SET saved backup
		kubectl create secret generic coordd-backup --from-literal username=ops \
			--from-literal "password=$COORDD_PASSWORD"
		upgrade --set backup.enabled=true,backup.upload.image=localhost/busybox:1 \
			--set 'backup.upload.command={/bin/busybox,sh,-c,/bin/busybox base64 /backup/*}'
		kubectl create job now --from cronjob/coordd-backup
		kubectl wait --for condition=Complete job/now --timeout 3m
		kubectl logs job/now --container upload | base64 -d >all.backup`)
	// rebuild checks that a procedure of the page leaves a value, and that tokens keep rising.
	rebuild := func(name, damage, want string) {
		procedure := strings.Replace(pageScript(t, "coordd-0 "+name), " TTL", " 1m", 1)
		step(name, `token() { coordd lock probe -- printenv COORDD_FENCING_TOKEN; }
			coordd cli SET saved later; before=$(token)
			`+damage+"\n"+procedure+pageScript(t, "delete pvc")+`
			retry add_members 3; settle
			coordd cli GET saved | grep `+want+`; [ "$(token)" -gt "$before" ]`)
	}
	rebuild("recover", pageScript(t, "--dry-run"), "later")
	rebuild("restore", "kubectl scale statefulset/coordd --replicas 0; kubectl delete pvc --all",
		"backup")
	step("upgrade-after-restore", "upgrade --set replicas=5; retry add_members 5")
}
