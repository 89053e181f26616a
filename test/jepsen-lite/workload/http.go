package workload

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/test/jepsen-lite/history"
)

// HTTP configures a client process's access to the HTTP API.
type HTTP struct {
	// Addresses are the base URLs of the nodes, in the order in which they are tried.
	Addresses      []string
	Client         *http.Client
	User, Password string
}

const (
	httpNames = 3
	// httpRetryDelay is the pause between two attempts.
	httpRetryDelay = 50 * time.Millisecond
	// httpAttemptTimeout limits one attempt.
	httpAttemptTimeout = 3 * time.Second
	// secretHeader carries the secret of a session.
	secretHeader = "Coordd-Session-Secret"
)

// httpActor tries and waits for locks over HTTP, like a program without the client library. It
// renews its session and tracks its deadline itself. If a response is lost, it retries on the next
// node with the same request number.
func httpActor(ctx context.Context, a *Actor) {
	for ctx.Err() == nil {
		session := a.openHTTP()
		if session == nil {
			a.rest(ctx, 100*time.Millisecond)
			continue
		}
		for ctx.Err() == nil && session.renew() {
			session.lock(ctx)
			a.rest(ctx, 40*time.Millisecond)
		}
		session.close()
	}
}

// httpSession is a session that an actor keeps over HTTP.
type httpSession struct {
	*Actor
	id, secret string
	requests   int64         // the last request number
	renewed    time.Duration // when the last renewal was sent, by the process's clock
	deadline   time.Duration // the session is certainly alive until then
	node       int           // index of the node to use
}

// httpResponse holds the response fields that the actor uses.
type httpResponse struct {
	Session   string `json:"session"`
	Secret    string `json:"secret"`
	TTL       int64  `json:"ttl_ms"`
	Token     string `json:"token"`
	Waiter    string `json:"waiter"`
	Remaining int64  `json:"remaining_ms"`
}

// httpError is an error response from a node.
type httpError struct {
	Code     string `json:"code"`
	Definite bool   `json:"definite"`
	Message  string `json:"message"`
	Details  struct {
		Token string `json:"token"`
	} `json:"details"`
	status int
}

func (r *httpError) Error() string {
	return fmt.Sprintf("%d %s: %s", r.status, r.Code, r.Message)
}

func (a *Actor) openHTTP() *httpSession {
	s := &httpSession{Actor: a, node: a.Random.IntN(max(1, len(a.HTTP.Addresses)))}
	sent := a.clock()
	resp, _, err := s.post("/v1/sessions", map[string]any{
		"ttl_ms": a.TTL.Milliseconds(), "name": a.Process,
	})
	if err != nil {
		return nil
	}
	s.id, s.secret = resp.Session, resp.Secret
	s.renewed, s.deadline = sent, sent+safeDuration(resp.TTL)
	return s
}

// renew renews the session once a third of its TTL has passed. It returns false if the session is
// lost.
func (s *httpSession) renew() bool {
	sent := s.clock()
	if sent-s.renewed < s.TTL/3 {
		return true
	}
	resp, _, err := s.post("/v1/sessions/"+s.id+"/renew", map[string]any{})
	if err != nil {
		return false
	}
	s.renewed, s.deadline = sent, sent+safeDuration(resp.TTL)
	return s.clock() < s.deadline
}

func (s *httpSession) close() {
	limit, cancel := s.limited()
	defer cancel()
	_, _ = s.once(limit, http.MethodDelete, "/v1/sessions/"+s.id, nil) // on failure it expires
}

// lock acquires a lock, holds it briefly and releases it.
func (s *httpSession) lock(ctx context.Context) {
	op := history.Event{Op: OpAcquire, Key: s.name(httpNames), Holder: s.id}
	body := s.numbered()
	if s.Random.IntN(2) == 0 {
		body["wait_ms"] = s.TTL.Milliseconds() / 4
	}
	op = s.Record.Invoke(op)
	sent := s.clock()
	resp, unsure, err := s.post("/v1/locks/"+url.PathEscape(op.Key)+"/acquire", body)
	if err != nil {
		var refused *httpError
		if errors.As(err, &refused) && refused.Code == "held" {
			op.Value = refused.Details.Token
		}
		s.Record.End(op, httpOutcome(unsure, err), err)
		return
	}
	// A retry gets the original response, so the lease counts from the first attempt.
	deadline := sent + safeDuration(resp.Remaining)
	op.Token, _ = strconv.ParseInt(resp.Token, 10, 64)
	op.ID = resp.Waiter
	op.Until, op.Doubtful = s.counted(history.Now(), max(0, deadline-s.clock()))
	s.Record.End(op, history.OK, nil)
	s.rest(ctx, 40*time.Millisecond)
	s.unlock(op, deadline)
}

// unlock releases a lock. If its deadline has passed by the process's clock, it is recorded as
// lost.
func (s *httpSession) unlock(held history.Event, deadline time.Duration) {
	body := s.numbered()
	body["hold"] = strconv.FormatInt(held.Token, 10)
	path := "/v1/locks/" + url.PathEscape(held.Key) + "/release"
	op := history.Event{
		Op: OpRelease, Key: held.Key, Token: held.Token, ID: held.ID, Sent: history.Now(),
	}
	left := deadline - s.clock()
	if left <= 0 {
		op.Op, op.Until, op.Doubtful = OpLost, held.Until, held.Doubtful
		s.Record.Note(op)
		_, _, _ = s.post(path, body)
		return
	}
	op.Until, op.Doubtful = s.counted(op.Sent, left)
	op = s.Record.Invoke(op)
	_, unsure, err := s.post(path, body)
	s.Record.End(op, httpOutcome(unsure, err), err)
}

// numbered returns the common body of a lock request, with a new number for deduplication.
func (s *httpSession) numbered() map[string]any {
	s.requests++
	return map[string]any{
		"session": s.id, "owner": s.Record.Name(), "request": s.requests, "low": s.requests - 1,
	}
}

// post tries one node after another until it gets a final response. unsure reports that an attempt
// may have taken effect.
func (s *httpSession) post(
	path string, body map[string]any,
) (resp httpResponse, unsure bool, err error) {
	limit, cancel := s.limited()
	defer cancel()
	for {
		resp, err = s.once(limit, http.MethodPost, path, body)
		var refused *httpError
		retry := err != nil
		if errors.As(err, &refused) {
			retry = slices.Contains(retryableStatuses, refused.status)
			unsure = unsure || !refused.Definite
		} else if err != nil {
			unsure = unsure || !neverSent(err)
		}
		if !retry {
			return resp, unsure, err
		}
		s.node++
		select {
		case <-time.After(httpRetryDelay):
		case <-limit.Done():
			return resp, unsure, err
		}
	}
}

// retryableStatuses are the responses after which another node is tried.
var retryableStatuses = []int{
	http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable,
	http.StatusGatewayTimeout,
}

// neverSent reports whether the connection could not be established.
func neverSent(err error) bool {
	var failed *net.OpError
	return errors.As(err, &failed) && failed.Op == "dial"
}

// once makes one attempt.
func (s *httpSession) once(
	ctx context.Context, method, path string, body map[string]any,
) (resp httpResponse, err error) {
	if len(s.HTTP.Addresses) == 0 {
		return resp, errors.New("no address of the HTTP API is known")
	}
	ctx, cancel := context.WithTimeout(ctx, httpAttemptTimeout)
	defer cancel()
	var content io.Reader
	if body != nil {
		text, err := json.Marshal(body)
		if err != nil {
			return resp, err
		}
		content = bytes.NewReader(text)
	}
	target := s.HTTP.Addresses[s.node%len(s.HTTP.Addresses)] + path
	request, err := http.NewRequestWithContext(ctx, method, target, content)
	if err != nil {
		return resp, err
	}
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set(secretHeader, s.secret)
	if s.HTTP.Password != "" {
		request.SetBasicAuth(cmp.Or(s.HTTP.User, "default"), s.HTTP.Password)
	}
	response, err := s.HTTP.Client.Do(request)
	if err != nil {
		return resp, err
	}
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(io.LimitReader(response.Body, 1<<20))
	switch {
	case err != nil || response.StatusCode == http.StatusNoContent:
		return resp, err
	case response.StatusCode < http.StatusBadRequest:
		return resp, json.Unmarshal(text, &resp)
	}
	refused := &httpError{status: response.StatusCode}
	if err := json.Unmarshal(text, refused); err != nil {
		return resp, fmt.Errorf("%s: %w: %.200s", response.Status, err, text)
	}
	return resp, refused
}

// httpOutcome classifies the result of an operation. A refusal after an attempt with an unknown
// outcome may have been caused by that attempt.
func httpOutcome(unsure bool, err error) history.Type {
	var refused *httpError
	switch {
	case err == nil:
		return history.OK
	case !unsure && (neverSent(err) || errors.As(err, &refused)):
		return history.Fail
	}
	return history.Info
}

// safeDuration returns how long a client may rely on a lease of the given length, allowing for
// clock drift and a safety margin.
func safeDuration(milliseconds int64) time.Duration {
	span := float64(time.Duration(milliseconds) * time.Millisecond)
	const tolerance = client.DefaultRateTolerance
	return time.Duration(span*(1-tolerance)/(1+tolerance)) - client.DefaultMargin
}

// clock reads the process's clock.
func (a *Actor) clock() time.Duration {
	if a.Clock == nil {
		return time.Duration(history.Now())
	}
	return a.Clock.Now()
}
