package rest

import (
	"context"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/access"
	"github.com/coordd/coordd/internal/native"
	"github.com/coordd/coordd/internal/testkit"
	"github.com/coordd/coordd/transport"
)

// queueMultiLock lets a new session wait for the names.
func (s *service) queueMultiLock(login []string, names ...string) {
	s.t.Helper()
	session := s.want(201, "POST", "/v1/sessions", `{"ttl_ms":60000}`, login...)
	quoted := make([]string, len(names))
	for i, name := range names {
		quoted[i] = fmt.Sprintf("%q", name)
	}
	s.want(202, "POST", "/v1/multilocks/acquire",
		fmt.Sprintf(`{"session":%q,"names":[%s],"wait_ms":60000,"async":true}`,
			session.text("session"), strings.Join(quoted, ",")),
		append([]string{SecretHeader, session.text("secret")}, login...)...)
}

func waitsFor(a answered) any {
	if details, isError := a.body["details"].(map[string]any); isError {
		return details["waits_for"]
	}
	return a.body["waits_for"]
}

func TestFreeLockNamesTheLockThatItsQueueWaitsFor(t *testing.T) {
	s := open(t, func(config *native.Config) {
		config.Users = []access.User{
			{Name: "ops", Passwords: []string{"o"}, Operator: true},
			{Name: "app", Passwords: []string{"a"}, Names: []string{"app:"}},
		}
	})
	ops, app := s.as("ops", "o"), s.as("app", "a")
	const blocker = `payroll {`
	s.want(200, "POST", "/v1/locks/"+url.PathEscape(blocker)+"/acquire", `{"ttl_ms":60000}`, ops...)
	s.queueMultiLock(ops, "app:b", "app:free", blocker)

	for want, login := range map[any][]string{blocker: ops, nil: app} {
		timedOut := s.later(t.Context(), "/v1/locks/app:b/acquire",
			`{"ttl_ms":1000,"wait_ms":100}`, login...)
		testkit.Eventually(t, patience, "the second waiter", func() bool {
			return s.do("GET", "/v1/locks/app:b", "", ops...).number("queued") == 2
		})
		s.node.Advance(time.Second)
		for what, got := range map[string]answered{
			"timeout": <-timedOut,
			"info":    s.want(200, "GET", "/v1/locks/app:b", "", login...),
			"inspect": s.want(200, "GET", "/v1/locks/app:b/inspect", "", login...),
			"try": s.refuse(409, "held", "POST", "/v1/locks/app:b/acquire", `{"ttl_ms":1000}`,
				login...),
			"multi-lock": s.refuse(409, "held", "POST", "/v1/multilocks/acquire",
				`{"names":["app:other","app:b"],"ttl_ms":1000}`, login...),
		} {
			if waitsFor(got) != want ||
				strings.Contains(fmt.Sprint(got.body), "payroll") != (want != nil) {
				t.Errorf("%s: want the blocker %v in %v", what, want, got.body)
			}
			message := got.text("message")
			if message != "" && (!strings.Contains(message, "multi-lock") ||
				strings.Contains(message, blocker) != (want != nil)) {
				t.Errorf("%s: want the blocker %v in %q", what, want, message)
			}
		}
	}
	forced := s.refuse(409, "not_held", "POST", "/v1/locks/app:b/force-unlock", `{"reason":"x"}`,
		ops...)
	if waitsFor(forced) != blocker {
		t.Errorf("force-unlock: %v", forced.body)
	}
	if held := s.do("GET", "/v1/locks/"+url.PathEscape(blocker), "", ops...); waitsFor(held) != nil {
		t.Errorf("the held lock: %v", held.body)
	}
}

func TestBlockerIsFoundThroughOtherMultiLocks(t *testing.T) {
	for _, length := range []int{1, 2, 20} {
		s := open(t, nil)
		s.want(200, "POST", "/v1/locks/lock0/acquire", `{"ttl_ms":60000}`)
		for i := range length {
			s.queueMultiLock(nil, fmt.Sprint("lock", i+1), fmt.Sprint("lock", i))
		}
		requests := 0
		s.node.Intercept = func(context.Context, []command.Op) error { requests++; return nil }
		path := fmt.Sprintf("/v1/locks/lock%d/acquire", length)
		got := s.refuse(409, "held", "POST", path, `{"ttl_ms":1000}`)
		if waitsFor(got) != "lock0" || requests != 1 {
			t.Errorf("behind %d multi-locks, in %d requests: %v", length, requests, got.body)
		}
	}
}

func TestOversizedRequestIsNeverRetried(t *testing.T) {
	s := open(t, nil)
	for _, test := range []struct {
		method, path, body string // one of them has SIZE
		limit              int
	}{
		{"POST", "/v1/locks/SIZE/acquire", `{"ttl_ms":1000}`, command.MaxNameBytes},
		{"GET", "/v1/locks/SIZE", "", command.MaxNameBytes},
		{"POST", "/v1/multilocks/acquire", `{"names":["SIZE","b"],"ttl_ms":1000}`, command.MaxNameBytes},
		{"POST", "/v1/locks/a/acquire", `{"ttl_ms":1000,"owner":"SIZE"}`, command.MaxOwnerBytes},
		{"POST", "/v1/locks/a/acquire", `{"ttl_ms":1000,"meta":"SIZE"}`, command.MaxHoldMetadataBytes},
		{"POST", "/v1/locks/a/force-unlock", `{"reason":"SIZE"}`, command.MaxReasonBytes},
		{"POST", "/v1/sessions", `{"ttl_ms":1000,"meta":"SIZE"}`, command.MaxMetadataBytes},
		{"POST", "/v1/check", `{"checks":[{"name":"SIZE","hold":"1"}]}`, command.MaxNameBytes},
		{"GET", "/v1/locks?match=SIZE", "", command.MaxPatternBytes},
		{"GET", "/v1/events?after=1-0&prefix=SIZE", "", command.MaxNameBytes},
		{"GET", "/v1/events?after=1-0&contains=SIZE", "", command.MaxNameBytes},
		{"GET", "/v1/pools/SIZE", "", command.MaxShortNameBytes},
	} {
		for _, size := range []int{test.limit, test.limit + 1, 10 * test.limit} {
			fill := strings.NewReplacer("SIZE", strings.Repeat("x", size))
			got := s.do(test.method, fill.Replace(test.path), fill.Replace(test.body))
			refused := got.status == 429 && got.text("code") == "limit"
			if refused != (size > test.limit) ||
				(refused && (got.text("retry") != "never" || got.header.Get("Retry-After") != "")) {
				t.Errorf("%s %s with %d bytes: %.300s", test.path, test.body, size, fmt.Sprint(got.body))
			}
		}
	}
}

func TestLimitsThatMayPassAreRetriedLater(t *testing.T) {
	for _, text := range []string{
		"one lock has at most 64 names; 65 were asked for",
		"there are 200000 sessions, which is the limit; none was opened",
		"4096 clients are waiting for 'a name of 5000 bytes is too long;', which is the limit",
		"'a name of 5000 bytes is too long;' is held 65535 times by its owner, which is the limit",
	} {
		got := problemOf(command.Errorf(command.CodeLimit, "%s", text))
		if got.Retry != transport.RetryLater {
			t.Errorf("%s: %s", text, got.Retry)
		}
	}
}
