package rest

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/coordd/coordd/internal/native"
	"github.com/coordd/coordd/transport/transporttest"
)

// BenchmarkAcquireAndRelease measures two requests without the network.
func BenchmarkAcquireAndRelease(b *testing.B) {
	api := New(Config{Native: newService(b, native.Config{Node: transporttest.NewNode()})})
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
