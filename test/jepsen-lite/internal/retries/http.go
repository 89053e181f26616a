package retries

import (
	"cmp"
	"context"
	"net/http"
	"strings"
	"time"

	"github.com/coordd/coordd/test/jepsen-lite/cluster"
)

// httpKind is an acquire that may be repeated at another node.
type httpKind struct {
	name, path string
	hasSession bool
	body       requestBody
}

const (
	lockPath      = "locks/{name}/acquire"
	multiLockPath = "multilocks/acquire"
)

var httpKinds = []httpKind{
	{"http-owner", lockPath, false, requestBody{Owner: "a"}},
	{"http-owner-shared", lockPath, false, requestBody{Owner: "a", Mode: "shared"}},
	{"http-owner-semaphore", "semaphores/{name}/acquire", false, requestBody{Owner: "a", Limit: 1}},
	{"http-owner-multilock", multiLockPath, false, requestBody{Owner: "a"}},
	{"http-owner-session", lockPath, true, requestBody{Owner: "a"}},
	{"http-number", lockPath, true, requestBody{Number: 1}},
	{"http-number-election", "elections/{name}/campaign", true, requestBody{Owner: "a", Number: 1}},
}

// attemptState is the state of the first attempt when the client retries.
type attemptState string

const (
	granted attemptState = "granted" // the faulty node does not know that yet
	waiting attemptState = "waiting"
	delayed attemptState = "delayed" // it was sent during the fault
)

func (r *round) addHTTPClients() {
	for _, kind := range httpKinds {
		for _, state := range []attemptState{granted, waiting, delayed} {
			r.addClients(kind.name+"-"+string(state), func(t *trial) lockClient {
				return &httpWaiter{trial: t, kind: kind, state: state}
			})
		}
	}
}

// httpWaiter waits for a lock at the faulty node, and repeats that request at another.
type httpWaiter struct {
	*trial
	kind  httpKind
	state attemptState

	acquire       request
	blocker, hold string
	firstGrant    chan string     // receives the hold, if the first attempt is answered with one
	firstCtx      context.Context // of the first attempt, which outlives the steps
	closeFirst    context.CancelFunc
}

func (w *httpWaiter) prepareRequest(ctx context.Context) (err error) {
	w.firstGrant = make(chan string, 1)
	w.firstCtx, w.closeFirst = context.WithCancel(context.Background())
	w.addCleanup(w.closeFirst)
	body := w.kind.body
	body.WaitMillis = ttl.Milliseconds()
	w.acquire = request{path: strings.Replace(w.kind.path, "{name}", w.Lock, 1), body: &body}
	if w.kind.path == multiLockPath {
		body.Names = []string{w.Lock, w.Lock + ".second"}
	}
	if w.kind.hasSession {
		opened, err := w.callAPI(ctx,
			request{path: "sessions", body: &requestBody{TTLMillis: ttl.Milliseconds()}})
		if err != nil {
			return err
		}
		body.Session, w.acquire.secret = opened.Session, opened.Secret
	} else {
		body.TTLMillis, w.acquire.key = ttl.Milliseconds(), "key"
	}
	if w.state == delayed {
		return nil
	}
	if w.blocker, err = w.blockLock(ctx); err != nil {
		return err
	}
	return w.joinQueue(ctx, w.sendFirstAttempt)
}

func (w *httpWaiter) sendFirstAttempt() {
	answer, err := sendRequest(w.firstCtx, w.round.faulty, w.acquire)
	if err == nil && answer.status == http.StatusOK {
		w.firstGrant <- answer.Waiter
	}
}

func (w *httpWaiter) takeLock(ctx context.Context) error {
	if w.state == delayed {
		go w.sendFirstAttempt()
		return w.awaitGrant(ctx)
	}
	var delay time.Duration
	if w.state == waiting {
		delay = 2 * w.timeout
	}
	unblocked := make(chan error, 1)
	go func() { unblocked <- cmp.Or(cluster.Pause(ctx, delay), w.unblockLock(ctx, w.blocker)) }()
	err := w.awaitGrant(ctx)
	return cmp.Or(<-unblocked, err)
}

// awaitGrant waits briefly for the first attempt, and then retries.
func (w *httpWaiter) awaitGrant(ctx context.Context) error {
	select {
	case w.hold = <-w.firstGrant:
		return nil
	case <-time.After(w.timeout):
	}
	if !w.keepsConnection {
		w.closeFirst()
	}
	retry, body := w.acquire, *w.acquire.body
	retry.body = &body
	return repeatUntilSuccess(ctx, retryInterval, func() error {
		grant, err := w.callAPI(ctx, retry)
		if err != nil && body.Number != 0 {
			body.Number++ // a stopping node has ended the wait, and the old number repeats that
		}
		w.hold, w.Retried = grant.Waiter, err == nil
		return err
	})
}

func (w *httpWaiter) checkHold(ctx context.Context) (bool, error) {
	return w.checkNativeHold(ctx, w.hold)
}
