package rest

import (
	"fmt"
	"strconv"
	"testing"
	"time"
)

func TestForceUnlockWithFingerprint(t *testing.T) {
	t.Parallel()
	s := openNewest(t, nil)
	const path = "/v1/locks/job/force-unlock"
	body := func(value string) string {
		return `{"reason":"stuck","now":true,"fingerprint":` + value + `}`
	}
	inspect := func() string {
		return strconv.Quote(s.want(200, "GET", "/v1/locks/job/inspect", "").text("fingerprint"))
	}
	redis := s.dialRedis("SET job first NX PX 60000")
	outdated := inspect()
	redis.send("DEL job", "SET job second NX PX 60000")
	s.refuse(409, "conflict", "POST", path, body(outdated))
	for _, malformed := range []string{`""`, `"12"`, `"12-0"`, `"x.1-0"`, `12`, `null`} {
		s.want(400, "POST", path, body(malformed))
	}
	current := inspect()
	s.want(200, "POST", path, body(current))
	s.refuse(409, "not_held", "POST", path, body(current))
}

func TestForcingRedisKeyNeedsNow(t *testing.T) {
	t.Parallel()
	s := openNewest(t, nil)
	s.dialRedis("SET job first NX PX 60000")
	s.want(400, "POST", "/v1/locks/job/force-unlock", `{"reason":"stuck"}`)
	s.want(200, "POST", "/v1/locks/job/force-unlock", `{"reason":"stuck","now":true}`)
}

func TestInspectListsOtherNamesOfMultiLock(t *testing.T) {
	t.Parallel()
	s := openNewest(t, nil)
	s.want(200, "POST", "/v1/multilocks/acquire", `{"names":["a","b","c"],"ttl_ms":60000}`)
	lock := s.want(200, "GET", "/v1/locks/b/inspect", "")
	if names := fmt.Sprint(lock.body["other_names"]); names != "[a c]" ||
		lock.number("other_names_total") != 2 {
		t.Errorf("got %v", lock.body)
	}
	if since := time.UnixMilli(lock.number("since_unix_ms")); time.Since(since).Abs() > time.Minute {
		t.Errorf("it is held since %v", since)
	}
}
