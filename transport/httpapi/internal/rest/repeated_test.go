package rest

import (
	"encoding/json"
	"strings"
	"testing"
)

// A retried acquire without a session returns the hold of the first attempt. It neither takes a
// second permit nor conflicts with its own lock.
func TestAcquireWithoutSessionIsIdempotent(t *testing.T) {
	s := open(t, nil)
	for path, extra := range map[string]string{
		"/v1/locks/job/acquire":       ``,
		"/v1/locks/news/acquire":      `, "mode": "shared"`,
		"/v1/semaphores/slot/acquire": `, "limit": 3`,
		"/v1/multilocks/acquire":      `, "names": ["a", "b"]`,
	} {
		body := `{"ttl_ms": 10000, "owner": "request-1"` + extra + `}`
		first := s.want(200, "POST", path, body)
		again := s.want(200, "POST", path, strings.Replace(body, "}", `, "wait_ms": 5000}`, 1))
		if first.text("waiter") != again.text("waiter") || first.text("token") != again.text("token") {
			t.Errorf("%s: a repeated acquire got %v, want %v", path, again.body, first.body)
		}
	}
	if slot := s.want(200, "GET", "/v1/locks/slot", ""); slot.number("used") != 1 {
		t.Errorf("%d permits are taken", slot.number("used"))
	}
	s.refuse(409, "held", "POST", "/v1/locks/job/acquire", `{"ttl_ms": 10000, "owner": "request-2"}`)
	s.refuse(409, "held", "POST", "/v1/locks/job/acquire", `{"ttl_ms": 10000}`)
	held := s.want(200, "GET", "/v1/locks/job", "")
	s.want(200, "POST", "/v1/locks/job/release", `{"hold": "`+held.text("token")+`"}`)
	s.want(200, "POST", "/v1/locks/job/acquire", `{"ttl_ms": 10000, "owner": "request-1"}`)
}

// Generated clients treat an integer without a format as 32 bits, which replicated time overflows
// after 25 days.
func TestEveryIntegerHas64Bits(t *testing.T) {
	var document any
	if err := json.Unmarshal(Document(), &document); err != nil {
		t.Fatal(err)
	}
	integers := 0
	var walk func(path string, value any)
	walk = func(path string, value any) {
		switch value := value.(type) {
		case map[string]any:
			if value["type"] == "integer" {
				integers++
				if value["format"] != "int64" {
					t.Errorf("%s has the format %v", path, value["format"])
				}
			}
			for key, child := range value {
				walk(path+"/"+key, child)
			}
		case []any:
			for _, child := range value {
				walk(path, child)
			}
		}
	}
	walk("", document)
	if integers < 50 {
		t.Errorf("only %d integers were found", integers)
	}
}
