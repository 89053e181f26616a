package rest

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/coordd/coordd/internal/access"
	"github.com/coordd/coordd/internal/native"
	"github.com/coordd/coordd/internal/testkit"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/transporttest"
)

func TestStreamsAndWaitsEndWhenPermissionsAreRevoked(t *testing.T) {
	ops := access.User{Name: "ops", Passwords: []string{"o"}, Operator: true}
	app := access.User{Name: "app", Passwords: []string{"a"}, Names: []string{"job", "payroll"}}
	narrowed := app
	narrowed.Names = []string{"other:"}
	for name, users := range map[string][]access.User{"removed": {ops}, "narrowed": {ops, narrowed}} {
		t.Run(name, func(t *testing.T) {
			s := open(t, func(config *native.Config) { config.Users = []access.User{ops, app} })
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			asOps, asApp := s.as("ops", "o"), s.as("app", "a")
			queued := func(want int64) {
				testkit.Eventually(t, patience, fmt.Sprint(want, " waiters"), func() bool {
					return s.do("GET", "/v1/locks/job", "", asOps...).number("queued") == want
				})
			}
			s.want(200, "POST", "/v1/locks/job/acquire", `{"ttl_ms":60000}`, asOps...)
			waiting := s.later(ctx, "/v1/locks/job/acquire", `{"ttl_ms":1000,"wait_ms":60000}`, asApp...)
			queued(1)
			stream := s.listen(ctx, "/v1/events?name=payroll", asApp...)

			// A reload that takes nothing away must end nothing, and must not mask the next reload.
			widened := app
			widened.Names = nil
			if err := s.shared.SetUsers([]access.User{ops, widened}); err != nil {
				t.Fatal(err)
			}
			grant := s.want(200, "POST", "/v1/locks/payroll/acquire", `{"ttl_ms":60000}`, asOps...)
			stream.event()

			if err := s.shared.SetUsers(users); err != nil {
				t.Fatal(err)
			}
			release := fmt.Sprintf(`{"hold":%q}`, grant.text("token"))
			s.want(200, "POST", "/v1/locks/payroll/release", release, asOps...)
			for m, more := stream.next(); more; m, more = stream.next() {
				if m.data != "" {
					t.Errorf("the stream continues with %s", m.data)
				}
			}
			if answer := <-waiting; answer.status == 200 || ctx.Err() != nil {
				t.Fatalf("the wait ended with status %d (%v)", answer.status, ctx.Err())
			}
			queued(0)
		})
	}
}

// changingNode calls change between the login of a request and its admission.
type changingNode struct {
	transport.Node
	change func()
}

func (n *changingNode) AwaitUsers(context.Context) error {
	n.change()
	return nil
}

func TestRequestLogsInAgainWhenItsUserChanges(t *testing.T) {
	app := access.User{Name: "app", Passwords: []string{"a"}, Reader: true}
	for want, changed := range map[int]access.User{
		http.StatusOK:           {Name: "app", Passwords: []string{"a"}},
		http.StatusUnauthorized: {Name: "other", Passwords: []string{"a"}},
	} {
		node := &changingNode{Node: transporttest.NewFrozenNode()}
		service := newService(t, native.Config{Node: node, Users: []access.User{app}})
		node.change = func() {
			if err := service.SetUsers([]access.User{changed}); err != nil {
				t.Error(err)
			}
		}
		request := httptest.NewRequestWithContext(t.Context(), "POST",
			"http://localhost/v1/locks/job/acquire", strings.NewReader(`{"ttl_ms":1000}`))
		request.Header.Set("Content-Type", "application/json")
		request.SetBasicAuth("app", "a")
		response := httptest.NewRecorder()
		New(Config{Native: service}).ServeHTTP(response, request)
		if response.Code != want {
			t.Errorf("the status is %d, want %d: %s", response.Code, want, response.Body)
		}
		service.Stop()
	}
}
