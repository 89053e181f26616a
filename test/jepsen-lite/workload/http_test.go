//go:build integration

package workload

import (
	"encoding/json"
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coordd/coordd/test/jepsen-lite/history"
)

// received is a request that a fake node received.
type received struct {
	path string
	body map[string]any
}

// httpNode starts a fake node that sends the given responses in order. An empty one aborts the
// connection.
func httpNode(t *testing.T, record func(received), responses ...string) (address string) {
	t.Helper()
	var mu sync.Mutex
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		body := map[string]any{}
		if err := json.NewDecoder(r.Body).Decode(&body); err != nil {
			t.Error(err)
		}
		record(received{r.URL.EscapedPath(), body})
		if len(responses) == 0 || responses[0] == "" {
			responses = responses[min(1, len(responses)):]
			panic(http.ErrAbortHandler)
		}
		status := http.StatusOK
		if strings.Contains(responses[0], `"code":"no_leader"`) {
			status = http.StatusServiceUnavailable
		} else if strings.Contains(responses[0], `"code"`) {
			status = http.StatusConflict
		}
		w.WriteHeader(status)
		_, _ = io.WriteString(w, responses[0])
		responses = responses[1:]
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestHTTPRetryKeepsRequestNumber(t *testing.T) {
	const (
		grant    = `{"token":"7","waiter":"7-0","remaining_ms":2000}`
		held     = `{"code":"held","definite":true,"details":{"token":"5"}}`
		noLeader = `{"code":"no_leader","definite":true}`
	)
	for name, c := range map[string]struct {
		first, second []string
		want          history.Type
		value         string
	}{
		"granted":                       {[]string{grant}, nil, history.OK, ""},
		"granted on retry":              {[]string{""}, []string{grant}, history.OK, ""},
		"granted by another node":       {[]string{noLeader}, []string{grant}, history.OK, ""},
		"refused":                       {[]string{held}, nil, history.Fail, "5"},
		"refused by another node":       {[]string{noLeader}, []string{held}, history.Fail, "5"},
		"refused after a lost answer":   {[]string{""}, []string{held}, history.Info, "5"},
		"never answered by either node": {nil, nil, history.Info, ""},
	} {
		var mu sync.Mutex // a request whose response is lost may still be running
		var all []received
		record := func(one received) {
			mu.Lock()
			defer mu.Unlock()
			all = append(all, one)
		}
		var log strings.Builder
		env := &Surroundings{
			Process: "c1", TTL: 2 * time.Second, Patience: 300 * time.Millisecond,
			Writer: history.NewWriter(&log),
		}
		env.HTTP.Client = &http.Client{}
		env.HTTP.Addresses = []string{httpNode(t, record, c.first...), httpNode(t, record, c.second...)}
		actor := NewActor(env, "http", 0)
		actor.Random = rand.New(rand.NewPCG(1, 1))
		session := &httpSession{Actor: actor, id: "3-0", secret: "s"}
		session.lock(t.Context())
		events, err := history.Read(strings.NewReader(log.String()))
		if err != nil || len(events) < 2 {
			t.Fatalf("%s: %v, %v", name, events, err)
		}
		end := events[1]
		if end.Type != c.want || end.Value != c.value || (end.Token == 7) != (c.want == history.OK) {
			t.Errorf("%s: it ended as %+v", name, end)
		}
		mu.Lock()
		seen := slices.Clone(all)
		mu.Unlock()
		if !strings.HasPrefix(seen[0].path, "/v1/locks/http%2F") {
			t.Errorf("%s: unexpected path %s", name, seen[0].path)
		}
		for _, one := range seen {
			if strings.HasSuffix(one.path, "/acquire") && one.body["request"] != 1.0 {
				t.Errorf("%s: the retry has request number %v", name, one.body["request"])
			}
		}
	}
}

func TestHTTPLeaseStartsAtSendTime(t *testing.T) {
	var log strings.Builder
	env := &Surroundings{TTL: 2 * time.Second, Writer: history.NewWriter(&log)}
	env.HTTP.Client = &http.Client{}
	slow := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		time.Sleep(100 * time.Millisecond)
		_, _ = io.WriteString(w, `{"token":"7","waiter":"7-0","remaining_ms":500}`)
	}))
	defer slow.Close()
	env.HTTP.Addresses = []string{slow.URL}
	session := &httpSession{Actor: NewActor(env, "http", 0), id: "3-0"}
	session.lock(t.Context())
	events, err := history.Read(strings.NewReader(log.String()))
	if err != nil || len(events) < 2 {
		t.Fatalf("%v, %v", events, err)
	}
	if latest := events[0].At + int64(500*time.Millisecond); events[1].Until > latest {
		t.Errorf("the client relies on the lock %v longer than its lease",
			time.Duration(events[1].Until-latest))
	}
}

func TestUnsentRequestIsDefiniteFailure(t *testing.T) {
	session := &httpSession{Actor: &Actor{Surroundings: &Surroundings{}}}
	session.HTTP.Client = &http.Client{}
	session.HTTP.Addresses = []string{"http://127.0.0.1:1"}
	_, err := session.once(t.Context(), http.MethodPost, "/v1/sessions", map[string]any{})
	if !neverSent(err) || httpOutcome(false, err) != history.Fail {
		t.Errorf("a refused connection counts as %s: %v", httpOutcome(false, err), err)
	}
	if lost := errors.New("EOF"); httpOutcome(true, lost) != history.Info {
		t.Error("a lost response counts as a known outcome")
	}
}
