package rest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/access"
	"github.com/coordd/coordd/internal/native"
)

const (
	acquireNightly = "/v1/locks/nightly/acquire"
	finishNightly  = "/v1/jobs/nightly/done"
)

// jobs runs a job, lists it, forgets it, and runs it again.
func (s *service) jobs() {
	const run = `{"ttl_ms":9000,"tick":"monday","keep_ms":60000}`
	token := s.want(200, "POST", acquireNightly, run).text("token")
	s.refuse(409, "held", "POST", acquireNightly, run)
	for range 2 {
		s.want(204, "POST", finishNightly, `{"token":"`+token+`","tick":"monday"}`)
	}
	s.refuse(409, "done", "POST", acquireNightly, run)
	jobs, _ := s.want(200, "GET", "/v1/jobs?match=night*&count=5", "").body["jobs"].([]any)
	if text := fmt.Sprint(jobs); len(jobs) != 1 || !strings.Contains(text, "tick:monday") {
		s.t.Errorf("the jobs are %s", text)
	}
	const forget = `{"match":"nightly#once:*","reason":"again","cursor":%q}`
	for cursor, first := "", true; first || cursor != ""; first = false {
		cursor = s.want(200, "POST", "/v1/jobs/forget", fmt.Sprintf(forget, cursor)).text("cursor")
	}
	token = s.want(200, "POST", acquireNightly, run).text("token")
	s.jobStatus(token)
}

// jobStatus continues with a run that holds the lock, and makes the job show every field.
func (s *service) jobStatus(token string) {
	s.refuse(409, "conflict", "POST", finishNightly, `{"token":"`+token+`","tick":"tuesday"}`)
	s.want(200, "POST", "/v1/locks/nightly/release", `{"hold":"`+token+`"}`)
	token = s.want(200, "POST", acquireNightly,
		`{"ttl_ms":9000,"tick":"tuesday","owner":"web-1"}`).text("token")
	wantShown := func(path, field string, parts ...string) {
		text := fmt.Sprint(s.want(200, "GET", path, "").body[field])
		for _, part := range parts {
			if !strings.Contains(text, part) {
				s.t.Errorf("%s lacks %q: %s", path, part, text)
			}
		}
	}
	wantShown("/v1/jobs?failing=true", "jobs", "failures:1", "outcome:failed", "outcome:succeeded",
		"reason:already_done", "client:web-1", "outcome:running period_ms:0 tick:tuesday token:"+token)
	wantShown("/v1/locks/nightly/history", "history", "outcome:failed", "tick:monday")
	s.want(204, "POST", finishNightly, `{"token":"`+token+`","tick":"tuesday","keep_lock":true}`)
	s.refuse(409, "done", "POST", acquireNightly, `{"ttl_ms":9000,"tick":"tuesday"}`)
	s.refuse(409, "held", "POST", acquireNightly, `{"ttl_ms":9000,"tick":"wednesday"}`)
	wantShown("/v1/jobs?failing=true", "jobs", "[]")
	const remove = `{"match":"nightly","reason":"retired","status":true,"cursor":%q}`
	cursor := s.want(200, "POST", "/v1/jobs/forget", fmt.Sprintf(remove, "")).text("cursor")
	last := s.want(200, "POST", "/v1/jobs/forget", fmt.Sprintf(remove, cursor))
	if last.number("removed") != 1 {
		s.t.Errorf("the removal returns %v", last.body)
	}
}

func TestFailedRunIsRetried(t *testing.T) {
	s := open(t, nil)
	const run = `{"ttl_ms":9000,"tick":"monday"}`
	first := s.want(200, "POST", acquireNightly, run, key("a")...)
	if again := s.want(200, "POST", acquireNightly, run, key("a")...); again.text("token") !=
		first.text("token") {
		t.Errorf("a retry got %v after %v", again.body, first.body)
	}
	s.want(200, "POST", "/v1/locks/nightly/release", `{"hold":"`+first.text("waiter")+`"}`)
	s.want(200, "POST", acquireNightly, run, key("b")...)
}

func TestPeriodInSessionEndsWaitOfRival(t *testing.T) {
	s := openAtVersion(t, command.VersionJobs)
	id, with := s.session()
	grant := s.want(200, "POST", acquireNightly,
		fmt.Sprintf(`{"session":%q,"request":1,"period_ms":10000,"age_ms":20}`, id), with...)
	const rival = `{"ttl_ms":9000,"period_ms":10000,"wait_ms":9000}`
	waiting := s.later(t.Context(), acquireNightly, rival)
	s.queued("nightly", 1)
	s.want(204, "POST", finishNightly, fmt.Sprintf(
		`{"session":%q,"token":%q,"period_ms":10000,"began_ms":%d,"close":true}`,
		id, grant.text("token"), grant.number("began_ms")), with...)
	if got := <-waiting; got.text("code") != "done" {
		t.Errorf("the rival got %v", got.body)
	}
	s.refuse(410, "no_session", "GET", "/v1/sessions/"+id, "")
	s.node.Advance(4 * time.Second)
	s.refuse(409, "done", "POST", acquireNightly, rival)
	s.node.Advance(2 * time.Second)
	s.refuse(409, "done", "POST", acquireNightly, `{"ttl_ms":900,"period_ms":10000,"age_ms":2000}`)
	s.want(200, "POST", acquireNightly, rival)
}

func TestWrongRunsAreRefused(t *testing.T) {
	s := open(t, nil)
	for _, c := range []struct{ path, body, field string }{
		{acquireNightly, `{"ttl_ms":900,"tick":null}`, "tick"},
		{acquireNightly, `{"ttl_ms":900,"tick":""}`, "tick"},
		{acquireNightly, `{"ttl_ms":900,"period_ms":999}`, "period_ms"},
		{acquireNightly, `{"ttl_ms":900,"tick":"a","period_ms":1000}`, "period_ms"},
		{acquireNightly, `{"ttl_ms":900,"tick":"a","age_ms":1}`, "age_ms"},
		{acquireNightly, `{"ttl_ms":900,"tick":"a","at_least_ms":1}`, "at_least_ms"},
		{acquireNightly, `{"ttl_ms":900,"keep_ms":900}`, "tick"},
		{finishNightly, `{"token":"5"}`, "tick"},
		{finishNightly, `{"token":"5","period_ms":1000}`, "began_ms"},
		{finishNightly, `{"token":"5","tick":"a","close":true}`, "session"},
		{"/v1/jobs/forget", `{"match":"*","reason":"r","cursor":5}`, "cursor"},
	} {
		message := s.refuse(400, "bad_request", "POST", c.path, c.body).text("message")
		if !strings.Contains(message, c.field) {
			t.Errorf("%s: %q does not name %s", c.body, message, c.field)
		}
	}
}

func TestQuotaRefusesNeitherMarkNorDone(t *testing.T) {
	s := open(t, func(config *native.Config) {
		config.Users = []access.User{
			{Name: "few", Passwords: []string{"f"}, Quota: access.Quota{Locks: 1}},
		}
	})
	few := s.as("few", "f")
	const run = `{"ttl_ms":9000,"tick":"monday"}`
	token := s.want(200, "POST", acquireNightly, run, few...).text("token")
	s.want(204, "POST", finishNightly, `{"token":"`+token+`","tick":"monday"}`, few...)
	s.want(200, "POST", "/v1/locks/other/acquire", `{"ttl_ms":9000}`, few...)
	s.refuse(409, "done", "POST", acquireNightly, run, few...)
	s.refuse(429, "quota", "POST", acquireNightly, `{"ttl_ms":9000,"tick":"tuesday"}`, few...)
	s.refuse(403, "no_permission", "POST", "/v1/jobs/forget", `{"match":"*","reason":"r"}`, few...)
}
