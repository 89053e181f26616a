package rest

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/coordd/coordd/transport/resp"
	"github.com/coordd/coordd/transport/transporttest"
)

// BenchmarkAcquireAndRelease measures two requests without the network.
func BenchmarkAcquireAndRelease(b *testing.B) {
	server, err := resp.NewServer(resp.Config{Node: transporttest.NewNode()})
	if err != nil {
		b.Fatal(err)
	}
	defer func() {
		if err := server.Shutdown(b.Context()); err != nil {
			b.Error(err)
		}
	}()
	api := New(Config{Native: server.Native()})
	post := func(path, body string) string {
		request := httptest.NewRequest(http.MethodPost, path, strings.NewReader(body))
		request.Header.Set("Content-Type", "application/json")
		recorder := httptest.NewRecorder()
		api.ServeHTTP(recorder, request)
		if recorder.Code != http.StatusOK {
			b.Fatal(recorder.Body)
		}
		return recorder.Body.String()
	}
	for b.Loop() {
		_, after, _ := strings.Cut(post("/v1/locks/job/acquire", `{"ttl_ms":60000}`), `"token":"`)
		token, _, _ := strings.Cut(after, `"`)
		post("/v1/locks/job/release", `{"hold":"`+token+`"}`)
	}
}
