//go:build integration && linux

package platform

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/coordd/coordd/internal/testkit/checkout"
	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/internal/testkit/netns"
	"github.com/coordd/coordd/test/jepsen-lite/network"
)

var (
	caseNames = flag.String("cases", "", "the cases or sets of cases to run, separated by commas")
	namings   = flag.String("naming", records+","+balanced, "what the cluster's name stands for")
	syncDelay = flag.Duration("sync-delay", 0, "time that is added to each sync of a node")
	count     = flag.Int("replacements", 100, "number of replacements in the set endurance")
	program   = flag.String("coordd", "", "static program to test; the default builds this checkout")
	older     = flag.String("older", "", "static program of release "+olderRelease+", if it is built")
	logsDir   = flag.String("logs", "", "folder that keeps the logs of all cases")
)

// The values of -naming.
const (
	records  = "records"
	balanced = "balancer"
)

// scenario is one case. It begins with three ready instances and a running application.
type scenario struct {
	set, name string
	run       func(*service)

	recordsOnly bool
	// short makes a case fit for every change on any machine. All its locks have the TTL that the
	// manual advises behind a load balancer, no session ends early, and no leader is killed.
	short bool
	// endsBroken skips the final checks, because the case leaves no cluster that could pass them.
	endsBroken bool
	// beginsEmpty leaves the first start to the case.
	beginsEmpty bool
	needsOlder  bool
}

// The events and the guards run before "coordd init --formed", where more can go wrong.
var scenarios = []scenario{
	{set: "events", name: "death", run: (*service).death},
	{set: "events", name: "terminate-first", run: (*service).terminateFirst},
	{set: "events", name: "launch-first", run: (*service).launchFirst},
	{set: "events", name: "ecs-deploy", run: (*service).ecsDeploy},
	{set: "events", name: "scale", run: (*service).scale},
	{set: "events", name: "reboot", run: (*service).reboot},
	{set: "events", name: "partition", run: (*service).partition},
	{set: "events", name: "crash-loop", run: (*service).crashLoop},
	{set: "events", name: "reused-address", run: (*service).reusedAddress},
	{set: "events", name: "stop-before-spares", run: (*service).stopBeforeSpares},
	{set: "events", name: "stale-records", run: (*service).staleRecords, recordsOnly: true},
	{set: "events", name: "frozen", run: (*service).frozen},
	{set: "events", name: "without-voters", run: (*service).withoutVoters, beginsEmpty: true},

	{set: "guards", name: "unreachable", run: (*service).unreachable},
	{set: "guards", name: "all-die", run: (*service).allDie},
	{set: "guards", name: "two-die", run: (*service).twoDie, endsBroken: true},
	{
		set: "guards", name: "split-start", run: (*service).splitStart,
		recordsOnly: true, beginsEmpty: true, endsBroken: true,
	},

	{set: "procedures", name: "first-deploy", run: (*service).forbidFounding, short: true},
	{
		set: "procedures", name: "machine-version", run: (*service).machineVersion,
		beginsEmpty: true, needsOlder: true,
	},
	{set: "procedures", name: "authorities", run: (*service).replaceAuthorities},
	{set: "procedures", name: "gossip-key", run: (*service).replaceGossipKey},
	{set: "procedures", name: "lost-majority", run: (*service).lostMajority},
	{set: "procedures", name: "rollback", run: (*service).rollback},
	{
		set: "procedures", name: "failed-deploy", run: (*service).failedDeploy,
		recordsOnly: true, endsBroken: true, short: true,
	},
	{set: "procedures", name: "five-voters", run: (*service).fiveVoters},

	{set: "endurance", name: "replace-all", run: (*service).replaceAll},
	{set: "endurance", name: "replace-others", run: (*service).replaceOthers},
}

// dirVariable gives the working directory to the process that runs in the namespaces.
const dirVariable = "PLATFORM_TEST_DIR"

func TestPlatform(t *testing.T) {
	if *caseNames == "" {
		t.Skip("SKIPPED, not passed: it needs -cases, as in the step platform")
	}
	chosen := chooseScenarios(t, *caseNames)
	if dir := os.Getenv(dirVariable); dir != "" {
		runScenario(t, chosen[0], dir)
		return
	}
	if missing := network.NamespacesMissing(); missing != "" {
		t.Skip("SKIPPED, not passed: ", missing)
	}
	buildPrograms(t, chosen)
	for _, one := range chosen {
		for naming := range strings.SplitSeq(*namings, ",") {
			if naming != records && naming != balanced {
				t.Fatalf("-naming: %q is neither %s nor %s", naming, records, balanced)
			}
			if one.recordsOnly && naming != records {
				continue
			}
			t.Run(one.name+"/"+naming, func(t *testing.T) {
				t.Parallel()
				runInNamespaces(t, one.name, naming)
			})
		}
	}
}

func buildPrograms(t *testing.T, chosen []scenario) {
	t.Setenv("CGO_ENABLED", "0") // the image has no C library
	var err error
	if *program == "" {
		*program, err = localcluster.Build(t.Context(), t.TempDir())
		must(t, err)
	}
	if *older == "" && slices.ContainsFunc(chosen, func(s scenario) bool { return s.needsOlder }) {
		*older, err = localcluster.BuildCommit(t.Context(), olderRelease, t.TempDir())
		must(t, err)
	}
}

func chooseScenarios(t *testing.T, names string) (chosen []scenario) {
	for name := range strings.SplitSeq(names, ",") {
		if strings.Contains(name, "+") {
			chosen = append(chosen, sequence(t, name))
			continue
		}
		matching := slices.DeleteFunc(slices.Clone(scenarios), func(s scenario) bool {
			return s.name != name && s.set != name
		})
		if len(matching) == 0 {
			t.Fatalf("-cases: there is no case or set %q", name)
		}
		chosen = append(chosen, matching...)
	}
	return chosen
}

// sequence runs cases one after another on the same cluster, which saves the minute for which each
// new cluster grants nothing.
func sequence(t *testing.T, names string) scenario {
	parts := chooseScenarios(t, strings.ReplaceAll(names, "+", ","))
	whole := scenario{name: names, endsBroken: parts[len(parts)-1].endsBroken}
	for i, part := range parts {
		if part.beginsEmpty || (part.endsBroken && i < len(parts)-1) {
			t.Fatalf("-cases: %s cannot be at this place of a sequence", part.name)
		}
		whole.recordsOnly = whole.recordsOnly || part.recordsOnly
	}
	whole.run = func(s *service) {
		for i, part := range parts {
			if i > 0 {
				s.requireHealthyCluster()
				s.surviveLeaderDeath()
				s.launchReady(1)
				s.awaitTargets(len(s.running), s.running)
			}
			s.logf("the case %s begins", part.name)
			part.run(s)
		}
	}
	return whole
}

func runScenario(t *testing.T, one scenario, dir string) {
	s := newService(t, dir, one.short)
	defer s.close()
	if !one.beginsEmpty {
		s.found()
	}
	one.run(s)
	if one.endsBroken {
		return
	}
	s.requireHealthyCluster()
	if !one.short {
		s.surviveLeaderDeath()
	}
}

// runInNamespaces runs one case with its own network, mounts and processes. The kernel removes all
// of them when that process ends.
func runInNamespaces(t *testing.T, name, naming string) {
	dir, err := os.MkdirTemp(diskDir(t), "coordd-platform-")
	must(t, err)
	defer os.RemoveAll(dir)
	inner, err := netns.Command(t.Context(), []string{
		"-test.v", "-test.run=^TestPlatform$", "-cases=" + name, "-naming=" + naming,
		"-coordd=" + *program, "-older=" + *older,
		fmt.Sprint("-sync-delay=", *syncDelay), fmt.Sprint("-replacements=", *count),
	}, netns.Mounts, netns.Processes)
	must(t, err)
	inner.Env = append(os.Environ(), dirVariable+"="+dir, rootVariable+"="+checkout.Root(t.Context()))
	// The output of the inner test is indented, so that go test does not take it for its own.
	inner.Stdout = t.Output()
	inner.Stderr = inner.Stdout
	if err := inner.Run(); err != nil {
		t.Error(err)
	}
	if t.Failed() || *logsDir != "" {
		if *logsDir != "" {
			must(t, os.MkdirAll(*logsDir, 0o755))
		}
		kept, err := os.MkdirTemp(*logsDir, "platform-"+name+"-"+naming+"-")
		must(t, err)
		must(t, os.CopyFS(kept, os.DirFS(filepath.Join(dir, "logs"))))
		t.Logf("the logs are in %s", kept)
	}
}

// diskDir returns a folder for temporary files that is not in memory, where syncs cost nothing.
func diskDir(t *testing.T) string {
	for _, dir := range []string{os.TempDir(), "/var/tmp"} {
		var system unix.Statfs_t
		if unix.Statfs(dir, &system) == nil && system.Type != unix.TMPFS_MAGIC {
			return dir
		}
	}
	t.Fatal("set TMPDIR to a folder on a disk")
	return ""
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// run runs a tool that must succeed.
func run(tool string, arguments ...string) error {
	if output, err := exec.Command(tool, arguments...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s %s: %w\n%s", tool, strings.Join(arguments, " "), err, output)
	}
	return nil
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	must(t, err)
	return string(content)
}

func seconds(n int) time.Duration { return time.Duration(n) * time.Second }
