package monitoring

import (
	"crypto/tls"
	"fmt"
	"strings"
	"time"

	"github.com/coordd/coordd/internal/testkit/respclient"
	"github.com/coordd/coordd/transport/resp/wire"
)

// fillWithMarks runs jobs on a node until one is refused. The alert must fire at 90% of that number
// of marks, and end at 70%.
func (w *world) fillWithMarks(p *prometheus, node guardedNode) {
	w.t.Helper()
	insecure := &tls.Config{InsecureSkipVerify: true} // TLS is not under test
	socket, err := tls.Dial("tcp", node.redisAddr, insecure)
	if err != nil {
		w.t.Fatal(err)
	}
	defer func() { _ = socket.Close() }()
	c := respclient.New(socket, replyTimeout)
	do := func(format string, arguments ...any) wire.Value {
		reply, err := c.DoLines("AUTH operator secret", fmt.Sprintf(format, arguments...))
		if err != nil {
			w.t.Fatal(err)
		}
		return reply
	}
	tickOf := func(run int) string { return fmt.Sprint(run, strings.Repeat("x", 500)) }
	marks := 0
	for ; ; marks++ {
		grant := do("LOCK.ACQUIRE job PX 9000 TICK %s", tickOf(marks))
		if strings.HasPrefix(string(grant.Text), "OOM") {
			break
		}
		token := wire.FieldsOf(grant).Number("token")
		if done := do("JOB.DONE job %d TICK %s", token, tickOf(marks)); string(done.Text) != "OK" {
			w.t.Fatalf("run %d got %q and then %q", marks, grant.Text, done.Text)
		}
	}
	job, full := `job="coordd-`+node.name+`"`, marks
	for _, step := range []struct {
		percent int
		query   string
	}{
		{90, `coordd_job_marks{%s} == %d and on (job) ALERTS{alertname="%s"}`},
		{70, `coordd_job_marks{%s} == %d unless on (job) ALERTS{alertname="%s"}`},
	} {
		for ; marks > full*step.percent/100; marks-- {
			if err := do("LOCK.FORCE job#once:%s REASON test NOW", tickOf(marks-1)).Err(); err != nil {
				w.t.Fatal(err)
			}
		}
		p.awaitSteady(fmt.Sprintf(step.query, job, marks, "CoorddJobMarksNearlyFull"))
		p.poll()
	}
}

// awaitSteady waits until a query has had a result for several evaluations of the rules.
func (p *prometheus) awaitSteady(query string) {
	p.t.Helper()
	deadline := time.Now().Add(40 * time.Second)
	for since := time.Now(); time.Since(since) < 3*time.Second; time.Sleep(200 * time.Millisecond) {
		if !p.has(query) {
			since = time.Now()
		}
		if time.Now().After(deadline) {
			p.t.Errorf("%s has no steady result", query)
			return
		}
	}
}
