package rehearsal

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/coordd/coordd/internal/testkit/process"
	"github.com/coordd/coordd/test/jepsen-lite/network"
)

// What the libraries connect to.
const (
	NodeList    = "nodes"       // the nodes of coordd, without a load balancer
	HAProxy     = "haproxy"     // coordd behind the manual's HAProxy
	Passthrough = "passthrough" // coordd behind a load balancer that passes packets through
	Defaults    = "defaults"    // like HAProxy, with the libraries' default settings
	// PassthroughDefaults is like Passthrough, with the libraries' default settings.
	PassthroughDefaults = "passthrough-defaults"
	Sentinel            = "sentinel" // Redis with Sentinel
)

// Systems lists them.
var Systems = []string{NodeList, HAProxy, Passthrough, Defaults, PassthroughDefaults, Sentinel}

// Recommended lists the systems that the manual recommends. Only their findings fail a campaign.
var Recommended = []string{NodeList, HAProxy, Passthrough}

// The scenarios of a job.
const (
	Campaign    = "campaign"
	ShortFreeze = "freeze"
	SetUpChecks = "setups"
	Remedy      = "remedy"
	Benchmark   = "benchmark"
	Throughput  = "throughput"
)

// JobCommand is the argument with which Run starts this program again, for [RunJob].
const JobCommand = "rehearsal-job"

// Job is one scenario on a cluster of its own.
type Job struct {
	Scenario, System string
	Libraries        []string
	// Control omits the setting or call that the scenario tests. The fault must then show.
	Control bool
	// The campaign injects each combination of these once in each round. A round of the benchmark
	// lasts for the first length.
	Faults, Roles []string
	Lengths       []time.Duration
	Rounds        int
	// Callers has the numbers of callers with which the throughput is measured.
	Callers []int
}

func (j Job) String() string {
	name := j.Scenario + "-" + j.System + "-" + strings.Join(j.Libraries, "+")
	if j.Control {
		return name + "-control"
	}
	return name
}

func (j Job) mode() string {
	switch {
	case j.System == Defaults || j.System == PassthroughDefaults:
		return withDefaults
	case j.System == Sentinel:
		return withSentinel
	case j.Control && j.Scenario == Remedy:
		return noRemedy
	case j.Control:
		return noTimeout
	}
	return withSetUp
}

// Result is the outcome of a job that ran to its end.
type Result struct {
	System string
	// Summary states what was measured. Problems is empty if all was as the manual says.
	Summary  string
	Problems []string
	// Missed says that the fault hit no call, so that the job shows nothing.
	Missed bool
	Trials []Trial
}

// order is the input of the process of a job.
type order struct {
	Job             Job
	Programs        Programs
	Dir, ResultFile string
}

// Runner runs jobs, each in a process with a network namespace of its own.
type Runner struct {
	Programs Programs
	// Work gets a folder with the logs of each job, and Results a file with its [Result].
	Work, Results string
	Parallel      int
	Out           io.Writer
}

// errMissed is the one failure after which a job is repeated. An unplanned election, for example,
// can move the connections that a fault was meant to hit.
var errMissed = errors.New("the fault did not show")

// Run builds the programs and runs all jobs. It fails if a job had a problem or could not run, or
// if a control had none.
func (r Runner) Run(ctx context.Context, jobs []Job) error {
	if missing := network.NamespacesMissing(); missing != "" {
		reason, _, _ := strings.Cut(missing, ";") // the rest is about flags of jepsen-lite
		return errors.New(reason)
	}
	if err := errors.Join(os.MkdirAll(r.Results, 0o755), r.Programs.build(ctx, jobs)); err != nil {
		return err
	}
	errs := make([]error, len(jobs))
	slots := make(chan struct{}, r.Parallel)
	var running sync.WaitGroup
	for i, job := range jobs {
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			errs[i] = r.run(ctx, job)
			for again := 0; again < 2 && errors.Is(errs[i], errMissed); again++ {
				fmt.Fprintln(r.Out, "again", job, errs[i])
				errs[i] = r.run(ctx, job)
			}
			if errs[i] != nil {
				errs[i] = fmt.Errorf("%v: %w", job, errs[i])
				fmt.Fprintln(r.Out, "FAIL", errs[i])
			}
		})
	}
	running.Wait()
	return errors.Join(errs...)
}

func (r Runner) run(ctx context.Context, job Job) error {
	dir, err := os.MkdirTemp(r.Work, job.String()+"-")
	if err != nil {
		return err
	}
	resultFile := filepath.Join(r.Results, filepath.Base(dir)+".json")
	input, err := json.Marshal(order{Job: job, Programs: r.Programs, Dir: dir, ResultFile: resultFile})
	if err != nil {
		return err
	}
	log, err := os.Create(filepath.Join(dir, "job.log"))
	if err != nil {
		return err
	}
	defer log.Close()
	if err := runIsolated(ctx, input, log); err != nil {
		return err
	}
	result, err := readResult(resultFile)
	switch {
	case err != nil:
		return err
	case !job.Control && len(result.Problems) > 0:
		return errors.New(strings.Join(result.Problems, "\n\t"))
	case result.Missed || (job.Control && len(result.Problems) == 0):
		return fmt.Errorf("%w: %s", errMissed, result.Summary)
	}
	fmt.Fprintln(r.Out, "ok  ", job, result.Summary)
	return nil
}

// RunJob runs the job that [Runner.Run] has written to input. The process must be alone in a new
// network namespace.
func RunJob(ctx context.Context, input io.Reader) error {
	var o order
	if err := json.NewDecoder(input).Decode(&o); err != nil {
		return fmt.Errorf("read the job: %w", err)
	}
	namespaces, err := network.NewNamespaces(0)
	if err != nil {
		return err
	}
	defer namespaces.Close()
	ctx, abort := context.WithCancelCause(ctx)
	l := &lab{
		programs: o.Programs, dir: o.Dir, group: process.NewGroup(o.Dir), network: namespaces,
		system: o.Job.System, abort: abort,
	}
	defer l.group.Close(0)
	defer abort(nil)
	result, err := l.run(ctx, o.Job)
	if err := errors.Join(context.Cause(ctx), err); err != nil {
		return err
	}
	result.System = o.Job.System
	text, err := json.Marshal(result)
	if err != nil {
		return err
	}
	return writeFile(o.ResultFile, string(text))
}

func (l *lab) run(ctx context.Context, job Job) (Result, error) {
	if err := l.deploy(ctx, job); err != nil {
		return Result{}, err
	}
	switch job.Scenario {
	case Campaign:
		return l.campaign(ctx, job)
	case Benchmark:
		return l.benchmark(ctx, job)
	case Throughput:
		return l.throughput(ctx, job)
	}
	ctx, cancel := context.WithTimeout(ctx, 3*stepTimeout)
	defer cancel()
	scenario := map[string]func(context.Context, Job) (Result, error){
		ShortFreeze: l.shortFreeze, SetUpChecks: l.checkSetUps, Remedy: l.checkRemedy,
	}[job.Scenario]
	result, err := scenario(ctx, job)
	return result, errors.Join(err, ctx.Err())
}

func (l *lab) deploy(ctx context.Context, job Job) error {
	if err := l.connect(ctx); err != nil {
		return err
	}
	if job.System == Sentinel {
		return l.startSentinel(ctx)
	}
	if err := l.startCoordd(ctx); err != nil || job.System == NodeList {
		return err
	}
	if job.System == Passthrough || job.System == PassthroughDefaults {
		return l.startPassthrough(ctx)
	}
	return l.startHAProxy(ctx, job.Control)
}
