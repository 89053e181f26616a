package rest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/access"
	"github.com/coordd/coordd/internal/native"
)

// join makes a session a worker of a pool. There is no route for it.
func (s *service) join(pool, worker, id, secret string) {
	s.t.Helper()
	s.native("POOL.JOIN", pool, worker, "SESSION", id, secret, "ZONE", "north",
		"ADDRESS", "10.0.0.1:80")
}

// native runs a native command, which must succeed.
func (s *service) native(words ...string) {
	s.t.Helper()
	request := s.request(s.t.Context(), "GET", "/", "")
	executor, leave, p := s.api.admit(request, words)
	if p != nil {
		s.t.Fatal(p.Message)
	}
	defer leave()
	answer := executor.execute(s.t.Context(), words)
	if answer.IsError() {
		s.t.Fatalf("%s: %s", words[0], answer.Text)
	}
}

// pools asks for every answer about pools.
func (s *service) pools(id string, with []string) {
	s.t.Helper()
	made := s.want(200, "PUT", "/v1/pools/orders", `{"partitions":8,"zones":"apart","debounce_ms":0,"drain_ms":1000,"moves":2}`)
	if made.number("partitions") != 8 || made.text("zones") != "apart" || made.number("free") != 8 {
		s.t.Errorf("made: %v", made.body)
	}
	empty := s.want(200, "GET", "/v1/pools/orders/table", "")
	if rows, _ := empty.body["changes"].([]any); empty.body["delta"] != false || len(rows) != 0 {
		s.t.Errorf("an empty table: %v", empty.body)
	}
	s.join("orders", "w1", id, with[1])
	info := s.want(200, "GET", "/v1/pools/orders", "")
	if workers := fmt.Sprint(info.body["workers"]); !strings.Contains(workers, "worker:w1") || info.number("owned") != 8 {
		s.t.Errorf("info: %v", info.body)
	}
	if list := s.want(200, "GET", "/v1/pools", ""); !strings.Contains(fmt.Sprint(list.body["pools"]), "name:orders") {
		s.t.Errorf("list: %v", list.body)
	}
	whole := s.want(200, "GET", "/v1/pools/orders/table", "")
	row, _ := whole.body["changes"].([]any)[0].(map[string]any)
	if token, _ := row["token"].(string); row["owner"] != "w1" || token == "" || row["state"] != "owned" || fmt.Sprint(whole.body["workers"]) != "[map[address:10.0.0.1:80 worker:w1 zone:north]]" {
		s.t.Errorf("table: %v", whole.body)
	}
	same := s.want(200, "GET", fmt.Sprintf("/v1/pools/orders/table?since=%d&incarnation=%s&block_ms=1", whole.number("version"), made.text("incarnation")), "")
	if workers, there := same.body["workers"]; same.body["delta"] != true || workers != nil || !there {
		s.t.Errorf("what is new since then: %v", same.body)
	}
	owner := s.want(200, "GET", "/v1/pools/orders/owner?key=a%2Fb", "")
	if owner.text("address") != "10.0.0.1:80" || owner.text("token") != row["token"] {
		s.t.Errorf("the owner: %v", owner.body)
	}
	e := s.want(200, "GET", "/v1/pools/orders/explain?key=a%2Fb", "")
	if e.text("owner") != "w1" || e.text("state") != "owned" || e.text("token") != row["token"] || !strings.Contains(e.text("text"), `"a/b"`) {
		s.t.Errorf("explained: %v", e.body)
	}
	s.want(204, "POST", "/v1/pools/orders/pin", `{"partition":3,"worker":"w2"}`)
	s.want(204, "POST", "/v1/pools/orders/pin", `{"partition":3,"worker":""}`)
	s.want(204, "POST", "/v1/pools/orders/park", `{"partition":3,"reason":"a bad record"}`)
	parked := func() string {
		return fmt.Sprint(s.want(200, "GET", "/v1/pools/orders/table", "").body["parked"])
	}
	list := fmt.Sprint(s.want(200, "GET", "/v1/pools/orders", "").body["parked_partitions"])
	if parked() != "[3]" || !strings.Contains(list, "reason:a bad record") {
		s.t.Errorf("the table has %s as parked, and the pool %s", parked(), list)
	}
	s.want(204, "POST", "/v1/pools/orders/resume", `{"partition":3}`)
	if parked() != "<nil>" {
		s.t.Errorf("parked after the resume: %s", parked())
	}
	var actions []string
	for _, row := range s.want(200, "GET", "/v1/events?after=0-0", "").body["events"].([]any) {
		if e := row.(map[string]any); e["type"] == "pool_partition" {
			actions = append(actions, fmt.Sprintf("%v %v %v", e["reason"], e["partition"], e["why"]))
		}
	}
	const wantActions = "pinned 3 ,unpinned 3 ,parked 3 a bad record,resumed 3 a bad record"
	if got := strings.Join(actions, ","); got != wantActions {
		s.t.Errorf("the events of partitions are %q", got)
	}
	if altered := s.want(200, "POST", "/v1/pools/orders/alter", `{"moves":4}`); altered.number("moves") != 4 || altered.text("zones") != "apart" {
		s.t.Errorf("altered: %v", altered.body)
	}
	s.refuse(409, "pool_busy", "DELETE", "/v1/pools/orders?incarnation="+made.text("incarnation"), "")
	if evicted := s.want(200, "POST", "/v1/pools/orders/evict", `{"worker":"w1","reason":"over","now":true}`); evicted.number("partitions") != 8 {
		s.t.Errorf("evicted: %v", evicted.body)
	}
	s.want(204, "DELETE", "/v1/pools/orders?incarnation="+made.text("incarnation"), "")
	s.want(204, "DELETE", "/v1/pools/orders?incarnation="+made.text("incarnation"), "")
}

func TestWrongPoolRequests(t *testing.T) {
	s := open(t, nil)
	s.refuse(404, "no_pool", "GET", "/v1/pools/p", "")
	s.refuse(404, "no_pool", "GET", "/v1/pools/p/table", "")
	s.want(200, "PUT", "/v1/pools/p", `{"partitions":4}`)
	s.want(200, "PUT", "/v1/pools/p", `{"partitions":4}`)
	s.refuse(409, "pool_exists", "PUT", "/v1/pools/p", `{"partitions":5}`)
	s.refuse(400, "bad_request", "PUT", "/v1/pools/p", `{"zones":"near"}`)
	s.refuse(400, "bad_request", "POST", "/v1/pools/p/alter", `{"partitions":8}`)
	s.refuse(400, "bad_request", "POST", "/v1/pools/p/evict", `{"worker":"w"}`)
	s.refuse(400, "bad_request", "POST", "/v1/pools/p/pin", `{"partition":1}`)
	s.refuse(400, "bad_request", "POST", "/v1/pools/p/park", `{"partition":1}`)
	s.refuse(400, "bad_request", "POST", "/v1/pools/p/park", `{"partition":4,"reason":"r"}`)
	s.refuse(400, "bad_request", "POST", "/v1/pools/p/resume", `{}`)
	s.refuse(404, "no_pool", "POST", "/v1/pools/q/resume", `{"partition":1}`)
	s.refuse(400, "bad_request", "GET", "/v1/pools/p/explain", "")
	s.refuse(400, "bad_request", "DELETE", "/v1/pools/p", "")
	s.refuse(400, "bad_request", "GET", "/v1/pools/p/table?since=4", "")
	s.refuse(410, "no_worker", "POST", "/v1/pools/p/evict", `{"worker":"w","reason":"r"}`)
}

func TestPoolPolicyAndLoad(t *testing.T) {
	s := open(t, nil)
	s.refuse(400, "bad_request", "PUT", "/v1/pools/p", `{"balance":"evenly"}`)
	s.refuse(400, "bad_request", "PUT", "/v1/pools/p", `{"report_ms":99}`)
	made := s.want(200, "PUT", "/v1/pools/p",
		`{"partitions":4,"debounce_ms":0,"warmup_ms":60000,"balance":"load"}`)
	if made.number("warmup_ms") != 60000 || made.number("report_ms") != 10000 {
		t.Errorf("created: %v", made.body)
	}
	altered := s.want(200, "POST", "/v1/pools/p/alter", `{"tolerance":25}`)
	if altered.number("tolerance") != 25 || altered.text("balance") != "load" {
		t.Errorf("altered: %v", altered.body)
	}
	id, with := s.session()
	s.join("p", "w1", id, with[1])
	s.native("POOL.REPORT", "p", "w1", "SESSION", id, with[1], "1", "30", "2", "70", "3", "0")
	s.join("p", "w2", id, with[1])
	info := s.want(200, "GET", "/v1/pools/p", "")
	const hottest = "[map[load:70 partition:2 worker:w1] map[load:30 partition:1 worker:w1]]"
	if fmt.Sprint(info.body["hottest"]) != hottest || info.number("preparing") != 2 ||
		!strings.Contains(fmt.Sprint(info.body["workers"]), "load:100") {
		t.Errorf("info: %v", info.body)
	}
	table := s.want(200, "GET", "/v1/pools/p/table", "")
	if next := fmt.Sprint(table.body["preparing"]); strings.Count(next, "worker:w2") != 2 {
		t.Errorf("the next owners are %s", next)
	}
}

// What changes a pool is for operators; making one and looking is not.
func TestPoolsAndOperators(t *testing.T) {
	s := open(t, func(config *native.Config) {
		config.Users = []access.User{
			{Name: "app", Passwords: []string{"one"}},
			{Name: "ops", Passwords: []string{"two"}, Operator: true},
		}
	})
	basic := func(name, password string) []string {
		r := s.request(t.Context(), "GET", "/", "")
		r.SetBasicAuth(name, password)
		return []string{"Authorization", r.Header.Get("Authorization")}
	}
	app, ops := basic("app", "one"), basic("ops", "two")
	incarnation := s.want(200, "PUT", "/v1/pools/p", `{}`, app...).text("incarnation")
	s.want(200, "GET", "/v1/pools/p", "", app...)
	for path, body := range map[string]string{"alter": `{"moves":1}`, "pin": `{"partition":1,"worker":"w"}`, "evict": `{"worker":"w","reason":"r"}`} {
		s.refuse(403, "no_permission", "POST", "/v1/pools/p/"+path, body, app...)
	}
	s.refuse(403, "no_permission", "DELETE", "/v1/pools/p?incarnation="+incarnation, "", app...)
	s.want(204, "DELETE", "/v1/pools/p?incarnation="+incarnation, "", ops...)
}

// A table that is waited for comes when something has changed.
func TestAPoolTableIsWaitedFor(t *testing.T) {
	s := open(t, nil)
	made := s.want(200, "PUT", "/v1/pools/p", `{"partitions":4,"debounce_ms":0}`)
	id, with := s.session()
	got := make(chan answered, 1)
	go func() {
		got <- s.do("GET", fmt.Sprintf("/v1/pools/p/table?since=%d&incarnation=%s&block_ms=60000", made.number("version"), made.text("incarnation")), "")
	}()
	s.join("p", "w", id, with[1])
	select {
	case table := <-got:
		if rows, _ := table.body["changes"].([]any); len(rows) != 4 || table.body["delta"] != true {
			t.Errorf("after a join: %v", table.body)
		}
	case <-time.After(patience):
		t.Error("nothing came")
	}
}
