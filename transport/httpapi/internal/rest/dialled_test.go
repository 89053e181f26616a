package rest

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/coordd/coordd/transport/resp"
)

// openDialled starts a service that sends its commands to the Redis server through Dial.
func openDialled(t *testing.T, change func(*resp.Config)) *service {
	t.Helper()
	return openAs(t, change, func(s *resp.Server) Config { return Config{Dial: s.Dial} })
}

// Programs that set Config.Dial get the same responses.
func TestDialConfigServesRequests(t *testing.T) {
	s := openDialled(t, nil)
	listener := s.listen(t.Context(), "/v1/events?name=job")
	listener.next()
	id, with := s.session()
	grant := s.want(200, "POST", "/v1/locks/job/acquire", `{"session":"`+id+`"}`, with...)
	_, began := listener.event()
	if began["type"] != "began" || began["token"] != grant.text("token") {
		t.Errorf("unexpected event: %v", began)
	}
	held := s.refuse(409, "held", "POST", "/v1/locks/job/acquire", `{"ttl_ms":5000}`)
	if details, _ := held.body["details"].(map[string]any); details["session"] != id {
		t.Errorf("held: %v", held.body)
	}
	waiting := s.later(t.Context(), "/v1/locks/job/acquire", `{"ttl_ms":60000,"wait_ms":60000}`)
	s.queued("job", 1)
	s.want(204, "DELETE", "/v1/sessions/"+id, "", with...)
	if next := <-waiting; next.status != 200 || next.text("name") != "job" {
		t.Errorf("the waiter got %d %v", next.status, next.body)
	}
	s.refuse(400, "bad_request", "GET", "/v1/events?after=x", "", "Accept", "text/event-stream")
}

func TestDialConfigAuthenticates(t *testing.T) {
	s := openDialled(t, func(config *resp.Config) {
		config.Users = []resp.User{{Name: "app", Passwords: []string{"one"}}}
	})
	s.refuse(401, "no_auth", "GET", "/v1/locks", "")
	s.refuse(401, "wrong_password", "GET", "/v1/locks", "", "Authorization", basic("app", "two"))
	s.want(200, "GET", "/v1/locks", "", "Authorization", basic("app", "one"))
}

func basic(name, password string) string {
	request := http.Request{Header: http.Header{}}
	request.SetBasicAuth(name, password)
	return request.Header.Get("Authorization")
}

func TestDialConfigShutdown(t *testing.T) {
	s := openDialled(t, func(config *resp.Config) { config.Node = forgetful{config.Node} })
	lost, _ := s.listen(t.Context(), "/v1/events?after=1-0").event()
	if lost.event != "events-lost" || lost.id != "" {
		t.Errorf("%+v", lost)
	}
	listener := s.listen(t.Context(), "/v1/events?after=5-0")
	listener.next()
	if err := s.door.Shutdown(t.Context()); err != nil {
		t.Fatal(err)
	}
	if m, more := listener.next(); more {
		t.Errorf("event after shutdown: %+v", m)
	}
	s.refuse(503, "shutting_down", "GET", "/v1/locks", "")
}

// list makes a request that needs one connection.
func list(t *testing.T, api *API) *httptest.ResponseRecorder {
	t.Helper()
	recorder := httptest.NewRecorder()
	request := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/v1/locks", nil)
	api.ServeHTTP(recorder, request)
	return recorder
}

// silent reads a whole command or part of one, and closes the connection without a reply.
func silent(whole bool) func(context.Context, net.Addr) (net.Conn, error) {
	return func(context.Context, net.Addr) (net.Conn, error) {
		ours, theirs := net.Pipe()
		go func() {
			defer theirs.Close()
			buffer := make([]byte, 1<<10)
			if _, err := theirs.Read(buffer); err != nil { // HELLO
				return
			}
			if _, err := theirs.Write([]byte("%0\r\n")); err != nil {
				return
			}
			if !whole {
				buffer = buffer[:5]
			}
			_, _ = theirs.Read(buffer)
		}()
		return ours, nil
	}
}

// Only a command that was sent completely can have run.
func TestBrokenConnectionStatus(t *testing.T) {
	for whole, want := range map[bool]int{true: 504, false: 503} {
		if response := list(t, New(Config{Dial: silent(whole)})); response.Code != want {
			t.Errorf("whole %v: %d %s, want %d", whole, response.Code, response.Body, want)
		}
	}
	refuses := func(context.Context, net.Addr) (net.Conn, error) {
		return nil, errors.New("the server is closed")
	}
	response := list(t, New(Config{Dial: refuses}))
	if response.Code != http.StatusServiceUnavailable {
		t.Errorf("when Dial fails: %d %s", response.Code, response.Body)
	}
}
