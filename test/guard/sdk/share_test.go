package sdk

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/testkit"
	"github.com/coordd/coordd/internal/testkit/process"
)

const sharedPartitions = 16

// sharedPool is a pool whose workers are the programs in testdata/share.
//
// Each program first calls the jobs POOL:tick and POOL:period, which write step 1 of their names.
// For each partition, it then reads the last step once, and keeps adding the next one from memory.
// It sleeps between its check and its write, so that a pause usually makes a write stale. It prints
// "started" and "stopped" with the Unix time in milliseconds, and "wrote" with each step.
type sharedPool struct {
	*deployment
	name    string
	workers []*sharer
}

// sharer is one process of a sharedPool.
type sharer struct {
	*instance
	pauses   []time.Time
	killedAt time.Time
}

// functionCall is one call of a worker's function. It has no end while it is running.
type functionCall struct {
	worker     *sharer
	token      int64
	start, end time.Time
}

var shareEvent = regexp.MustCompile(`(?m)^(started|stopped|wrote) (\S+) (\d+) (\d+)\n`)

// installShare adds the programs to the directory of an installed package.
func installShare(t *testing.T, dir string) {
	check(t, os.CopyFS(dir, os.DirFS("testdata/share")))
}

func (d *deployment) pythonSharer(t *testing.T, dir string) sample {
	installShare(t, dir)
	return sample{d, dir, []string{python(dir), "share.py"}}
}

func (d *deployment) nodeSharer(t *testing.T, dir string) sample {
	installShare(t, dir)
	return sample{d, dir, []string{"node", "share.mjs"}}
}

func (d *deployment) javaSharer(t *testing.T, dir string) sample {
	installShare(t, dir)
	run(t, dir, "javac", "-Xlint:all,-path", "-Werror", "-cp", "lib/*", "Share.java")
	return sample{d, dir, java("Share")}
}

// testJobsAndPool lets a second process skip the jobs, and take over the pool in two steps.
func (s sample) testJobsAndPool(t *testing.T) {
	p := &sharedPool{deployment: s.deployment, name: t.Name()}
	first := p.join(t, s, "first")
	p.awaitProgress(t)
	second := p.join(t, s, "second")
	second.awaitPartition(t)
	first.terminate(t)
	p.awaitProgress(t)
	second.terminate(t)
	p.judge(t)
}

func (p *sharedPool) join(t *testing.T, s sample, id string, env ...string) *sharer {
	t.Helper()
	spec := process.Spec{
		Path: s.command[0], Args: slices.Concat(s.command[1:], []string{p.name, id}), Dir: s.dir,
		Env: env,
	}
	w := &sharer{instance: &instance{p.start(t, spec)}}
	p.workers = append(p.workers, w)
	return w
}

// awaitProgress waits until each partition has got a further step.
func (p *sharedPool) awaitProgress(t *testing.T) {
	t.Helper()
	for partition := range sharedPartitions {
		name := fmt.Sprint(p.name, "/", partition)
		const query = "SELECT coalesce(max(step), 0) FROM steps WHERE name = $1"
		before := p.value(t, query, name)
		await(t, "a step of "+name, func() bool { return p.value(t, query, name) != before })
	}
}

func (w *sharer) awaitPartition(t *testing.T) {
	t.Helper()
	// After a failure, the cluster lets a new worker wait for up to three minutes.
	ended := testkit.Holds(t.Context(), 3*time.Minute+sampleTimeout, func() bool {
		calls, _ := w.history()
		for _, ofPartition := range calls {
			if ofPartition[len(ofPartition)-1].end.IsZero() {
				return true
			}
		}
		return !w.Running()
	})
	if !ended || !w.Running() {
		t.Fatal("a worker has exited, or has got no partition")
	}
}

// history returns the calls for each partition, and the writes as "NAME TOKEN STEP".
func (w *sharer) history() (calls map[string][]functionCall, writes []string) {
	calls = map[string][]functionCall{}
	for _, event := range shareEvent.FindAllStringSubmatch(w.output(), -1) {
		name := event[2]
		token, _ := strconv.ParseInt(event[3], 10, 64) // the pattern admits only digits
		value, _ := strconv.ParseInt(event[4], 10, 64)
		switch event[1] {
		case "started":
			calls[name] = append(calls[name], functionCall{w, token, time.UnixMilli(value), w.killedAt})
		case "stopped":
			own := slices.IndexFunc(calls[name], func(c functionCall) bool {
				return c.token == token && c.end.Equal(w.killedAt)
			})
			calls[name][own].end = time.UnixMilli(value)
		default:
			writes = append(writes, fmt.Sprint(name, " ", token, " ", value))
		}
	}
	return calls, writes
}

// judge checks the history once all workers have exited. It returns the number of functions that
// a pause has kept running beside their successor.
func (p *sharedPool) judge(t *testing.T) (pausedOverlaps int) {
	t.Helper()
	calls := map[string][]functionCall{}
	var acknowledged []string
	for _, w := range p.workers {
		own, writes := w.history()
		acknowledged = append(acknowledged, writes...)
		for name, ofPartition := range own {
			calls[name] = append(calls[name], ofPartition...)
		}
	}
	total := 0
	for name, all := range calls {
		total += len(all)
		slices.SortFunc(all, func(a, b functionCall) int {
			return cmp.Or(cmp.Compare(a.token, b.token), a.start.Compare(b.start))
		})
		for i, c := range all {
			switch {
			case c.end.IsZero():
				t.Errorf("a worker exited during its function for %s with token %d", name, c.token)
			case i == len(all)-1 || !c.end.After(all[i+1].start):
			case c.wasPausedBefore(all[i+1].start):
				pausedOverlaps++
			default:
				t.Errorf("%s: the function with token %d ran until %v after the start of the next",
					name, c.token, c.end.Sub(all[i+1].start))
			}
		}
	}
	p.judgeSteps(t, acknowledged)
	t.Logf("%d calls of functions, %d overlaps after a pause, %d acknowledged writes",
		total, pausedOverlaps, len(acknowledged))
	return pausedOverlaps
}

func (c functionCall) wasPausedBefore(limit time.Time) bool {
	return slices.ContainsFunc(c.worker.pauses, func(at time.Time) bool {
		return at.After(c.start) && at.Before(limit)
	})
}

func (p *sharedPool) judgeSteps(t *testing.T, acknowledged []string) {
	t.Helper()
	const lost = `SELECT coalesce(string_agg(step, ', '), '') FROM (SELECT unnest($1::text[]) AS step
		EXCEPT SELECT concat_ws(' ', name, token, step) FROM steps) AS missing`
	if steps := p.value(t, lost, acknowledged); steps != "" {
		t.Errorf("acknowledged writes are lost: %.500s", steps)
	}
	const misplaced = `SELECT coalesce(string_agg(concat_ws(' ', name, token, step), ', '), '')
		FROM (SELECT *, row_number() OVER w AS place FROM steps WHERE starts_with(name, $1)
			WINDOW w AS (PARTITION BY name ORDER BY token, step)) AS numbered
		WHERE step <> place`
	if steps := p.value(t, misplaced, p.name); steps != "" {
		t.Errorf("steps are repeated, or follow a gap: %.500s", steps)
	}
	const names = "SELECT count(DISTINCT name) FROM steps WHERE starts_with(name, $1)"
	if got, want := p.value(t, names, p.name), strconv.Itoa(sharedPartitions+2); got != want {
		t.Errorf("%s partitions and jobs have steps, want %s", got, want)
	}
}
