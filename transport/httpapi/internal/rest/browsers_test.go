package rest

import (
	"testing"

	"github.com/coordd/coordd/internal/access"
	"github.com/coordd/coordd/internal/native"
)

// Cross-origin browser requests cannot change state.
func TestCrossOriginWritesAreRejected(t *testing.T) {
	s := open(t, nil)
	const body = `{"ttl_ms":60000}`
	s.refuse(403, "cross_origin", "POST", "/v1/locks/job/acquire", body,
		"Sec-Fetch-Site", "cross-site", "Origin", "https://other.example")
	s.refuse(403, "cross_origin", "POST", "/v1/locks/job/acquire", body,
		"Origin", "https://other.example")
	s.refuse(403, "cross_origin", "DELETE", "/v1/sessions/1-0", "",
		"Sec-Fetch-Site", "same-site", "Origin", "http://127.0.0.1:1", SecretHeader, "x")
	s.want(200, "GET", "/v1/locks", "", "Sec-Fetch-Site", "cross-site")
	s.want(200, "POST", "/v1/locks/job/acquire", body,
		"Sec-Fetch-Site", "same-origin", "Origin", s.server.URL)
	s.want(200, "POST", "/v1/locks/other/acquire", body) // not a browser
}

// A site that points its name at this machine has the same origin as far as the browser knows.
func TestDNSRebindingIsRejectedWithoutUsers(t *testing.T) {
	status := func(s *service, host string, headers ...string) int {
		t.Helper()
		request := s.request(t.Context(), "POST", "/v1/check",
			`{"checks":[{"name":"job","hold":"1"}]}`, headers...)
		request.Host = host
		request.Header.Set("Origin", "http://"+host)
		response, err := s.server.Client().Do(request)
		if err != nil {
			t.Fatal(err)
		}
		return s.read(response).status
	}
	s := open(t, nil)
	for host, want := range map[string]int{
		"localhost:7480": 200, "127.0.0.1:7480": 200, "[::1]:7480": 200, "coordd.localhost": 200,
		"rebound.example:7480": 403, "localhost.example": 403,
	} {
		if got := status(s, host); got != want {
			t.Errorf("Host %s: got status %d, want %d", host, got, want)
		}
	}
	withUsers := open(t, func(config *native.Config) {
		config.Users = []access.User{{Name: "ops", Passwords: []string{"two"}, Operator: true}}
	})
	if got := status(withUsers, "coordd.example", withUsers.as("ops", "two")...); got != 200 {
		t.Errorf("a host name with users configured: got status %d, want 200", got)
	}
}

// A browser that receives a Basic challenge prompts for a password and caches it.
func TestScriptsGetNoBasicChallenge(t *testing.T) {
	s := open(t, func(config *native.Config) {
		config.Users = []access.User{{Name: "ops", Passwords: []string{"two"}, Operator: true}}
	})
	for requestedWith, want := range map[string]string{
		"": `Basic realm="coordd"`, "XMLHttpRequest": `X-Basic realm="coordd"`,
	} {
		refused := s.refuse(401, "no_auth", "GET", "/v1/locks", "", "X-Requested-With", requestedWith)
		if got := refused.header.Get("WWW-Authenticate"); got != want {
			t.Errorf("X-Requested-With %q is challenged with %q, want %q", requestedWith, got, want)
		}
	}
}
