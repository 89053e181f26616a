package serve

import (
	"io"
	"net/http"
	"strings"
	"testing"
)

const chromiumAgent = "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) " +
	"Chrome/156.0.0.0 Safari/537.36"

// A page whose host name has been pointed at a node could otherwise read the replies.
func TestBrowsersCannotReadUnderForeignHostName(t *testing.T) {
	t.Parallel()
	s := serveUsers(t, "", io.Discard)
	for _, client := range []struct {
		name    string
		refused bool
		headers []string
	}{
		{"Chromium", true, []string{"User-Agent", chromiumAgent, "Accept-Language", "en-US,en;q=0.9"}},
		{"browser without languages", true, []string{"User-Agent", chromiumAgent}},
		{"page that sets headers", true, []string{"User-Agent", "curl/8", "Accept-Language", ""}},
		{"browser behind a TLS proxy", true, []string{
			"Accept-Language", "*", "Sec-Fetch-Mode", "cors", "Sec-Fetch-Site", "same-origin",
		}},
		{"Go", false, nil},
		{"Prometheus", false, []string{"User-Agent", "Prometheus/3.5.0"}},
		{"PowerShell", false, []string{"User-Agent", "Mozilla/5.0 (Windows NT) WindowsPowerShell/5.1"}},
		{"Node.js", false, []string{
			"User-Agent", "node", "Accept-Language", "*", "Sec-Fetch-Mode", "cors",
		}},
	} {
		for path, open := range map[string]bool{
			"/v1/locks/job": false, "/v1/events": false, "/status": false, "/metrics": false, "/": false,
			"/livez": true, "/readyz": true,
		} {
			status, body := s.get(t, path, "", append(client.headers, "Host", "example.test:7480")...)
			refused := status == http.StatusForbidden && strings.Contains(body, "--http-allowed-hosts")
			if want := client.refused && !open; refused != want || !want && status != http.StatusOK {
				t.Errorf("%s gets %d for %s: %.200s", client.name, status, path, body)
			}
		}
	}
}

func TestBrowsersMayUseAllowedHostNames(t *testing.T) {
	t.Parallel()
	listed := serveUsers(t, "", io.Discard,
		"--http-allowed-hosts", "Console.test,two.test:80", "--advertise-http-addr", "n1.test:7480")
	for host, want := range map[string]int{
		"localhost:1": 200, "127.0.0.1": 200, "[::1]:1": 200, "console.test:1": 200, "two.test.": 200,
		"n1.test:7480": 200, "example.test": 403, "a.console.test": 403,
	} {
		got, _ := listed.get(t, "/v1/locks", "", "Host", host, "User-Agent", chromiumAgent)
		if got != want {
			t.Errorf("Host %s: got status %d, want %d", host, got, want)
		}
	}
	for user, s := range map[string]testNode{
		"":    serveUsers(t, "", io.Discard, "--http-allowed-hosts", "*"),
		"ops": serveUsers(t, "operator ops:x\n", io.Discard),
	} {
		got, body := s.get(t, "/status", user, "Host", "example.test", "User-Agent", chromiumAgent)
		if got != http.StatusOK {
			t.Errorf("user %q: got status %d: %s", user, got, body)
		}
	}
}
