package rest

import (
	"context"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/native"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/transporttest"
)

// streamFixture is a node that has only events, and the client of one stream from it.
type streamFixture struct {
	transport.Node
	*httptest.ResponseRecorder
	service *native.Service
	log     *transport.EventLog
	applied uint64
	resumed chan struct{} // the feed gets no events until it is closed
	mu      sync.Mutex    // guards the recorder's body
}

func (f *streamFixture) Status() transport.Status { return transport.Status{} }

func (f *streamFixture) Events(
	ctx context.Context, after command.Position, most int, wanted func(*fsm.Event) bool, wait bool,
) (transport.EventPage, error) {
	if wait {
		<-f.resumed
	}
	return f.log.Read(ctx, after, most, wanted, wait)
}

func (f *streamFixture) Write(text []byte) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.ResponseRecorder.Write(text)
}

func startStream(t *testing.T, query string) *streamFixture {
	f := &streamFixture{
		ResponseRecorder: httptest.NewRecorder(), log: transport.NewEventLog(),
		Node: transporttest.NewFrozenNode(), resumed: make(chan struct{}),
	}
	f.service = newService(t, native.Config{Node: f})
	t.Cleanup(f.service.Stop)
	request := httptest.NewRequestWithContext(t.Context(), "GET", "/v1/events?"+query, nil)
	request.Header.Set("Accept", "text/event-stream")
	go New(Config{Native: f.service}).ServeHTTP(f, request)
	synctest.Wait()
	return f
}

// applyEntry adds a log entry in which a lock is granted count times.
func (f *streamFixture) applyEntry(name string, count int) {
	f.applied++
	event := fsm.Event{Type: fsm.EventBegan, Name: command.Name{Key: name}}
	f.log.Add(f.applied, 0, slices.Repeat([]fsm.Event{event}, count))
	synctest.Wait()
}

var idLine = regexp.MustCompile(`(?m)^id: ?(.*)$`)

// checkClient checks the position at which the client would resume, and its number of events.
func (f *streamFixture) checkClient(t *testing.T, position string, events int) {
	t.Helper()
	synctest.Wait()
	f.mu.Lock()
	defer f.mu.Unlock()
	body := f.Body.String()
	ids := idLine.FindAllStringSubmatch(body, -1)
	if len(ids) == 0 || ids[len(ids)-1][1] != position || strings.Count(body, "\ndata:") != events {
		t.Errorf("want position %q and %d events, got\n%s", position, events, body)
	}
}

func TestQuietStreamKeepsItsPositionRecent(t *testing.T) {
	for _, query := range []string{"name=quiet", "prefix=q", "lost=true"} {
		for _, entries := range []int{0, 8, transport.MaxEvents/1000 + 5} {
			synctest.Test(t, func(t *testing.T) {
				f := startStream(t, query)
				close(f.resumed)
				for _, proceed := range []func(){func() { time.Sleep(heartbeatEvery) }, f.service.Stop} {
					for range entries {
						f.applyEntry("busy", 1000)
					}
					f.applyEntry("busy", 0) // a snapshot may be taken after an entry without events
					proceed()
					f.checkClient(t, native.Now(f.applied).String(), 0)
				}
			})
		}
	}
}

func TestHeartbeatDoesNotPassUnsentEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := startStream(t, "name=quiet")
		f.applyEntry("quiet", 2)
		f.applyEntry("busy", 10)
		time.Sleep(heartbeatEvery)
		f.checkClient(t, native.Now(0).String(), 0)
		close(f.resumed)
		f.checkClient(t, "1-1", 2)
		time.Sleep(heartbeatEvery)
		f.checkClient(t, native.Now(2).String(), 2)
	})
}

func TestHeartbeatDoesNotPassDiscardedEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := startStream(t, "name=quiet")
		defer close(f.resumed)
		f.applyEntry("quiet", 1)
		f.log.Restart(f.applied)
		f.applyEntry("busy", 1)
		time.Sleep(heartbeatEvery)
		f.checkClient(t, native.Now(0).String(), 0)
	})
}
