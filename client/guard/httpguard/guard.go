package httpguard

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/coordd/coordd/client/guard"
)

// The headers.
const (
	TokenHeader = "Fencing-Token" // decimal digits
	LockHeader  = "Fencing-Lock"  // percent-encoded where it is not plain ASCII
)

// The defaults of Options.
const (
	DefaultMaxBodyBytes = 1 << 20
	DefaultMaxWait      = 10 * time.Second
)

// Options says what to guard. Lock is needed; the zero value of every other field means its default.
type Options struct {
	// Lock says which lock protects what a request is about. Better than to believe the client is to know: see [Fixed]. [FromHeader] believes it.
	Lock func(*http.Request) (string, error)

	// Unguarded reports which requests need no token. By default only OPTIONS needs none, because a
	// browser's preflight cannot carry one. [Reads] admits readers that hold no lock. A token that is
	// sent is always checked. Holders must still send theirs with reads: otherwise a former holder can
	// write between a holder's read and its write.
	Unguarded func(*http.Request) bool

	// Writes reports which GET, HEAD and OPTIONS requests can change the resource. Requests with
	// other methods always count as writes, and so do WebSockets. A newer token waits for older
	// writes, but not for reads. Writes does not decide which requests need a token.
	//
	// If it is nil, a request for which Unguarded is set and returns false counts as a write.
	Writes func(*http.Request) bool

	// Verify, if set, is asked before a request is let in; see [guard.Cluster]. It makes the rule "equals current", and keeps a client that invents a great token from shutting out everybody else.
	Verify guard.Verify

	// MaxBodyBytes bounds the body, which is read before the request is let in: a client that stops in the middle of sending must not hold up the next holder. Negative
	// means that bodies are passed on as they come, which gives this up.
	MaxBodyBytes int64

	// MaxWait bounds how long a request waits for writes with older tokens.
	MaxWait time.Duration
}

// Fixed is an Options.Lock for a resource that one lock protects.
func Fixed(lock string) func(*http.Request) (string, error) {
	return func(*http.Request) (string, error) { return lock, nil }
}

// FromHeader is an Options.Lock that believes the client's header. A client that names another lock than the one that protects the resource is not fenced, so it is for clients that can be trusted to name
// the right one, and may only err in being late.
func FromHeader(request *http.Request) (string, error) {
	value, err := single(request, LockHeader)
	if err != nil {
		return "", fmt.Errorf("%w; under a multi-lock, send the name that protects this resource", err)
	}
	lock, err := url.PathUnescape(value)
	if err != nil {
		return "", fmt.Errorf("header %s is not percent-encoded: %w", LockHeader, err)
	}
	return lock, nil
}

// SetHeaders sets both headers of a request that is to be sent. For a multi-lock it sets only the
// token, which suits a server that knows its lock. A server that uses [FromHeader] answers 400.
func SetHeaders(header http.Header, fence guard.Fence) {
	header.Del(LockHeader)
	if lock := fence.Lock(); lock != "" {
		header.Set(LockHeader, url.PathEscape(lock))
	}
	header.Set(TokenHeader, fence.TokenText())
}

// Guard lets requests in by their tokens.
type Guard struct {
	marks      Marks
	options    Options
	webSockets webSockets
}

// New makes a guard. Several may share marks.
func New(marks Marks, options Options) (*Guard, error) {
	if options.MaxBodyBytes == 0 {
		options.MaxBodyBytes = DefaultMaxBodyBytes
	}
	if options.MaxWait == 0 {
		options.MaxWait = DefaultMaxWait
	}
	switch {
	case marks == nil:
		return nil, errors.New("httpguard needs marks: OpenFile, SQL or NewMemory")
	case options.Lock == nil:
		return nil, errors.New("Options.Lock is not set; say which lock protects the resource, for example httpguard.Fixed(\"nightly-report\")")
	case options.MaxWait < 0:
		return nil, errors.New("MaxWait must not be negative")
	}
	return &Guard{marks: marks, options: options}, nil
}

// Reads reports whether a request is a GET, HEAD or OPTIONS. As Options.Unguarded, it admits
// readers that hold no lock.
func Reads(request *http.Request) bool {
	method := request.Method
	return method == http.MethodGet || method == http.MethodHead || method == http.MethodOptions
}

func (g *Guard) needsToken(request *http.Request) bool {
	if g.options.Unguarded == nil {
		return request.Method != http.MethodOptions
	}
	return !g.options.Unguarded(request)
}

// isWrite reports whether newer tokens must wait for a request.
func (g *Guard) isWrite(request *http.Request) bool {
	// The method of a handshake says nothing about the messages that follow.
	return g.isKnownWrite(request) || isWebSocket(request)
}

// isKnownWrite reports whether the method or the options say that a request writes.
func (g *Guard) isKnownWrite(request *http.Request) bool {
	switch {
	case !Reads(request):
		return true
	case g.options.Writes != nil:
		return g.options.Writes(request)
	}
	return g.isNamedAsGuarded(request)
}

// isNamedAsGuarded reports whether Options.Unguarded is set and demands a token for a request.
func (g *Guard) isNamedAsGuarded(request *http.Request) bool {
	return g.options.Unguarded != nil && !g.options.Unguarded(request)
}

// Wrap guards a handler. A write must be over when the handler returns. With [BreakableMarks] it
// should also stop when the request's context ends, as handlers do.
//
// A read raises the mark and waits for older writes, but newer tokens do not wait for it. See
// [Options.Writes] for a handler that writes on GET.
func (g *Guard) Wrap(next http.Handler) http.Handler {
	return http.HandlerFunc(func(writer http.ResponseWriter, request *http.Request) {
		if len(request.Header.Values(TokenHeader)) == 0 && !g.needsToken(request) {
			next.ServeHTTP(writer, request)
			return
		}
		write := g.isWrite(request)
		admitted, err := g.admit(writer, request)
		if err != nil {
			problemOf(err).write(writer)
			return
		}
		if write {
			admitted.serve(next, writer, request)
			return
		}
		// What a late holder reads does no harm, because its writes are refused. So a read needs no
		// more protection, and an error that reports its loss does not matter.
		_ = admitted.leave()
		next.ServeHTTP(writer, request)
	})
}

// admit lets a request in, or says why not.
func (g *Guard) admit(writer http.ResponseWriter, request *http.Request) (admission, error) {
	fence, err := g.fenceOf(request)
	if err != nil {
		return admission{}, err
	}
	if g.options.MaxBodyBytes > 0 {
		if err := buffer(writer, request, g.options.MaxBodyBytes); err != nil {
			return admission{}, err
		}
	}
	ctx, cancel := context.WithTimeout(request.Context(), g.options.MaxWait)
	defer cancel()
	if g.options.Verify != nil {
		if err := g.options.Verify(ctx, fence); err != nil {
			return admission{}, err
		}
	}
	g.webSockets.endOlderThan(fence)
	admitted, err := enter(ctx, g.marks, fence)
	return admitted, g.options.Verify.Explain(ctx, err)
}

var errNoToken = errors.New(
	"this request needs the fencing token of the resource's lock in the header " + TokenHeader)

var errNoTokenInRead = fmt.Errorf("%w; a holder sends it with reads too. To admit readers that "+
	"hold no lock, the server sets httpguard.Options.Unguarded, for example to httpguard.Reads",
	errNoToken)

// badRequest is an error that the client has to correct.
type badRequest struct{ error }

func (g *Guard) fenceOf(request *http.Request) (guard.Fence, error) {
	if len(request.Header.Values(TokenHeader)) == 0 {
		if Reads(request) {
			return guard.Fence{}, errNoTokenInRead
		}
		return guard.Fence{}, errNoToken
	}
	token, err := single(request, TokenHeader)
	if err != nil {
		return guard.Fence{}, badRequest{err}
	}
	lock, err := g.options.Lock(request)
	if err != nil {
		return guard.Fence{}, badRequest{err}
	}
	fence, err := guard.Parse(lock, strings.TrimSpace(token))
	if err != nil {
		return guard.Fence{}, badRequest{err}
	}
	return fence, nil
}

// single is a header that must be there exactly once: of two, the next server might believe the other one.
func single(request *http.Request, name string) (string, error) {
	values := request.Header.Values(name)
	if len(values) != 1 {
		return "", fmt.Errorf("header %s must be sent exactly once, not %d times", name, len(values))
	}
	return values[0], nil
}

// buffer reads the body to its end, within the limit.
func buffer(writer http.ResponseWriter, request *http.Request, limit int64) error {
	if request.Body == nil || request.Body == http.NoBody {
		return nil
	}
	body, err := io.ReadAll(http.MaxBytesReader(writer, request.Body, limit))
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return err
	}
	if err != nil {
		return badRequest{fmt.Errorf("the body could not be read: %w", err)}
	}
	request.Body = io.NopCloser(bytes.NewReader(body))
	request.ContentLength = int64(len(body))
	request.TransferEncoding = nil
	return nil
}
