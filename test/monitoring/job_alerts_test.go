package monitoring

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/transport/resp/wire"
)

// jobRun is a call of a scheduled job by one instance.
type jobRun struct {
	w          *world
	name, tick string
	token      int64 // 0 if the call was skipped
}

func (w *world) send(format string, arguments ...any) wire.Value {
	w.t.Helper()
	c, err := dial(w.cluster.Nodes[0].RedisAddr)
	if err != nil {
		w.t.Fatal(err)
	}
	defer c.Close()
	reply, err := c.DoLines(fmt.Sprintf(format, arguments...))
	if err != nil {
		w.t.Fatal(err)
	}
	return reply
}

func (w *world) callJob(name string, tick int, options string) jobRun {
	w.t.Helper()
	grant := w.send("LOCK.ACQUIRE %s TICK %d %s", name, tick, options)
	return jobRun{w, name, strconv.Itoa(tick), wire.FieldsOf(grant).Number("token")}
}

// runJob calls a job from three instances, of which the first one does the work.
func (w *world) runJob(name string, tick int, succeeds bool) {
	w.t.Helper()
	run := w.callJob(name, tick, "PX 600000")
	w.callJob(name, tick, "PX 600000")
	run.end(succeeds)
	if succeeds {
		w.callJob(name, tick, "PX 600000")
	}
}

func (r jobRun) end(succeeds bool) {
	r.w.t.Helper()
	line := fmt.Sprint("LOCK.RELEASE ", r.name, " ", r.token)
	if succeeds {
		line = fmt.Sprint("JOB.DONE ", r.name, " ", r.token, " TICK ", r.tick)
	}
	if err := r.w.send("%s", line).Err(); err != nil {
		r.w.t.Fatalf("%s: %v", line, err)
	}
}

// sampleRules copies the sample rule for each job, with its time in seconds.
func sampleRules(t *testing.T, seconds map[string]int) (rules string) {
	_, sample, found := strings.Cut(read(t, deployed, "job-alerts.yml"), "\ngroups:\n")
	if !found || !strings.Contains(sample, "26 * 3600") {
		t.Fatal("the sample rule has changed")
	}
	for name, limit := range seconds {
		rules += strings.NewReplacer("billing:invoices", name, "26 * 3600", strconv.Itoa(limit),
			"coordd-jobs", name).Replace(sample)
	}
	return rules
}

func TestJobAlerts(t *testing.T) {
	w := startWorld(t)
	p := startPrometheus(t, w, shortTimes, sampleRules(t, map[string]int{
		"stops": 5, "never-called": 5, "always-fails": 5, "healthy": 600, "released": 600, "lost": 600,
	}))
	const firing = `(count(ALERTS{alertstate="firing", name!=""}) or vector(0))`
	tick := 0
	// awaitAlerts keeps the schedule running until exactly the given alerts fire.
	awaitAlerts := func(jobs map[string]bool, want ...string) {
		t.Helper()
		query := fmt.Sprint(firing, " == ", len(want))
		for _, alert := range want {
			query += fmt.Sprintf(` and on () ALERTS{alertstate="firing", %s}`, alert)
		}
		for deadline := time.Now().Add(2 * time.Minute); !p.has(query); time.Sleep(time.Second) {
			if time.Now().After(deadline) {
				t.Fatalf("%s has no result", query)
			}
			tick++
			for name, succeeds := range jobs {
				w.runJob(name, tick, succeeds)
			}
		}
	}
	const failing = `alertname="CoorddJobFailing", name=`
	const late = `alertname="JobHasNoRecentSuccess", name=`
	jobs := map[string]bool{
		"healthy": true, "stops": true, "begins-to-fail": true, "always-fails": false,
	}
	for _, name := range []string{"healthy", "released", "lost"} {
		w.runJob(name, tick, true)
	}
	alerts := []string{failing + `"always-fails"`, late + `"always-fails"`, late + `"never-called"`}
	awaitAlerts(jobs, alerts...)
	// Prometheus makes its first scrape after five seconds, when a shortened alert has fired already.
	scraped := time.Now()

	// Another instance takes over one failed run, and works for longer than an alert takes.
	w.runJob("released", tick, false)
	w.callJob("lost", tick, "PX 100")
	takeovers := []jobRun{
		w.callJob("released", tick, "PX 600000"), w.callJob("lost", tick, "PX 600000 WAIT 9000"),
	}
	delete(jobs, "stops")
	jobs["begins-to-fail"] = false
	alerts = append(alerts, failing+`"begins-to-fail"`, late+`"stops"`)
	awaitAlerts(jobs, alerts...)
	for _, run := range takeovers {
		run.end(true)
	}

	stopped := time.Now()
	w.restartAll(p)
	p.awaitSteady(firing + " == 5")
	if !p.has("min_over_time(" + firing + since(stopped) + ") == 5") {
		t.Error("an alert has ended during the restart")
	}

	w.run("jobs", "remove", "always-fails", "--reason", "retired",
		"--endpoints", w.cluster.Nodes[0].RedisAddr)
	jobs = map[string]bool{"healthy": true, "stops": true, "begins-to-fail": true}
	awaitAlerts(jobs, late+`"always-fails"`, late+`"never-called"`)
	if p.has(`max_over_time(ALERTS{name=~"healthy|released|lost"}` + since(scraped) + ")") {
		t.Error("a healthy job has raised an alert")
	}
}

// since returns the range of a subquery.
func since(start time.Time) string {
	return fmt.Sprintf("[%dms:250ms]", time.Since(start).Milliseconds())
}

// restartAll keeps all nodes down until Prometheus has evaluated its rules without them.
func (w *world) restartAll(p *prometheus) {
	w.t.Helper()
	for _, node := range w.cluster.Nodes {
		node.Kill()
	}
	p.awaitSteady(`absent(coordd_jobs{job="coordd"})`)
	if err := w.cluster.Start(w.t.Context()); err != nil {
		w.t.Fatal(err)
	}
	p.awaitSteady(`sum(coordd_ready{job="coordd"}) == 3`)
}
