package serve

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/internal/testkit/respclient"
	"github.com/coordd/coordd/transport/httpapi"
	"github.com/coordd/coordd/transport/resp/wire"
)

// accessRoles are the roles of testdata/access/table.txt, in order of increasing rights.
var accessRoles = []string{"anyone", "reader", "user", "operator"}

// accessRow is one request of the table.
type accessRow struct {
	minRole  int  // index into accessRoles
	allNames bool // refused to users with restricted names
	sentinel bool // also allowed without a password, unless --sentinel-auth is set
	request  string
}

func readAccessTable(t *testing.T) (rows []accessRow) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", "access", "table.txt"))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		role, request, _ := strings.Cut(line, " ")
		role, allNames := strings.CutSuffix(role, "*")
		role, sentinel := strings.CutSuffix(role, "?")
		minRole := slices.Index(accessRoles, role)
		if minRole < 0 {
			t.Fatalf("there is no role %q", role)
		}
		rows = append(rows, accessRow{minRole, allNames, sentinel, strings.TrimSpace(request)})
	}
	return rows
}

// path returns the path of an HTTP request, or "" for a command.
func (r accessRow) path() string {
	_, rest, _ := strings.Cut(r.request, " ")
	path, _, _ := strings.Cut(rest, " ")
	if !strings.HasPrefix(path, "/") {
		return ""
	}
	return path
}

// testNode holds the addresses of a node started by Run.
type testNode struct{ redis, http string }

// serveUsers runs a node until the test ends, with a users file unless users is empty.
func serveUsers(t testing.TB, users string, log io.Writer, more ...string) testNode {
	t.Helper()
	dir := t.TempDir()
	if users != "" {
		file := filepath.Join(dir, "users")
		if err := os.WriteFile(file, []byte(users), 0o600); err != nil {
			t.Fatal(err)
		}
		more = append([]string{"--users-file", file}, more...)
	}
	const free = "127.0.0.1:0"
	arguments := append([]string{
		"--json", "--data-dir", filepath.Join(dir, "data"), "--bootstrap-expect", "1",
		"--redis-addr", free, "--http-addr", free, "--peer-addr", free, "--gossip-addr", "off",
	}, more...)
	ctx, cancel := context.WithCancel(context.Background())
	read, write := io.Pipe()
	ended := make(chan error, 1)
	go func() {
		env := &cli.Env{Stdout: write, Stderr: log, Getenv: func(string) string { return "" }}
		err := Run(ctx, env, arguments)
		_ = write.Close()
		ended <- err
	}()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Errorf("the node failed: %v", err)
		}
	})
	lines := bufio.NewScanner(read)
	var listening listeningLine
	for lines.Scan() && !strings.Contains(lines.Text(), `"ready"`) {
		if err := json.Unmarshal(lines.Bytes(), &listening); err != nil {
			t.Fatal(err)
		}
	}
	go func() { _, _ = io.Copy(io.Discard, read) }()
	return testNode{listening.Redis, listening.HTTP}
}

// command sends commands on a new connection and returns the last reply.
func (s testNode) command(t *testing.T, commands ...[]string) wire.Value {
	t.Helper()
	conn, err := respclient.Dial(s.redis, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	var answer wire.Value
	for _, words := range commands {
		if answer, err = conn.Do(words...); err != nil {
			t.Fatalf("%q: %v", words, err)
		}
	}
	return answer
}

// fetch sends the request "METHOD path body" as a user, or anonymously if name is empty.
func (s testNode) fetch(t *testing.T, line, name, password string) *http.Response {
	t.Helper()
	method, rest, _ := strings.Cut(line, " ")
	path, body, _ := strings.Cut(rest, " ")
	request, err := http.NewRequestWithContext(t.Context(), method, "http://"+s.http+path,
		strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	if body != "" {
		request.Header.Set("Content-Type", "application/json")
	}
	if strings.Contains(body, `"session"`) || strings.Contains(path, "/sessions/") {
		request.Header.Set("Coordd-Session-Secret", "s")
	}
	if name != "" {
		request.SetBasicAuth(name, password)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	_ = response.Body.Close()
	return response
}

// verdict is the result of the access check for a request.
type verdict string

const (
	unauthenticated verdict = "unauthenticated"
	forbidden       verdict = "forbidden"
	admitted        verdict = "admitted"
)

// try sends a request of the table as a user.
func (s testNode) try(t *testing.T, request, name, password string) verdict {
	t.Helper()
	if (accessRow{request: request}).path() != "" {
		switch s.fetch(t, request, name, password).StatusCode {
		case http.StatusUnauthorized:
			return unauthenticated
		case http.StatusForbidden:
			return forbidden
		}
		return admitted
	}
	commands := [][]string{{"HELLO", "3", "AUTH", name, password}, strings.Fields(request)}
	if name == "" {
		commands = commands[1:]
	}
	text := string(s.command(t, commands...).Text)
	switch {
	case strings.Contains(text, "NOAUTH"):
		return unauthenticated
	case strings.Contains(text, "NOPERM"): // EXEC has it after EXECABORT
		return forbidden
	}
	return admitted
}

// Every command and route is tried with each role, and anonymously.
func TestEveryRequestNeedsItsRole(t *testing.T) {
	t.Parallel()
	s := serveUsers(t, "reader reader:r\nuser user:u\noperator operator:o\n", io.Discard)
	for _, row := range readAccessTable(t) {
		request := strings.ReplaceAll(row.request, "{}", "name")
		for as, role := range accessRoles {
			want, name, password := admitted, role, role[:1]
			if role == "anyone" {
				name, password = "", ""
			}
			switch {
			case row.sentinel:
			case row.minRole > as && role == "anyone":
				want = unauthenticated
			case row.minRole > as:
				want = forbidden
			}
			if got := s.try(t, request, name, password); got != want {
				t.Errorf("%s: %s is %s, want %s", request, role, got, want)
			}
		}
		got := s.try(t, request, "user", "wrong")
		if row.minRole > 0 && !row.sentinel && got != unauthenticated {
			t.Errorf("%s: a wrong password is %s", request, got)
		}
	}
}

func TestSentinelAuthRequiresPasswordForDiscovery(t *testing.T) {
	t.Parallel()
	s := serveUsers(t, "reader reader:r\n", io.Discard, "--sentinel-auth")
	rows := append(readAccessTable(t), accessRow{sentinel: true, request: "SUBSCRIBE +switch-master"})
	for _, row := range rows {
		if !row.sentinel {
			continue
		}
		for name, want := range map[string]verdict{"": unauthenticated, "reader": admitted} {
			if got := s.try(t, row.request, name, "r"); got != want {
				t.Errorf("%s: %q is %s, want %s", row.request, name, got, want)
			}
		}
	}
}

// Every request that carries a name enforces the user's name prefixes.
func TestEveryRequestChecksItsNames(t *testing.T) {
	t.Parallel()
	s := serveUsers(t, "user app:a\nlimit app names mine:\n", io.Discard)
	for _, row := range readAccessTable(t) {
		if row.minRole >= slices.Index(accessRoles, "operator") {
			continue
		}
		want := map[string]verdict{"mine:name": admitted, "other:name": admitted}
		if strings.Contains(row.request, "{}") {
			want["other:name"] = forbidden
		}
		for name, want := range want {
			if row.allNames {
				want = forbidden
			}
			request := strings.ReplaceAll(row.request, "{}", name)
			if got := s.try(t, request, "app", "a"); got != want {
				t.Errorf("%s is %s, want %s", request, got, want)
			}
		}
	}
}

// A user that may run one command is refused all others, including their HTTP routes.
func TestEveryRequestChecksItsCommand(t *testing.T) {
	t.Parallel()
	s := serveUsers(t, "operator ops:o\nlimit ops commands ping\n", io.Discard)
	free := []string{"HELLO 3", "CLIENT CAPA redirect", "PING", "GET /version", "GET /openapi.json"}
	for _, row := range readAccessTable(t) {
		want := forbidden
		if row.minRole == 0 || slices.Contains(free, row.request) {
			want = admitted
		}
		request := strings.ReplaceAll(row.request, "{}", "name")
		if got := s.try(t, request, "ops", "o"); got != want {
			t.Errorf("%s is %s, want %s", request, got, want)
		}
	}
}

// A command or route that is missing from the table has untested access rules.
func TestAccessTableIsComplete(t *testing.T) {
	t.Parallel()
	s := serveUsers(t, "operator operator:o\n", io.Discard)
	login := []string{"AUTH", "operator", "o"}
	missing := map[string]bool{}
	for _, category := range s.command(t, login, []string{"ACL", "CAT"}).Elements {
		words := []string{"ACL", "CAT", string(category.Text)}
		for _, name := range s.command(t, login, words).Elements {
			missing[string(name.Text)] = true
		}
	}
	for _, path := range httpapi.Routes {
		missing["GET "+path.Path] = true
	}
	missing["GET /openapi.json"] = true
	openAPI, err := os.ReadFile("../../../../docs/openapi.json")
	if err != nil {
		t.Fatal(err)
	}
	var document struct{ Paths map[string]map[string]any }
	if err := json.Unmarshal(openAPI, &document); err != nil {
		t.Fatal(err)
	}
	for path, operations := range document.Paths {
		for method := range operations {
			missing[strings.ToUpper(method)+" "+path] = true
		}
	}
	if len(missing) < 300 {
		t.Errorf("only %d commands and routes were found", len(missing))
	}
	for _, row := range readAccessTable(t) {
		found := false
		for name := range missing {
			if row.isFor(name) {
				delete(missing, name)
				found = true
			}
		}
		if !found {
			t.Errorf("%q matches no command or route, or is a duplicate", row.request)
		}
	}
	for name := range missing {
		t.Errorf("%s is not in testdata/access/table.txt", name)
	}
}

// isFor reports whether the row tries a command such as client|list, or a route such as
// GET /v1/locks/{name}.
func (r accessRow) isFor(name string) bool {
	method, pattern, isRoute := strings.Cut(name, " ")
	path, _, _ := strings.Cut(r.path(), "?")
	if !isRoute {
		words := strings.Fields(strings.ToLower(r.request))
		parts := strings.Split(name, "|")
		return path == "" && len(words) >= len(parts) && slices.Equal(words[:len(parts)], parts) &&
			(len(parts) > 1 || len(words) == 1 || !isContainer(name))
	}
	wanted, given := strings.Split(pattern, "/"), strings.Split(path, "/")
	return strings.HasPrefix(r.request, method+" ") && slices.EqualFunc(wanted, given,
		func(segment, text string) bool { return strings.HasPrefix(segment, "{") || segment == text })
}

// isContainer reports whether a command has subcommands, which have rows of their own.
func isContainer(name string) bool { return name == "command" }
