package rest

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/coordd/coordd/fsm/command"
)

// acceptsStream reports whether a client asks for server-sent events.
func acceptsStream(r *http.Request) bool {
	for _, value := range r.Header.Values("Accept") {
		for media := range strings.SplitSeq(value, ",") {
			media, _, _ = strings.Cut(media, ";")
			if strings.EqualFold(strings.TrimSpace(media), "text/event-stream") {
				return true
			}
		}
	}
	return false
}

// subscription makes the native command of a stream. A client that comes back says after which event; that is newer than what stands in the URL.
func subscription(r *http.Request, g *given) ([]string, *problem) {
	for _, name := range []string{"count", "block_ms"} {
		if g.query[name] != nil {
			return nil, ofCode(command.CodeGeneric, "%q applies to pages, not to an event stream", name)
		}
	}
	if last := r.Header.Get("Last-Event-ID"); last != "" {
		g.query["after"] = last
	}
	return streamRoute.words(g)
}

// stream tells events for as long as the client listens. It gives a problem only while nothing has
// been answered.
func (a *API) stream(
	w http.ResponseWriter, r *http.Request, g *given, executor *executor,
) *problem {
	words, p := subscription(r, g)
	if p != nil {
		return p
	}
	if p := checkFlush(w); p != nil {
		return p
	}
	ctx, cancel := context.WithCancel(r.Context())
	s := &eventStream{w: w, controller: http.NewResponseController(w)}
	var beating sync.WaitGroup
	beating.Go(func() { s.beat(ctx) })
	defer beating.Wait() // the answer must not be written to once this returns
	defer cancel()
	if refusal := executor.follow(ctx, words, s); refusal != nil {
		return problemOf(*refusal)
	}
	return nil
}

// eventStream writes server-sent events.
type eventStream struct {
	w          http.ResponseWriter
	controller *http.ResponseController

	// advance returns a position up to which the stream has no events after those that were sent.
	// It may be nil, and must be set before begin.
	advance func(sent command.Position) command.Position

	mu     sync.Mutex // one write at a time
	lastID string     // empty before begin, and after a failed write or lost events
}

// begin answers the request. The id alone is no event, but makes a client that comes back go on
// from there.
func (s *eventStream) begin(position string) error {
	header := s.w.Header()
	header.Set("Content-Type", "text/event-stream")
	header.Set("Cache-Control", "no-store")
	header.Set("X-Accel-Buffering", "no") // some proxies would keep events back
	s.w.WriteHeader(http.StatusOK)
	return s.write(fmt.Appendf(nil, "retry: 1000\nid: %s\n\n", position))
}

func (s *eventStream) write(text []byte) error {
	if len(text) == 0 {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.writeLocked(text)
}

// writeLocked sends whole messages, each of which has an id. mu must be held.
func (s *eventStream) writeLocked(text []byte) error {
	s.lastID = ""
	allowWriting(s.w)
	if _, err := s.w.Write(text); err != nil {
		return err
	}
	if err := s.controller.Flush(); err != nil {
		return err
	}
	// JSON has no raw newlines, so the data cannot be taken for an id.
	line, _, _ := bytes.Cut(text[bytes.LastIndex(text, []byte("\nid:"))+1:], []byte("\n"))
	s.lastID = string(bytes.TrimSpace(bytes.TrimPrefix(line, []byte("id:"))))
	return nil
}

// sendHeartbeat sends an id without data, which moves the position at which a client resumes but
// is not an event. All events up to delivered, which may be zero, must have been passed to write.
func (s *eventStream) sendHeartbeat(delivered command.Position) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.lastID == "" {
		return nil
	}
	position, err := command.ParsePosition(s.lastID)
	if err != nil {
		return err
	}
	if delivered.Compare(position) > 0 {
		position = delivered
	}
	position = s.advance(position)
	return s.writeLocked(fmt.Appendf(nil, ": nothing new\nid: %s\n\n", position))
}

// beat says now and then that the stream lives, until ctx ends or the client does not take it.
func (s *eventStream) beat(ctx context.Context) {
	heartbeat := time.NewTicker(heartbeatEvery)
	defer heartbeat.Stop()
	for {
		select {
		case <-heartbeat.C:
			if s.sendHeartbeat(command.Position{}) != nil {
				return // the next event finds that out too
			}
		case <-ctx.Done():
			return
		}
	}
}

// lost tells that events after a position are gone. Of other ends it says nothing: the node stops,
// and the client comes back where it was.
func (s *eventStream) lost(after string, why command.Reply) {
	if why.Code != command.CodeTooOld {
		return
	}
	told := problemOf(why)
	if told.Details == nil {
		told.Details = []byte("{}")
	}
	// An empty id makes a client that comes back forget where it was, since that is gone.
	text := appendText([]byte("id:\nevent: events-lost\ndata: {\"after\":"), after)
	text = append(appendText(append(text, `,"message":`...), told.Message), `,"details":`...)
	_ = s.write(append(append(text, told.Details...), "}\n\n"...)) // it is the last thing in any case
}

// appendMessage appends the message that tells an event.
func appendMessage(to []byte, event command.Reply) []byte {
	position, _ := event.Lookup("position")
	to = fmt.Appendf(to, "id: %s\ndata: ", position.Text)
	return append(appendObject(to, event, eventShape), "\n\n"...)
}
