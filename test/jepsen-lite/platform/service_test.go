//go:build integration && linux

package platform

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/testkit"
	"github.com/coordd/coordd/internal/testkit/process"
	"github.com/coordd/coordd/test/jepsen-lite/check"
	"github.com/coordd/coordd/test/jepsen-lite/network"
)

const (
	clusterName = "prod"
	voters      = 3 // of a new cluster

	// timeout only ends a wait that will not succeed.
	timeout = 150 * time.Second
	// absence is well above the time after which the leader takes a member for dead.
	absence = 15 * time.Second

	// The manual advises longTTL behind a load balancer. shortTTL is the default of coordd lock.
	shortTTL, longTTL = 10 * time.Second, 30 * time.Second
)

// service is the platform, its instances and their clients. Only the test's goroutine changes it,
// except for the fields below mu.
type service struct {
	t          *testing.T
	dir        string
	template   template
	balanced   bool
	ttl        time.Duration // of all locks but the Redis lock, which has longTTL
	earlyEnd   time.Duration // of the workers' sessions
	network    network.Network
	zone       zone
	processes  *process.Group
	ctx        context.Context
	cancel     context.CancelFunc
	background sync.WaitGroup

	stack     stack
	voters    int // the number that the cluster must have
	created   int
	running   []*instance // the oldest first
	clusterID string
	app       *application // nil while it does not run
	mayExit   atomic.Bool  // nodes may refuse to run

	mu           sync.Mutex
	faults       map[string]bool
	longestStop  time.Duration
	longestPause time.Duration // between two rounds of the Redis client
	reconnects   int
	token        int64 // the highest that the Redis client has got
}

// newService prepares the platform and runs coordd init, but starts no instance.
func newService(t *testing.T, dir string, short bool) *service {
	s := &service{
		t: t, dir: dir, template: readTemplate(t), balanced: *namings == balanced, ttl: shortTTL,
		voters: voters, faults: map[string]bool{},
	}
	s.createStack()
	if s.balanced || short {
		s.ttl = longTTL
	}
	if s.ttl == shortTTL { // behind a load balancer, the manual advises against an early end
		s.earlyEnd = 3 * time.Second
	}
	syscall.Umask(0o022) // the image's user must be able to read the image
	must(t, os.Mkdir(s.path("logs"), 0o755))
	s.processes = process.NewGroup(s.path("logs"))
	s.ctx, s.cancel = context.WithCancel(t.Context())
	s.mount("proc", "/proc", "proc", 0) // for this PID namespace
	s.createNetwork()
	s.createImage()
	s.startBalancer()
	s.init("--voters", fmt.Sprint(voters), "--cluster-name", clusterName, "--also", balancerHost,
		clusterHost)
	s.allowFounding()
	return s
}

// close ends all processes, judges the nodes' logs, and prints the figures of the case.
func (s *service) close() {
	if s.t.Failed() {
		for _, i := range s.running {
			s.logf("%s at %s: /readyz: %v", i, i.address, s.readyz(i))
		}
	}
	s.stopApplication()
	s.cancel()
	s.background.Wait()
	s.processes.Close(0)
	logs, _ := filepath.Glob(s.path("logs", "i*.log")) // the pattern is valid
	if result := check.NodeLogs(&check.Run{NodeLogs: logs}); result.Verdict != check.Valid {
		s.t.Errorf("the nodes' logs: %s\n%s", result.Says, strings.Join(result.Violations, "\n"))
	}
	delayed := s.delayedSyncs()
	if *syncDelay > 0 && delayed == 0 {
		s.t.Error("no sync was delayed")
	}
	s.logf("result: %d instances, longest stop %.1f s, Redis client: %d reconnects, longest pause "+
		"%.1f s; %d delayed syncs; load average %s", s.created, s.longestStop.Seconds(), s.reconnects,
		s.longestPause.Seconds(), delayed, strings.Fields(readFile(s.t, "/proc/loadavg"))[1])
}

func (s *service) path(names ...string) string {
	return filepath.Join(s.dir, filepath.Join(names...))
}

// logf prints a line with the time, for comparison with the nodes' logs.
func (s *service) logf(format string, arguments ...any) {
	fmt.Fprintln(s.t.Output(), time.Now().Format("15:04:05.000"), fmt.Sprintf(format, arguments...))
}

// faultf fails the case but lets it continue. Any goroutine may call it.
func (s *service) faultf(format string, arguments ...any) {
	text := fmt.Sprintf(format, arguments...)
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.faults[text] {
		s.faults[text] = true
		s.logf("FAULT: %s", text)
		s.t.Fail()
	}
}

// eventually repeats an attempt until it succeeds.
func (s *service) eventually(what string, attempt func() error) {
	s.t.Helper()
	begun := time.Now()
	if err := testkit.Await(s.ctx, timeout, attempt); err != nil {
		s.faultf("timed out waiting until %s: %v", what, err)
		s.t.FailNow()
	}
	if waited := time.Since(begun); waited > 3*time.Second {
		s.logf("waited %.0f s until %s", waited.Seconds(), what)
	}
}

// throughout requires that a condition holds for a time.
func (s *service) throughout(duration time.Duration, condition func() error) {
	for end := time.Now().Add(duration); time.Now().Before(end); time.Sleep(time.Second) {
		if err := condition(); err != nil {
			s.faultf("%v", err)
			s.t.FailNow()
		}
	}
}

// create adds instances to the name and to the balancer, but does not start their nodes.
func (s *service) create(n int) (created []*instance) {
	for range n {
		i := s.newInstance()
		s.publish(i)
		created = append(created, i)
	}
	return created
}

func (s *service) publish(i *instance) {
	s.zone.add(targetsHost, i.address)
	if !s.balanced {
		s.zone.add(clusterHost, i.address)
	}
}

func (s *service) start(instances ...*instance) []*instance {
	for _, i := range instances {
		s.serve(i)
		s.running = append(s.running, i)
		s.logf("%s starts at %s", i, i.address)
	}
	return instances
}

// launch starts new instances without waiting for them.
func (s *service) launch(n int) []*instance { return s.start(s.create(n)...) }

func (s *service) awaitReady(instances ...*instance) []*instance {
	s.t.Helper()
	for _, i := range instances {
		s.eventually(i.name+" is ready", func() error {
			if !i.node.Running() {
				s.t.Fatalf("%s has exited:\n%s", i, i.node.LogTail(10))
			}
			return s.readyz(i)
		})
	}
	return instances
}

func (s *service) launchReady(n int) []*instance {
	s.t.Helper()
	return s.awaitReady(s.launch(n)...)
}

// kill ends instances without a warning.
func (s *service) kill(instances ...*instance) {
	for _, i := range instances {
		s.logf("%s dies", i)
		s.destroy(i)
	}
	s.running = without(s.running, instances...)
}

// beginStop sends SIGTERM to all the instances at once. Each is destroyed when its node has exited.
func (s *service) beginStop(instances ...*instance) (wait func()) {
	s.logf("%v get SIGTERM", instances)
	var stops sync.WaitGroup
	for _, i := range instances {
		stops.Go(func() {
			s.signalAndWait(i)
			s.destroy(i)
		})
	}
	s.background.Go(stops.Wait)
	s.running = without(s.running, instances...)
	return stops.Wait
}

func (s *service) stop(instances ...*instance) { s.beginStop(instances...)() }

// stopWithSpares stops instances whose votes ready spares can take, so they have no reason to wait
// for their limit.
func (s *service) stopWithSpares(instances ...*instance) {
	begun := time.Now()
	s.stop(instances...)
	if took := time.Since(begun); took > seconds(s.template.container.StopTimeout)/2 {
		s.faultf("%v needed %.0f s to stop, although spares were ready", instances, took.Seconds())
	}
}

// deploy replaces all instances as ECS does with the template's percentages. It starts as many as
// it may, and then stops as many at once as it may.
func (s *service) deploy() {
	s.t.Helper()
	tasks, percent := s.tasks(), s.template.deployment
	most, least := tasks*percent.MaximumPercent/100, (tasks*percent.MinimumPercent+99)/100
	for old := slices.Clone(s.running); len(old) > 0; {
		missing := tasks - (len(s.running) - len(old))
		wanted := min(missing, most-len(s.running))
		started := s.awaitReady(s.launchTasks(wanted)...)
		if len(started) < wanted {
			s.t.Fatalf("only %v of %d new tasks run", started, wanted)
		}
		s.awaitTargets(len(started), started)
		surplus := min(len(old), len(s.running)-least)
		if surplus <= 0 {
			s.t.Fatalf("a deploy cannot proceed with %+v", percent)
		}
		s.stopWithSpares(old[:surplus]...)
		old = old[surplus:]
	}
	s.app.awaitService()
}

// found starts the first instances and the application.
func (s *service) found() {
	s.t.Helper()
	if len(s.launchTasks(s.tasks())) < s.tasks() {
		s.t.Fatal("the tasks of the first deploy do not run")
	}
	s.awaitFounding()
}

func (s *service) awaitFounding() {
	s.t.Helper()
	s.awaitReady(s.running...)
	s.clusterID = s.mustStatus(s.running[0]).ClusterID
	s.startApplication()
	s.awaitTargets(len(s.running), s.running)
}

func without(instances []*instance, unwanted ...*instance) []*instance {
	return slices.DeleteFunc(slices.Clone(instances), func(i *instance) bool {
		return slices.Contains(unwanted, i)
	})
}
