package httpguard_test

import (
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"

	"github.com/coordd/coordd/client/guard"
	"github.com/coordd/coordd/client/guard/httpguard"
)

// The server refuses a request of a former holder once it has seen a newer token.
func ExampleGuard_Wrap() {
	marks := httpguard.NewMemory(0) // use OpenFile or SQL to keep the marks across restarts
	guarded, err := httpguard.New(marks, httpguard.Options{Lock: httpguard.Fixed("report")})
	if err != nil {
		log.Fatal(err)
	}
	save := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusNoContent) // finish all writes before the handler returns
	})
	server := httptest.NewServer(guarded.Wrap(save))
	defer server.Close()

	// The tokens come from Locker.Do. The first holder sends its last request too late.
	for _, token := range []uint64{33, 34, 33} {
		fence, err := guard.New("report", token)
		if err != nil {
			log.Fatal(err)
		}
		request, err := http.NewRequest(http.MethodPut, server.URL+"/report", nil)
		if err != nil {
			log.Fatal(err)
		}
		httpguard.SetHeaders(request.Header, fence) // in every request, also in a GET
		response, err := server.Client().Do(request)
		if err != nil {
			log.Fatal(err)
		}
		_ = response.Body.Close()
		fmt.Printf("token %d: %s\n", token, response.Status)
	}
	// Output:
	// token 33: 204 No Content
	// token 34: 204 No Content
	// token 33: 412 Precondition Failed
}
