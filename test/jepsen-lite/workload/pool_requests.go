package workload

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/client/poolhttp"
	"github.com/coordd/coordd/test/jepsen-lite/history"
)

// requestTimeout limits the search for a key's owner. Every request times out if the client
// processes cannot reach each other.
const requestTimeout = time.Second

// served is a worker's response to a request.
type served struct {
	Partition int    `json:"partition"`
	Worker    string `json:"worker"`
	Token     int64  `json:"token"`
}

// routedClient returns a client that sends each request to the owner of its key, according to the
// router.
func routedClient(router *client.Router) *http.Client {
	key := func(r *http.Request) (string, bool) { return r.URL.Query().Get("key"), true }
	return &http.Client{Transport: &poolhttp.Transport{
		Router: router, Key: key, Base: &http.Transport{DisableKeepAlives: true},
	}}
}

// sendRequest asks the owner of a random key to write, and records which worker did.
func (a *Actor) sendRequest(ctx context.Context, web *http.Client) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	url := fmt.Sprintf("http://pool/?key=user-%d", a.Random.Uint64())
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, nil)
	if err != nil {
		panic(err) // the URL is always valid
	}
	answer, err := web.Do(request)
	if err != nil {
		return // the worker died, or the key has no owner
	}
	defer func() { _ = answer.Body.Close() }()
	var by served
	if answer.StatusCode == http.StatusOK && json.NewDecoder(answer.Body).Decode(&by) == nil {
		a.Record.Note(history.Event{
			Op: OpServed, Key: PoolKey(by.Partition), ID: by.Worker, Token: by.Token,
		})
	}
}

// sureKey is the context key for a time at which the request found the worker's session alive.
type sureKey struct{}

// serve handles the requests for the worker's partitions.
func (m *membership) serve(listener net.Listener) {
	guarded := poolhttp.Guard(m.worker, poolhttp.KeyHeader, http.HandlerFunc(m.serveRequest))
	m.server = &http.Server{
		ReadHeaderTimeout: requestTimeout,
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			ctx := context.WithValue(r.Context(), sureKey{}, m.instant())
			guarded.ServeHTTP(w, r.WithContext(ctx))
		}),
	}
	go func() { _ = m.server.Serve(listener) }() // until stopServing
}

func (m *membership) stopServing() { _ = m.server.Close() }

// serveRequest performs a write with the token under which the guard admitted the request.
func (m *membership) serveRequest(w http.ResponseWriter, r *http.Request) {
	key, _ := poolhttp.KeyHeader(r)
	sure, _ := r.Context().Value(sureKey{}).(int64)
	by := served{m.worker.Partition(key), m.id, int64(poolhttp.Token(r.Context()))}
	accepted := false
	m.serving.Lock()
	defer m.serving.Unlock()
	if held := m.ownership(by.Partition); held != nil {
		held.use(uint64(by.Token), sure, func(held *ownership, sure int64) {
			if held.known || m.read(by.Partition, held) {
				accepted = m.record(m.requests, by.Partition, held, sure, m.nextRequest())
			}
		})
	}
	if !accepted {
		http.Error(w, "the store rejected the write", http.StatusServiceUnavailable)
		return
	}
	_ = json.NewEncoder(w).Encode(by) // the caller may have disconnected
}

// nextRequest returns a value that is unique within the run. m.serving must be held.
func (m *membership) nextRequest() string {
	m.answered++
	return fmt.Sprintf("%s/%s/%d", m.requests.Name(), m.worker.Credentials().Session, m.answered)
}
