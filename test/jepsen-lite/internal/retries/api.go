package retries

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/coordd/coordd/test/jepsen-lite/cluster"
)

const (
	// attemptTimeout limits one HTTP request at a healthy node.
	attemptTimeout = 3 * time.Second
	retryInterval  = 100 * time.Millisecond
)

// httpClient has no idle connections, so it never repeats a request by itself.
var httpClient = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}

// request is a call of the HTTP API. It is a POST if it has a body.
type request struct {
	path, secret string
	key          string // identifies the attempts at an acquire
	body         *requestBody
}

type requestBody struct {
	Names      []string    `json:"names,omitempty"`
	Mode       string      `json:"mode,omitempty"`
	Limit      int         `json:"limit,omitempty"`
	Owner      string      `json:"owner,omitempty"`
	Session    string      `json:"session,omitempty"`
	Number     int         `json:"request,omitempty"`
	TTLMillis  int64       `json:"ttl_ms,omitempty"`
	WaitMillis int64       `json:"wait_ms,omitempty"`
	Hold       string      `json:"hold,omitempty"`
	Checks     []holdCheck `json:"checks,omitempty"`
}

type holdCheck struct {
	Name string `json:"name"`
	Hold string `json:"hold"`
}

type response struct {
	status                         int
	Code, Message                  string
	Token, Waiter, Session, Secret string
	Queued                         int
	Checks                         []struct{ Valid bool }
}

// asError returns nil for a successful response.
func (r response) asError() error {
	if r.status < http.StatusMultipleChoices {
		return nil
	}
	return fmt.Errorf("status %d, %s: %s", r.status, r.Code, r.Message)
}

func sendRequest(ctx context.Context, node *cluster.Node, r request) (response, error) {
	var body bytes.Buffer
	method := http.MethodGet
	if r.body != nil {
		method = http.MethodPost
		if err := json.NewEncoder(&body).Encode(r.body); err != nil {
			return response{}, err
		}
	}
	call, err := http.NewRequestWithContext(ctx, method, "http://"+node.HTTPAddr+"/v1/"+r.path, &body)
	if err != nil {
		return response{}, err
	}
	call.Header.Set("Content-Type", "application/json")
	call.Header.Set("Coordd-Session-Secret", r.secret)
	if r.key != "" {
		call.Header.Set("Idempotency-Key", r.key)
	}
	received, err := httpClient.Do(call)
	if err != nil {
		return response{}, err
	}
	defer received.Body.Close()
	decoded := response{status: received.StatusCode}
	err = json.NewDecoder(received.Body).Decode(&decoded)
	return decoded, err
}

// repeatUntilSuccess calls attempt until it returns nil. If ctx ends, it returns the last error.
func repeatUntilSuccess(ctx context.Context, interval time.Duration, attempt func() error) error {
	for {
		if err := attempt(); err == nil || cluster.Pause(ctx, interval) != nil {
			return err
		}
	}
}

// sendUntilAnswered sends the same request to the healthy nodes in turn, as docs/http.md advises.
func (t *trial) sendUntilAnswered(ctx context.Context, r request) (answer response, err error) {
	err = repeatUntilSuccess(ctx, retryInterval, func() (err error) {
		ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
		defer cancel()
		answer, err = sendRequest(ctx, t.pickHealthyNode(), r)
		if answer.status == http.StatusTooManyRequests || answer.status >= http.StatusBadGateway {
			return answer.asError()
		}
		return err
	})
	return answer, err
}

// callAPI is like sendUntilAnswered, but a refusal is an error.
func (t *trial) callAPI(ctx context.Context, r request) (response, error) {
	answer, err := t.sendUntilAnswered(ctx, r)
	if err == nil {
		err = answer.asError()
	}
	if err != nil {
		return answer, fmt.Errorf("%s: %w", r.path, err)
	}
	return answer, nil
}

// buildAcquire returns another owner's request for the trial's lock. It does not wait.
func (t *trial) buildAcquire(owner string) request {
	return request{
		path: "locks/" + t.Lock + "/acquire",
		key:  owner,
		body: &requestBody{Owner: owner, TTLMillis: ttl.Milliseconds()},
	}
}

// blockLock takes the lock for another owner, so that the client must wait. It returns the hold.
func (t *trial) blockLock(ctx context.Context) (string, error) {
	grant, err := t.callAPI(ctx, t.buildAcquire("blocker"))
	return grant.Waiter, err
}

// unblockLock releases the hold of blockLock. It ignores a refusal, which a repeated release gets.
func (t *trial) unblockLock(ctx context.Context, hold string) error {
	_, err := t.sendUntilAnswered(ctx,
		request{path: "locks/" + t.Lock + "/release", body: &requestBody{Hold: hold}})
	return err
}

// joinQueue runs wait in the background, and returns when the node that will be faulty knows of
// the waiter. It repeats a wait that ends before that, as during an election on a busy machine.
func (t *trial) joinQueue(ctx context.Context, wait func()) error {
	running := make(chan struct{}, 1)
	return repeatUntilSuccess(ctx, retryInterval, func() error {
		select {
		case running <- struct{}{}:
			go func() {
				wait()
				<-running
			}()
		default:
		}
		info, err := sendRequest(ctx, t.round.faulty, request{path: "locks/" + t.Lock})
		if err == nil && info.Queued == 0 {
			return fmt.Errorf("the first attempt did not join the queue at %s", t.round.faulty.Name)
		}
		return err
	})
}

// checkNativeHold reports whether a hold of the trial's lock is valid.
func (t *trial) checkNativeHold(ctx context.Context, hold string) (bool, error) {
	answer, err := t.callAPI(ctx,
		request{path: "check", body: &requestBody{Checks: []holdCheck{{t.Lock, hold}}}})
	return len(answer.Checks) == 1 && answer.Checks[0].Valid, err
}
