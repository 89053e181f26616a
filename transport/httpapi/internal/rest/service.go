package rest

import (
	"context"
	"net"
	"net/http"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/native"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/httpapi/internal/login"
)

// eventCacheBytes is the size of the cache of encoded events that streams share.
const eventCacheBytes = 8 << 20

// executor executes commands on this node's native service.
type executor struct {
	service *native.Service
	feed    *native.Feed
	caller  native.Caller
}

// admit authenticates a request and checks the user's quota. The caller must call leave after the
// response.
func (a *API) admit(r *http.Request, words []string) (exec *executor, leave func(), p *problem) {
	account := a.config.Native.Anonymous()
	if name, password, given := r.BasicAuth(); given {
		var failure *command.Reply
		account, failure = a.config.Native.Login(r.Context(), []byte(name), []byte(password))
		if failure != nil {
			a.config.Native.Refused(name, r.RemoteAddr)
			if failure.Code != command.CodeWrongPassword {
				return nil, nil, problemOf(*failure)
			}
			return nil, nil, ofCode(command.CodeWrongPassword,
				"the user name or password in the HTTP basic credentials is wrong")
		}
	}
	if account == nil {
		return nil, nil, ofCode(command.CodeNoAuth, login.Required)
	}
	caller := native.Caller{Account: account, Address: address(r.RemoteAddr), Agent: r.UserAgent()}
	caller.RetriesByOwner = ownerIdentifiesRetry(r.Header)
	caller, leave, refusal := a.config.Native.Enter(r.Context(), caller, argumentsOf(words))
	if refusal != nil && account.Gone() { // the credentials may be valid for the changed user too
		return a.admit(r, words)
	}
	if refusal != nil {
		return nil, nil, problemOf(*refusal)
	}
	return &executor{service: a.config.Native, feed: a.feed, caller: caller}, leave, nil
}

// address is the address of an HTTP client, for the audit records of operator actions.
type address string

var _ net.Addr = address("")

// Network implements net.Addr.
func (address) Network() string { return "http" }

// String implements net.Addr.
func (a address) String() string { return string(a) }

func (d *executor) execute(ctx context.Context, words []string) command.Reply {
	return d.service.Do(ctx, d.caller, argumentsOf(words))
}

func argumentsOf(words []string) [][]byte {
	argv := make([][]byte, len(words))
	for i, word := range words {
		argv[i] = []byte(word)
	}
	return argv
}

func (d *executor) follow(
	ctx context.Context,
	words []string,
	stream *eventStream,
) *command.Reply {
	f, refusal := d.service.Subscribe(d.caller, argumentsOf(words))
	if refusal != nil {
		return refusal
	}
	stream.advance = func(sent command.Position) command.Position {
		return d.feed.AdvancePosition(ctx, sent, &f.Filter)
	}
	if stream.begin(f.After.String()) != nil {
		return nil
	}
	userCtx, cancel := d.caller.Account.Context(ctx)
	defer cancel()
	var text []byte
	after, gone := d.feed.Follow(userCtx, f.After, &f.Filter, func(next func([]byte) []byte) error {
		if d.caller.Account.Gone() { // userCtx is canceled slightly later
			return context.Canceled
		}
		text = next(text[:0])
		return stream.write(text)
	})
	if gone != nil {
		stream.lost(after.String(), native.Refusal(gone))
	} else if !d.caller.Account.Gone() {
		// A busy cluster may already have discarded the position of the last heartbeat.
		_ = stream.sendHeartbeat(after) // the stream ends in any case
	}
	return nil
}

// appendEvent appends the stream message for an event.
func appendEvent(to []byte, event *transport.Event) []byte {
	return appendMessage(to, native.EventReply(event))
}
