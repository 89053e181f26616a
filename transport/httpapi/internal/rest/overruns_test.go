package rest

import (
	"testing"
	"time"

	"github.com/coordd/coordd/fsm/command"
)

func TestHistoryMergesRedisAndNativeHolds(t *testing.T) {
	s := openNewest(t, nil)
	a := s.dialRedis("CLIENT SETNAME worker-a", "SET invoice:7 aa NX PX 500")
	s.node.Advance(600 * time.Millisecond)
	s.want(200, "POST", "/v1/locks/invoice:7/acquire", `{"ttl_ms":100}`, "User-Agent", "deploy/1")
	s.node.Advance(200 * time.Millisecond)
	b := s.dialRedis("CLIENT SETNAME worker-b", "SET invoice:7 bb NX PX 5000")
	s.node.Advance(700 * time.Millisecond)
	a.send("DELEX invoice:7 IFEQ aa", "SELECT 2", "SETNX invoice:7 cc", "DEL invoice:7",
		"SETNX invoice:8 cc")
	b.send("DELEX invoice:7 IFEQ bb")

	past := s.want(200, "GET", "/v1/locks/invoice:7/history", "")
	for i, want := range [][3]string{
		{"redis", "700", "released"}, {"exclusive", "100", "expired"}, {"redis", "500", "expired"},
	} {
		for j, field := range []string{"mode", "held_ms", "reason"} {
			s.expect(past, want[j], "history", i, field)
		}
	}
	all := s.want(200, "GET", "/v1/overruns", "")
	for _, report := range []answered{past, all} {
		s.expect(report, "1000", "overruns", 0, "late_ms")
		s.expect(report, "worker-a", "overruns", 0, "holder", "origin", "name")
		s.expect(report, "deploy/1", "overruns", 0, "successors", 0, "origin", "library")
		s.expect(report, "bb", "overruns", 0, "successors", 1, "value")
	}
	s.expect(all, "300", "classes", 0, "ttl_used_percent")
	s.expect(all, "invoice:8", "classes", 0, "oldest_without_ttl", "name")
	s.expect(s.want(200, "GET", "/v1/overruns?match=x*", ""), "[]", "classes")

	other := s.want(200, "GET", "/v1/locks/invoice:7/history?database=2", "")
	s.expect(other, "cc", "history", 0, "value")
	if len(other.body["history"].([]any)) != 1 {
		t.Errorf("database 2: %v", other.body)
	}
	s.want(400, "GET", "/v1/locks/invoice:7/history?database=16", "")
	s.want(400, "GET", "/v1/overruns?count=0", "")
}

func TestHistoryPagesGoBeyondTheReplicatedHolds(t *testing.T) {
	s := openNewest(t, nil)
	const holds = command.MaxHistoryPerLock + 8
	for range holds {
		s.want(200, "POST", "/v1/locks/cron/acquire", `{"ttl_ms":100}`)
		s.node.Advance(time.Second)
	}
	waiters, cursor, last := map[any]bool{}, "", map[string]any{}
	for page := 0; page == 0 || cursor != ""; page++ {
		body := s.want(200, "GET", "/v1/locks/cron/history?count=15&cursor="+cursor, "").body
		for _, row := range body["history"].([]any) {
			if last = row.(map[string]any); waiters[last["waiter"]] || last["reason"] != "expired" {
				t.Fatalf("page %d: %v", page, row)
			}
			waiters[last["waiter"]] = true
		}
		cursor = body["cursor"].(string)
	}
	if len(waiters) != holds || last["mode"] != "" {
		t.Errorf("%d holds, of which the oldest is %v", len(waiters), last)
	}
	s.expect(s.want(200, "GET", "/v1/locks/cron/history?since_unix_ms=99999999999999", ""),
		"[]", "history")
	s.want(400, "GET", "/v1/overruns?cursor=bm8", "")
}
