package admin

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/coordd/coordd/transport"
)

func TestProbeHTTP(t *testing.T) {
	serve := func(handle http.HandlerFunc) string {
		server := httptest.NewServer(handle)
		t.Cleanup(server.Close)
		return server.Listener.Addr().String()
	}
	healthy := serve(func(http.ResponseWriter, *http.Request) {})
	failing := serve(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusServiceUnavailable)
	})
	silent := serve(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	const unreachable = "127.0.0.1:0"
	for name, c := range map[string]struct {
		addresses         []string
		isLocal, warns    bool
		membersWithFaults int
	}{
		"healthy or off":      {[]string{healthy, ""}, true, false, 0},
		"out of order":        {[]string{healthy, failing, silent, unreachable}, true, false, 3},
		"behind a firewall":   {[]string{unreachable, unreachable}, true, true, 0},
		"loopback of another": {[]string{failing}, false, false, 0},
	} {
		var members []memberHealth
		for _, address := range c.addresses {
			members = append(members,
				memberHealth{Member: transport.Member{HTTPAddress: address}, State: memberReady})
		}
		err := probeHTTP(t.Context(), members, nil, c.isLocal)
		if problems := memberProblems(members); len(problems) != c.membersWithFaults ||
			(err != nil) != c.warns {
			t.Errorf("%s: got %q and %v", name, problems, err)
		}
	}
}
