package rest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/native"
	"github.com/coordd/coordd/transport/transporttest"
)

// unfinalized is the machine version of a cluster that can still have nodes of release 0.13.
const unfinalized = 14

func openAtVersion(t *testing.T, version uint32) *service {
	node := transporttest.NewFrozenNodeAt(version)
	s := open(t, func(config *native.Config) { config.Node = node })
	s.node = node
	return s
}

func atEachVersion(t *testing.T, test func(t *testing.T, s *service)) {
	for _, version := range []uint32{unfinalized, fsm.NewestVersion} {
		t.Run(fmt.Sprint(version), func(t *testing.T) { test(t, openAtVersion(t, version)) })
	}
}

func (s *service) apply(op command.Op) command.Reply {
	s.t.Helper()
	replies, err := s.node.Execute(s.t.Context(), s.node.OpenLane(), []command.Op{op})
	if err != nil || replies[0].IsError() {
		s.t.Fatalf("%+v: %v %v", op, replies, err)
	}
	return replies[0]
}

func key(text string) []string { return []string{retryKeyHeader, text} }

func TestAcquiresWithEqualOwnersExcludeEachOther(t *testing.T) {
	atEachVersion(t, func(_ *testing.T, s *service) {
		for i, keys := range [][2][]string{
			{nil, nil}, {nil, key("b")}, {key("a"), nil}, {key("a"), key("b")}, {key("ci"), nil},
		} {
			for path, fields := range map[string]string{
				fmt.Sprintf("/v1/locks/job%d/acquire", i):       ``,
				fmt.Sprintf("/v1/semaphores/slot%d/acquire", i): `,"limit":1`,
				"/v1/multilocks/acquire":                        fmt.Sprintf(`,"names":["a%d","b%[1]d"]`, i),
			} {
				body := `{"ttl_ms":10000,"owner":"ci"` + fields + `}`
				s.want(200, "POST", path, body, keys[0]...)
				s.refuse(409, "held", "POST", path, body, keys[1]...)
			}
		}
	})
}

func TestRetryWithTheSameKeyGetsTheFirstGrant(t *testing.T) {
	atEachVersion(t, func(t *testing.T, s *service) {
		for i, owner := range []string{"", "ci", "request-1", strings.Repeat("ä", 128)} {
			for path, fields := range map[string]string{
				fmt.Sprintf("/v1/locks/job%d/acquire", i):       ``,
				fmt.Sprintf("/v1/locks/news%d/acquire", i):      `,"mode":"shared"`,
				fmt.Sprintf("/v1/semaphores/slot%d/acquire", i): `,"limit":3`,
				"/v1/multilocks/acquire":                        fmt.Sprintf(`,"names":["a%d","b%[1]d"]`, i),
			} {
				body := fmt.Sprintf(`{"ttl_ms":10000,"owner":%q%s`, owner, fields)
				first := s.want(200, "POST", path, body+"}", key("request-1")...)
				again := s.want(200, "POST", path, body+`,"wait_ms":5000}`, key("request-1")...)
				if first.text("waiter") != again.text("waiter") {
					t.Errorf("%s: the retry got %v, want %v", path, again.body, first.body)
				}
			}
		}
	})
}

func TestRetryContinuesAnAttemptFromBeforeTheFinalization(t *testing.T) {
	s := openAtVersion(t, unfinalized)
	const path, body = "/v1/locks/job/acquire", `{"ttl_ms":10000,"owner":"ci"}`
	first := s.want(200, "POST", path, body, key("a")...)
	s.apply(command.RaiseVersion{Version: fsm.NewestVersion})
	again := s.want(200, "POST", path, body, key("a")...)
	if again.text("waiter") != first.text("waiter") {
		t.Errorf("the retry got %v, want %v", again.body, first.body)
	}
}

// A node of release 0.13 ignores the header, and proposes the owner as it is.
func TestKeyThatEqualsTheOwnerIsSharedWithTheLastRelease(t *testing.T) {
	s := openAtVersion(t, unfinalized)
	atRelease := func(name string) string {
		op := command.HoldAcquireOwned{Names: []string{name}, Owner: "r4", TTLMilliseconds: 10000}
		return fieldText(s.apply(op), "waiter")
	}
	here := func(name string) string {
		const body = `{"ttl_ms":10000,"owner":"r4"}`
		return s.want(200, "POST", "/v1/locks/"+name+"/acquire", body, key("r4")...).text("waiter")
	}
	if atRelease("a") != here("a") || here("b") != atRelease("b") {
		t.Error("a retry did not get the first grant")
	}
}

func TestReleaseMayNameTheOwnerOfAnAcquireWithAKey(t *testing.T) {
	atEachVersion(t, func(_ *testing.T, s *service) {
		for _, size := range []int{2, command.MaxKeyedOwnerBytes, command.MaxKeyedOwnerBytes + 1, 256} {
			for _, id := range []string{"waiter", "token"} {
				owner := strings.Repeat("o", size)
				grant := s.want(200, "POST", "/v1/locks/job/acquire",
					fmt.Sprintf(`{"ttl_ms":10000,"owner":%q}`, owner), key("a")...)
				hold := fmt.Sprintf(`{"hold":%q,"owner":`, grant.text(id))
				s.refuse(409, "not_held", "POST", "/v1/locks/job/release", hold+`"other"}`)
				s.want(204, "PUT", "/v1/locks/job/meta", hold+`"`+owner+`","meta":"m"}`)
				s.want(200, "POST", "/v1/locks/job/release", hold+`"`+owner+`"}`)
			}
		}
	})
}

func TestOwnerIsShownWithoutTheKey(t *testing.T) {
	s := open(t, nil)
	const path, body = "/v1/locks/job/acquire", `{"ttl_ms":10000,"owner":"ci"}`
	s.want(200, "POST", path, body, key("a")...)
	s.expect(s.refuse(409, "held", "POST", path, body, key("b")...), "ci", "details", "owner")
	s.expect(s.want(200, "GET", "/v1/locks/job", ""), "ci", "holders", 0, "owner")
}

func TestBadKeysAreRefused(t *testing.T) {
	s := open(t, nil)
	const path, body = "/v1/locks/job/acquire", `{"ttl_ms":10000}`
	longest := strings.Repeat("k", maxRetryKeyBytes)
	s.refuse(400, "bad_request", "POST", path, body, key("")...)
	s.refuse(400, "bad_request", "POST", path, body, key(longest+"k")...)
	s.want(200, "POST", path, body, key(longest)...)
	const shared = `{"ttl_ms":10000,"mode":"shared"}`
	reused := s.refuse(409, "conflict", "POST", path, shared, key(longest)...)
	if !strings.Contains(reused.text("message"), retryKeyHeader) {
		t.Errorf("the refusal of a reused key does not name the header: %v", reused.body)
	}
}
