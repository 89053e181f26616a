package poolhttp_test

import (
	"context"
	"fmt"
	"iter"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/coordd/coordd/client/clienttest"
)

// export is the streaming handler of docs/reference/workers.md.
func export(w http.ResponseWriter, r *http.Request) {
	for row, err := range readRows(r.Context()) {
		if err != nil { // also for a query that has failed
			controller := http.NewResponseController(w)
			_ = controller.Flush()                           // so that the caller does not resend
			_ = controller.SetWriteDeadline(time.Unix(1, 0)) // in case a middleware recovers
			panic(http.ErrAbortHandler)
		}
		fmt.Fprintln(w, row)
	}
}

type duringRowKey struct{}

// readRows yields two rows. A function in ctx runs while the first one is computed.
func readRows(ctx context.Context) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		ctx.Value(duringRowKey{}).(func())()
		_ = yield("a", nil) && yield("b", ctx.Err())
	}
}

func TestDocumentedStreamIsCompleteOrAborted(t *testing.T) {
	t.Parallel()
	cluster := clienttest.Start(t).Client()
	for cancelled, want := range map[bool]string{false: "200 a\nb", true: "aborted"} {
		for _, protocol := range []int{1, 2} {
			t.Run(fmt.Sprint("cancelled=", cancelled, " HTTP", protocol), func(t *testing.T) {
				server := guarded(t, cluster, func(w http.ResponseWriter, cancel func()) {
					ctx, stop := context.WithCancel(t.Context())
					defer stop()
					ctx = context.WithValue(ctx, duringRowKey{}, func() {
						if cancelled {
							cancel()
							stop()
						}
					})
					export(w, httptest.NewRequestWithContext(ctx, http.MethodGet, "/", nil))
				})
				server.EnableHTTP2 = protocol == 2
				server.StartTLS()
				if got := outcome(server.Client().Get(server.URL + "?user=x")); got != want {
					t.Errorf("got %q, want %q", got, want)
				}
			})
		}
	}
}
