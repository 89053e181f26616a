package serve

import (
	"io"
	"net/http"
	"strings"
	"testing"
)

// get requests a path with the given headers, of which Host is one. user's password is x.
func (s testNode) get(t *testing.T, path, user string, headers ...string) (int, string) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+s.http+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i < len(headers); i += 2 {
		request.Header.Set(headers[i], headers[i+1])
	}
	request.Host = request.Header.Get("Host")
	if user != "" {
		request.SetBasicAuth(user, "x")
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response.StatusCode, string(body)
}

func TestHTTPHidesForeignSessions(t *testing.T) {
	t.Parallel()
	s := serveUsers(t, "user a:x\nlimit a names a:\nuser b:x\nlimit b names b:\n", io.Discard)
	id, _ := s.command(t, []string{"AUTH", "b", "x"},
		strings.Fields("SESSION.OPEN PX 600000 NAME payroll")).Lookup("session")
	for _, path := range []string{"/v1/sessions", "/v1/sessions/" + string(id.Text)} {
		for user, want := range map[string]bool{"a": false, "b": true} {
			status, body := s.get(t, path, user)
			if status != http.StatusOK || strings.Contains(body, "payroll") != want {
				t.Errorf("GET %s as %s: %d %s", path, user, status, body)
			}
		}
	}
}
