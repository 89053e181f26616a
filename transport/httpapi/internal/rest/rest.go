package rest

import (
	"errors"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/native"
	"github.com/coordd/coordd/transport/httpapi/internal/login"
)

// Limits of requests that are under way.
const (
	maxRunning = 1024
	// maxWaiting bounds requests that wait, and streams, so that they leave connections to those that do not.
	maxWaiting = 256
	// writeTimeout is how long a client may take to read what is written to it.
	writeTimeout = 30 * time.Second
	// heartbeatEvery is how often a stream without news says that it lives.
	heartbeatEvery = 15 * time.Second
)

// Config is what the API needs.
type Config struct {
	// Native carries the commands out. It is required.
	Native *native.Service
	// Authorize, when set, is asked about every request, as that of package httpapi is.
	Authorize func(*http.Request) bool
	// AllowedHosts is as in package httpapi; see [API.CheckHost].
	AllowedHosts []string
	// MaxWaiting limits the requests that wait, and streams. The default and the maximum are 256.
	MaxWaiting int
}

// API serves the paths under /v1 and /openapi.json. It implements http.Handler.
type API struct {
	config   Config
	feed     *native.Feed
	running  chan struct{}
	waiting  chan struct{}
	document []byte
}

// New makes the API.
func New(config Config) *API {
	if config.MaxWaiting <= 0 || config.MaxWaiting > maxWaiting {
		config.MaxWaiting = maxWaiting
	}
	a := &API{
		config:   config,
		running:  make(chan struct{}, maxRunning),
		waiting:  make(chan struct{}, config.MaxWaiting),
		document: Document(),
	}
	a.feed = config.Native.NewFeed(eventCacheBytes, appendEvent)
	return a
}

// Serves reports whether a path belongs to the API.
func Serves(path string) bool {
	return path == DocumentPath || path == "/v1" || strings.HasPrefix(path, "/v1/")
}

// ServeHTTP implements http.Handler.
func (a *API) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if p := a.serve(w, r); p != nil {
		allowWriting(w)
		p.challenge = Challenge(r)
		p.write(w)
	}
}

// serve answers a request, or gives the problem that is its answer.
func (a *API) serve(w http.ResponseWriter, r *http.Request) *problem {
	if a.config.Authorize != nil {
		if refusal := login.Check(r, a.config.Native, a.config.Authorize); refusal != nil {
			return problemOf(*refusal)
		}
	}
	if p := a.checkOrigin(r); p != nil {
		return p
	}
	if r.URL.Path == DocumentPath {
		return a.serveDocument(w, r)
	}
	route, path, p := find(r.Method, r.URL.EscapedPath())
	if p != nil {
		return p
	}
	g, p := route.read(w, r, path)
	if p != nil {
		return p
	}
	if p := route.applyRetryKey(r.Header, g); p != nil {
		return p
	}
	fitWait(w, r, g)
	words, p := route.words(g)
	if p != nil {
		return p
	}
	executor, done, p := a.admit(r, words)
	if p != nil {
		return p
	}
	defer done()
	streams := route.streams && acceptsStream(r)
	leave, p := a.enter(streams || g.waits())
	if p != nil {
		return p
	}
	defer leave()
	// From here on the time is that of the lock service: a wait may take a day. The body has been
	// read, so what the server reads from now on is only whether the client is still there.
	patiently(w)
	if streams {
		return a.stream(w, r, g, executor)
	}
	answer := executor.execute(r.Context(), words)
	if answer.Code == command.CodeNotHeld {
		if words := executor.withStoredOwner(r.Context(), route, g); words != nil {
			answer = executor.execute(r.Context(), words)
		}
	}
	if answer.IsError() {
		return route.explainError(answer)
	}
	allowWriting(w)
	route.answer.write(w, r, answer)
	return nil
}

// enter takes a place for a request; leave gives it back.
func (a *API) enter(waits bool) (leave func(), p *problem) {
	select {
	case a.running <- struct{}{}:
	default:
		return nil, ofCode(command.CodeBusy, "this node is already handling %d HTTP requests, which "+
			"is the limit; nothing was done; retry after a pause", maxRunning)
	}
	if !waits {
		return func() { <-a.running }, nil
	}
	select {
	case a.waiting <- struct{}{}:
		return func() { <-a.waiting; <-a.running }, nil
	default:
		<-a.running
		return nil, ofCode(command.CodeBusy, "this node already has %d waiting HTTP requests, which "+
			"is the limit; nothing was done; retry after a pause, or send the request without waiting",
			cap(a.waiting))
	}
}

// mountPrefix returns what http.StripPrefix has removed from the path of a request.
func mountPrefix(r *http.Request) string {
	if original, err := url.ParseRequestURI(r.RequestURI); err == nil {
		if prefix, found := strings.CutSuffix(original.EscapedPath(), r.URL.EscapedPath()); found {
			return prefix
		}
	}
	return ""
}

// write tells the answer to a native command.
func (a *answer) write(w http.ResponseWriter, r *http.Request, value command.Reply) {
	status := a.status
	var body []byte
	switch a.kind {
	case nothing:
		w.Header().Set("Cache-Control", "no-store")
		w.WriteHeader(http.StatusNoContent)
		return
	case granted:
		s := a.shape
		if _, waits := value.Lookup("queued"); waits {
			status, s = http.StatusAccepted, placeShape
		}
		body = appendObject(nil, value, s)
	case counted:
		count := command.Integer(value.Integer) // OK is 0
		body = appendObject(nil, command.Map(textReply("count"), count), a.shape)
	case listed:
		body = appendObject(nil, command.Map(textReply(a.list), value), a.shape)
	default:
		body = appendObject(nil, value, a.shape)
		if id, ok := value.Lookup("session"); ok && status == http.StatusCreated {
			w.Header().Set("Location", mountPrefix(r)+"/v1/sessions/"+url.PathEscape(string(id.Text)))
		}
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_, _ = w.Write(append(body, '\n')) // a client that went away is its own affair
}

func textReply(s string) command.Reply { return command.Bulk([]byte(s)) }

// patiently takes the limits away that the server has put on reading and writing this request.
func patiently(w http.ResponseWriter) {
	controller := http.NewResponseController(w)
	ignoreUnsupported(controller.SetReadDeadline(time.Time{}))
	ignoreUnsupported(controller.SetWriteDeadline(time.Time{}))
}

// allowWriting gives the client so long to read an answer.
func allowWriting(w http.ResponseWriter) {
	ignoreUnsupported(http.NewResponseController(w).SetWriteDeadline(time.Now().Add(writeTimeout)))
}

// ignoreUnsupported is for deadlines: a writer without them has none to take away, and one whose connection has ended shows it by itself.
func ignoreUnsupported(err error) bool { return errors.Is(err, http.ErrNotSupported) }
