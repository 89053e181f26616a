package serve

import (
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"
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

func TestOverrunsHideForeignNamesClientsAndValues(t *testing.T) {
	t.Parallel()
	s := serveUsers(t, "user alice:x\nlimit alice names t:1: shared:\n"+
		"user payroll:x\nlimit payroll names t:2: shared:\n"+
		"user auditor:x\nlimit auditor commands lock.overruns lock.history\n", io.Discard)
	do := func(line string) int64 {
		return s.command(t, []string{"AUTH", "payroll", "x"}, strings.Fields(line)).Integer
	}
	for _, key := range []string{"t:2:job", "shared:job"} {
		do("SET " + key + " secret NX PX 1")
		for do("EXISTS "+key) == 1 {
			time.Sleep(time.Millisecond)
		}
		do("DELEX " + key + " IFEQ secret")
	}
	for _, test := range []struct{ user, path, want string }{
		{"payroll", "/v1/overruns", "t:2:job t:* shared:job payroll secret"},
		{"alice", "/v1/overruns", "shared:job secret"},
		{"alice", "/v1/overruns?match=t:2:*", ""},
		{"alice", "/v1/locks/shared:job/history", "shared:job secret"},
		{"auditor", "/v1/overruns", "t:2:job t:* shared:job payroll"},
		{"auditor", "/v1/locks/shared:job/history", "shared:job payroll"},
	} {
		status, body := s.get(t, test.path, test.user)
		shown := slices.DeleteFunc(strings.Fields("t:2:job t:* shared:job payroll secret"),
			func(text string) bool { return !strings.Contains(body, text) })
		if status != http.StatusOK || strings.Join(shown, " ") != test.want {
			t.Errorf("GET %s as %s shows %q: %d %s", test.path, test.user, shown, status, body)
		}
	}
}
