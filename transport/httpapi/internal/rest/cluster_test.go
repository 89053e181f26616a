package rest

import (
	"context"
	"fmt"
	"sync"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/access"
	"github.com/coordd/coordd/internal/native"
	"github.com/coordd/coordd/transport"
)

// transfers is a transport.Admin that records the targets of leadership transfers.
type transfers struct {
	transport.Admin

	mu sync.Mutex
	to []string
}

func (a *transfers) TransferLeadership(_ context.Context, to string) error {
	if to == "nobody" {
		return transport.Errorf(command.CodeGeneric, "nobody is not a member")
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.to = append(a.to, to)
	return nil
}

// cluster calls every cluster route.
func (s *service) cluster() {
	s.t.Helper()
	nodes, _ := s.want(200, "GET", "/v1/nodes", "").body["nodes"].([]any)
	if len(nodes) != 3 {
		s.t.Fatalf("%d nodes", len(nodes))
	}
	first, second := nodes[0].(map[string]any), nodes[1].(map[string]any)
	if first["self"] != true || first["answers"] != true || first["role"] != "leader" {
		s.t.Errorf("wrong status for the node itself: %v", first)
	}
	if second["answers"] != false || second["problem"] == "" || second["ready"] != false {
		s.t.Errorf("wrong status for an unreachable node: %v", second)
	}
	rates := s.want(200, "GET", "/v1/rates", "")
	if seconds, _ := rates.body["seconds"].([]any); len(seconds) == 0 {
		s.t.Errorf("no activity was reported: %v", rates.body)
	}
	metrics := s.want(200, "GET", "/v1/metrics?window_ms=3600000", "")
	s.expect(metrics, "60000", "step_ms")
	s.expect(metrics, lookup(nodes[1], "node_id"), "missing_nodes", 0)
	s.refuse(400, "bad_request", "GET", "/v1/metrics?window_ms=1000", "")
	s.want(200, "GET", "/v1/top", "")
	s.want(200, "GET", "/v1/locks/book/inspect", "")
	user := s.want(200, "GET", "/v1/user", "").body
	if user["name"] != "default" || user["operator"] != true || user["password"] != false {
		s.t.Errorf("wrong anonymous user: %v", user)
	}
	s.want(204, "POST", "/v1/leadership/transfer", `{"to":"n2"}`)
	s.want(204, "POST", "/v1/leadership/transfer", `{}`)
	s.refuse(400, "bad_request", "POST", "/v1/leadership/transfer", `{"to":"nobody"}`)
	s.refuse(400, "bad_request", "POST", "/v1/leadership/transfer", `{"to":""}`)
}

func TestLeadershipTransferRequiresOperator(t *testing.T) {
	admin := &transfers{}
	s := open(t, func(config *native.Config) {
		config.Admin = admin
		config.Users = []access.User{
			{Name: "app", Passwords: []string{"one"}},
			{Name: "ops", Passwords: []string{"two"}, Operator: true},
		}
	})
	s.refuse(401, "no_auth", "POST", "/v1/leadership/transfer", `{}`)
	s.refuse(403, "no_permission", "POST", "/v1/leadership/transfer", `{}`, s.as("app", "one")...)
	if user := s.want(200, "GET", "/v1/user", "", s.as("app", "one")...).body; user["name"] != "app" ||
		user["operator"] != false || user["password"] != true {
		t.Errorf("wrong user for app: %v", user)
	}
	if len(admin.to) > 0 {
		t.Errorf("leadership went to %q", admin.to)
	}
	s.want(204, "POST", "/v1/leadership/transfer", `{"to":"n3"}`, s.as("ops", "two")...)
	if len(admin.to) != 1 || admin.to[0] != "n3" {
		t.Errorf("leadership went to %q, want n3", admin.to)
	}
}

// as returns the Authorization header for a user.
func (s *service) as(name, password string) []string {
	r := s.request(s.t.Context(), "GET", "/", "")
	r.SetBasicAuth(name, password)
	return []string{"Authorization", r.Header.Get("Authorization")}
}

func TestEventsFilteredByLost(t *testing.T) {
	s := open(t, nil)
	for _, name := range []string{"kept", "given", "taken"} {
		grant := s.want(200, "POST", "/v1/locks/"+name+"/acquire", `{"ttl_ms":60000}`)
		if name == "given" {
			s.want(200, "POST", "/v1/locks/given/release", `{"hold":"`+grant.text("token")+`"}`)
		}
	}
	s.want(200, "POST", "/v1/locks/taken/force-unlock", `{"reason":"stuck","now":true}`)
	for query, want := range map[string]int{"": 1, "&name=taken": 1, "&name=given": 0} {
		page := s.want(200, "GET", "/v1/events?after=0-0&lost=true"+query, "")
		events, _ := page.body["events"].([]any)
		if len(events) != want || want == 1 && events[0].(map[string]any)["name"] != "taken" {
			t.Errorf("lost, %q: %v", query, events)
		}
	}
}

// A read-only user can list locks but cannot acquire one.
func TestReaderCannotWrite(t *testing.T) {
	s := open(t, func(config *native.Config) {
		config.Users = []access.User{{Name: "metrics", Passwords: []string{"m"}, Reader: true}}
	})
	reader := s.as("metrics", "m")
	s.want(200, "GET", "/v1/locks", "", reader...)
	s.want(200, "GET", "/v1/nodes", "", reader...)
	s.refuse(403, "no_permission", "POST", "/v1/locks/job/acquire", `{"ttl_ms":1000}`, reader...)
	s.refuse(403, "no_permission", "POST", "/v1/sessions", `{}`, reader...)
}

// Quotas also apply over HTTP. Renewals and releases still succeed at the limit.
func TestQuotasApplyOverHTTP(t *testing.T) {
	s := open(t, func(config *native.Config) {
		config.Users = []access.User{
			{
				Name: "few", Passwords: []string{"f"},
				Quota: access.Quota{Locks: 1, Sessions: 1, Connections: 2},
			},
			{Name: "all", Passwords: []string{"a"}},
		}
	})
	few, all := s.as("few", "f"), s.as("all", "a")
	s.want(201, "POST", "/v1/sessions", `{"ttl_ms":60000}`, few...)
	s.refuse(429, "quota", "POST", "/v1/sessions", `{}`, few...)
	grant := s.want(200, "POST", "/v1/locks/a/acquire", `{"ttl_ms":60000}`, few...)
	refused := s.refuse(429, "quota", "POST", "/v1/locks/b/acquire", `{"ttl_ms":60000}`, few...)
	details, _ := refused.body["details"].(map[string]any)
	if details["quota"] != "locks" || fmt.Sprint(details["limit"]) != "1" ||
		refused.header.Get("Retry-After") == "" {
		t.Errorf("refused with %v %v", refused.header, refused.body)
	}
	s.want(200, "POST", "/v1/locks/b/acquire", `{"ttl_ms":60000}`, all...)

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	for range 2 {
		s.listen(ctx, "/v1/events", few...)
	}
	s.refuse(429, "quota", "GET", "/v1/locks", "", few...)
	hold := fmt.Sprintf(`{"hold":%q}`, grant.text("token"))
	s.want(200, "POST", "/v1/locks/a/renew", hold, few...)
	s.want(200, "POST", "/v1/locks/a/release", hold, few...)
	cancel()
	s.want(200, "GET", "/v1/locks", "", few...)
	s.want(200, "POST", "/v1/locks/c/acquire", `{"ttl_ms":60000}`, few...)
}
