package rest

import (
	"strconv"
	"testing"
)

func TestForceUnlockWithFingerprint(t *testing.T) {
	t.Parallel()
	s := openNewest(t, nil)
	const path = "/v1/locks/job/force-unlock"
	body := func(value string) string { return `{"reason":"stuck","fingerprint":` + value + `}` }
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
