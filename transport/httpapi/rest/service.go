package rest

import (
	"context"
	"net"
	"net/http"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/native"
)

// asker carries out native commands for one request.
type asker interface {
	// ask gives the answer to a command, which may be an error.
	ask(ctx context.Context, words []string) command.Reply
	// follow tells a stream what a subscription brings, until ctx ends or nothing comes any more. It
	// gives a refusal while nothing was written.
	follow(ctx context.Context, words []string, stream *eventStream) (refusal *command.Reply)
}

// keptEventBytes are kept of the events that streams have been told.
const keptEventBytes = 8 << 20

// direct has the native service of this node carry the commands out.
type direct struct {
	service *native.Service
	feed    *native.Feed
	caller  native.Caller
}

// needsUser is said to requests without credentials where there are users.
const needsUser = "this needs the name and password of a coordd user, as HTTP basic " +
	"credentials, or a client certificate"

// admit finds whom a request acts for, and whether its user may have more. leave is called after
// its answer.
func (a *API) admit(r *http.Request, words []string) (by asker, leave func(), p *problem) {
	if a.config.Native == nil {
		return dialler{dial: a.config.Dial, request: r}, func() {}, nil
	}
	account := a.config.Native.Anonymous()
	if name, password, given := r.BasicAuth(); given {
		if account = a.config.Native.Authenticate([]byte(name), []byte(password)); account == nil {
			a.config.Native.Refused(name, r.RemoteAddr)
			return nil, nil, ofCode(command.CodeWrongPassword,
				"the HTTP basic credentials are not those of a coordd user")
		}
	}
	if account == nil {
		return nil, nil, ofCode(command.CodeNoAuth, needsUser)
	}
	caller := native.Caller{Account: account, Address: address(r.RemoteAddr)}
	caller, leave, refusal := a.config.Native.Enter(r.Context(), caller, argumentsOf(words))
	if refusal != nil {
		return nil, nil, problemOf(*refusal)
	}
	return direct{service: a.config.Native, feed: a.feed, caller: caller}, leave, nil
}

// address is that of an HTTP client, for what is kept about operators' acts.
type address string

var _ net.Addr = address("")

// Network implements net.Addr.
func (address) Network() string { return "http" }

// String implements net.Addr.
func (a address) String() string { return string(a) }

func (d direct) ask(ctx context.Context, words []string) command.Reply {
	return d.service.Do(ctx, d.caller, argumentsOf(words))
}

func argumentsOf(words []string) [][]byte {
	argv := make([][]byte, len(words))
	for i, word := range words {
		argv[i] = []byte(word)
	}
	return argv
}

func (d direct) follow(
	ctx context.Context,
	words []string,
	stream *eventStream,
) *command.Reply {
	f, refusal := d.service.Subscribe(d.caller, argumentsOf(words))
	if refusal != nil {
		return refusal
	}
	if stream.begin(f.After.String()) != nil {
		return nil
	}
	ctx, cancel := d.caller.Account.Context(ctx)
	defer cancel()
	var text []byte
	after, gone := d.feed.Follow(ctx, f.After, &f.Filter, func(next func([]byte) []byte) error {
		if d.caller.Account.Gone() { // ctx ends a moment later
			return context.Canceled
		}
		text = next(text[:0])
		return stream.write(text)
	})
	if gone != nil {
		stream.lost(after.String(), native.Refusal(gone))
	}
	return nil
}

// appendEvent appends the message that tells an event.
func appendEvent(to []byte, event *transport.Event) []byte {
	return appendMessage(to, native.EventReply(event))
}
