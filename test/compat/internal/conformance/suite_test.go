//go:build integration && linux

package conformance

import (
	"context"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/testkit"
	"github.com/coordd/coordd/internal/testkit/checkout"
	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/internal/testkit/process"
	"github.com/coordd/coordd/internal/testkit/releases"
	"github.com/coordd/coordd/internal/testkit/respclient"
	"github.com/coordd/coordd/internal/testkit/testsize"
)

var (
	interfacesFlag = flag.String("interfaces", allInterfaces, "the interfaces to test")
	releaseFlag    = flag.String("release", "",
		`run the nodes of this release, such as 0.15 or "last", instead of the checkout's`)
	binaryFlag = flag.String("binary", "", "run this coordd instead of building one")
	sdkFlag    = flag.String("sdk", "", "test the packages in this folder instead of those in sdk")
)

const (
	allInterfaces = "python,asyncio,node,java"
	// timeout ends a wait for something that must happen, but whose time is not promised.
	timeout = 40 * time.Second
	// shortTTL suits a hold that the case makes lose its lock, and safeTTL one that must be renewed.
	shortTTL = 4 * time.Second
	safeTTL  = 6 * time.Second
	// defaultParallel is far above the number of cores, because most cases wait.
	defaultParallel = "24"
)

// slack is added to each promised time, for a busy machine.
var slack time.Duration

// suite has what all cases share. It does not change after setUp.
var suite struct {
	root, dir, binary string
	group             *process.Group
	cluster           *cluster
	programs          []*program
}

func TestMain(m *testing.M) {
	if err := flag.Set("test.parallel", defaultParallel); err != nil {
		panic(err)
	}
	flag.DurationVar(&slack, "slack", 2*time.Second, "how much later a promised time may be")
	flag.Parse()
	status := 1
	if err := setUp(context.Background()); err != nil {
		fmt.Println(err)
	} else {
		status = m.Run()
	}
	if suite.group != nil {
		suite.group.Close(0)
	}
	if status == 0 {
		os.RemoveAll(suite.dir)
	} else {
		fmt.Println("the logs are in", suite.dir)
	}
	os.Exit(status)
}

func setUp(ctx context.Context) (err error) {
	suite.root = checkout.Root(ctx)
	if suite.dir, err = os.MkdirTemp("", "coordd-conformance-"); err != nil {
		return err
	}
	suite.group = process.NewGroup(suite.dir)
	switch {
	case *binaryFlag != "":
		suite.binary = *binaryFlag
	case *releaseFlag == "last":
		suite.binary, err = localcluster.BuildCommit(ctx, releases.Last().Name, suite.dir)
	case *releaseFlag != "":
		suite.binary, err = localcluster.BuildCommit(ctx, *releaseFlag, suite.dir)
	default:
		suite.binary, err = localcluster.Build(ctx, suite.dir)
	}
	if err != nil {
		return err
	}
	if suite.programs, err = buildPrograms(ctx, strings.Split(*interfacesFlag, ",")); err != nil {
		return err
	}
	if suite.cluster, err = prepareCluster(ctx, suite.group, suite.dir, 3, nil); err != nil {
		return err
	}
	for _, n := range suite.cluster.Nodes {
		// A busy machine must not cause elections in the cases that have no fault.
		n.Further = []string{"--election-timeout", "2s"}
	}
	if err := suite.cluster.Start(ctx); err != nil {
		return err
	}
	for _, p := range suite.programs {
		// A Locker with endpoints must ignore these variables.
		p.shared, err = startWorker(suite.group, p.spec(
			"COORDD_PASSWORD=wrong", "COORDD_CLIENT_CERT=/missing", "COORDD_TLS=invalid"))
		if err != nil {
			return err
		}
	}
	return nil
}

// run is one case for one interface.
type run struct {
	*testing.T
	program *program
	// worker and cluster are shared with other cases, unless the case has started its own.
	worker  *worker
	cluster *cluster
	// name is a lock name that no other run uses.
	name string
	// user is that of the run's Lockers.
	user  string
	admin *respclient.Conn
}

// counter provides unique numbers.
var counter atomic.Int64

// each runs a case for each interface, or only for the given ones, in parallel with other cases.
func each(t *testing.T, body func(*run), only ...string) {
	t.Parallel()
	allInterfacesAtOnce(t, body, only...)
}

// allInterfacesAtOnce runs a case for the interfaces in parallel. Unless the test is parallel, no
// other case runs meanwhile. Cases that time an exit or a failover need that, because either
// can take seconds on saturated processors.
func allInterfacesAtOnce(t *testing.T, body func(*run), only ...string) {
	alone(t, func(r *run) {
		r.Parallel()
		body(r)
	}, only...)
}

// alone is like each for a case that needs the processors.
func alone(t *testing.T, body func(*run), only ...string) {
	for _, p := range suite.programs {
		if len(only) > 0 && !slices.Contains(only, p.name) {
			continue
		}
		t.Run(p.name, func(t *testing.T) {
			body(newRun(t, p))
		})
	}
}

func newRun(t *testing.T, p *program) *run {
	name := fmt.Sprintf("%s%d", prefix, counter.Add(1))
	return &run{T: t, program: p, worker: p.shared, cluster: suite.cluster, name: name, user: user}
}

// eachAsFullUser is like each for a case that needs more than the least permissions.
func eachAsFullUser(t *testing.T, body func(*run), only ...string) {
	each(t, func(r *run) {
		r.user = fullUser
		body(r)
	}, only...)
}

// onlyInFull leaves a case out of the short form.
func onlyInFull(t *testing.T) {
	if !testsize.Full() {
		t.Skip("runs with COORDD_TEST_FULL=1")
	}
}

// onlyOnNewNodes leaves out a case that needs something which the last release lacks.
func onlyOnNewNodes(t *testing.T) {
	if *releaseFlag != "" {
		t.Skip("needs machine version 17")
	}
}

func (r *run) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

// eventually waits for a condition that the package must bring about promptly. Its limit is below
// the default TTL, so that an expiry does not pass for a release.
func (r *run) eventually(what string, condition func() bool) {
	r.Helper()
	testkit.Eventually(r, 15*time.Second, what, condition)
}

// took fails the case unless the time since start lies between least and most, with slack.
func (r *run) took(what string, start time.Time, least, most time.Duration) {
	r.Helper()
	if d := time.Since(start); d < least || d > most+slack {
		r.Errorf("%s took %v, want %v to %v", what, d, least, most)
	}
}

// numbered returns further lock names of the run.
func (r *run) numbered(i int) string { return fmt.Sprintf("%s:%d", r.name, i) }

// group returns a group whose processes end with the run, and the folder of their logs.
func (r *run) group() (*process.Group, string) {
	dir, err := os.MkdirTemp(suite.dir, strings.ReplaceAll(r.Name(), "/", "-")+"-")
	r.must(err)
	group := process.NewGroup(dir)
	r.Cleanup(func() {
		group.Close(0)
		if !r.Failed() {
			os.RemoveAll(dir)
		}
	})
	return group, dir
}
