package httpapi_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/coordd/coordd/internal/native"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/httpapi"
	"github.com/coordd/coordd/transport/transporttest"
)

// loadingNode fails to load its users while err is set.
type loadingNode struct {
	transport.Node
	err error
}

func (n *loadingNode) AwaitUsers(context.Context) error { return n.err }

func TestUnknownUserIsRetryableWhileUsersLoad(t *testing.T) {
	node := &loadingNode{Node: transporttest.NewFrozenNode()}
	service, err := native.New(native.Config{Node: node})
	if err != nil {
		t.Fatal(err)
	}
	handler := httpapi.NewServer(httpapi.Config{
		Node: node, Native: service,
		Authorize: func(*http.Request) bool { return false },
	}).Handler()
	for want, err := range map[int]error{
		http.StatusServiceUnavailable: context.DeadlineExceeded, http.StatusUnauthorized: nil,
	} {
		node.err = err
		for _, path := range []string{"/status", "/v1/locks/job"} {
			request, response := httptest.NewRequest(http.MethodGet, path, nil), httptest.NewRecorder()
			request.SetBasicAuth("app", "pw")
			handler.ServeHTTP(response, request)
			if response.Code != want {
				t.Errorf("GET %s = %d, want %d", path, response.Code, want)
			}
		}
	}
}
