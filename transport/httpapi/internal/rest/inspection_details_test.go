package rest

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm/command"
)

func TestListsAndOverrunsNameOwners(t *testing.T) {
	s := openNewest(t, nil)
	slow := s.want(200, "POST", "/v1/locks/job/acquire", `{"ttl_ms":100,"owner":"slow-A"}`)
	s.node.Advance(time.Second)
	s.want(200, "POST", "/v1/locks/job/acquire", `{"ttl_ms":100,"owner":"B"}`)
	s.want(409, "POST", "/v1/locks/job/release", fmt.Sprintf(`{"hold":%q}`, slow.body["waiter"]))
	s.expect(s.want(200, "GET", "/v1/top", ""), "B", "locks", 0, "owner")
	report := s.want(200, "GET", "/v1/overruns", "")
	s.expect(report, "slow-A", "overruns", 0, "holder", "owner")
	s.expect(report, "B", "overruns", 0, "successors", 0, "owner")

	// The replicated history then no longer has the first two holds.
	for i := range command.MaxHistoryPerLock + 1 {
		s.node.Advance(time.Second)
		s.want(200, "POST", "/v1/locks/job/acquire", fmt.Sprintf(`{"ttl_ms":100,"owner":"%d"}`, i))
	}
	history := s.want(200, "GET", "/v1/locks/job/history?count=100", "")
	s.expect(history, "B", "history", command.MaxHistoryPerLock, "owner")
	s.expect(history, "slow-A", "history", command.MaxHistoryPerLock+1, "owner")
}

func TestEndedHoldIsNotTheOldestGrant(t *testing.T) {
	s := openNewest(t, nil)
	const reader = `{"ttl_ms":60000,"mode":"shared"}`
	first := s.want(200, "POST", "/v1/locks/index/acquire", reader)
	s.node.Advance(time.Second)
	second := s.want(200, "POST", "/v1/locks/index/acquire", reader)
	s.want(200, "POST", "/v1/locks/index/force-unlock",
		fmt.Sprintf(`{"reason":"stuck","waiter":%q}`, first.body["waiter"]))
	inspected := s.want(200, "GET", "/v1/locks/index/inspect", "")
	if since := inspected.body["since_ms"]; since != second.body["now_ms"] {
		t.Errorf("held since %v, want %v", since, second.body["now_ms"])
	}
	s.want(200, "POST", "/v1/locks/index/force-unlock", `{"reason":"stuck"}`)
	s.expect(s.want(200, "GET", "/v1/locks/index/inspect", ""), "0", "since_ms")
}

func TestHistoryHasTheReasonForEndingAReservation(t *testing.T) {
	s := openNewest(t, nil)
	for range 3 {
		s.want(200, "POST", "/v1/locks/index/acquire", `{"ttl_ms":60000,"mode":"shared"}`)
	}
	s.want(200, "POST", "/v1/locks/index/force-unlock", `{"reason":"stuck"}`)
	s.expect(s.want(200, "GET", "/v1/locks/index/history", ""), "[]", "ended_reservations")
	s.want(200, "POST", "/v1/locks/index/force-unlock", `{"reason":"it is down","now":true}`)
	history := s.want(200, "GET", "/v1/locks/index/history", "")
	s.expect(history, "stuck", "history", 0, "why")
	s.expect(history, "it is down", "ended_reservations", 0, "why")
	if ended, _ := history.body["ended_reservations"].([]any); len(ended) != 1 {
		t.Errorf("one request is listed as %v", ended)
	}
	for _, other := range []string{
		"other/history", "index/history?database=1", "index/history?since_unix_ms=99999999999999",
	} {
		s.expect(s.want(200, "GET", "/v1/locks/"+other, ""), "[]", "ended_reservations")
	}
}

func TestTopMatchesCharactersOnRequest(t *testing.T) {
	s := openNewest(t, nil)
	s.dialRedis("MSET bar 1 bär 1 b作r 1 b😀r 1 baar 1 bäär 1 br 1")
	for _, c := range []struct{ match, utf8, want string }{
		{"b?r", "false", "bar"},
		{"b??r", "false", "baar bär"},
		{"b?r", "true", "bar bär b作r b😀r"},
		{"b??r", "true", "baar bäär"},
		{"*???r*", "true", "baar bäär"},
		{"*[Ää][Ää]?r*", "true", "bäär"},
		{`b\?r`, "true", ""},
	} {
		query := url.Values{"by": {"name"}, "match": {c.match}, "utf8": {c.utf8}}
		var names []string
		for _, row := range s.want(200, "GET", "/v1/top?"+query.Encode(), "").body["locks"].([]any) {
			names = append(names, row.(map[string]any)["name"].(string))
		}
		if got := strings.Join(names, " "); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
