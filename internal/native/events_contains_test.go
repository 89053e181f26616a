package native

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

func filterContaining(t *testing.T, text string) EventFilter {
	t.Helper()
	f, refusal := SubscribeEvents(bytes.Fields([]byte("EVENTS.SUBSCRIBE $ CONTAINS "+text)), 0)
	if refusal != nil {
		t.Fatalf("CONTAINS %.40q is refused: %+v", text, refusal)
	}
	return f.Filter
}

func TestEventsAreFilteredByTextInAnyCase(t *testing.T) {
	long := strings.Repeat("a", command.MaxNameBytes-1)
	for _, test := range []struct {
		text, name string
		want       bool
	}{
		{"VOICE", "Invoice:1", true},
		{"übergröße", "x:ÜBERGRÖßE", true},
		{"ΟΔΟΣ", "οδος:1", true},
		{"caf\ufffd", "caf\xe9", true}, // as JSON shows the name
		{"[a]*", "list[A]*", true},
		{long + "b", long + "B", true},
		{long + "b", long + "a", false},
		{"a*c", "abc", false},
		{"a", "", false},
	} {
		filter := filterContaining(t, test.text)
		event := fsm.Event{Type: fsm.EventBegan, Name: command.Name{Key: test.name}}
		if got := filter.Wants(&event); got != test.want {
			t.Errorf("%.40q contains %.40q: got %t", test.name, test.text, got)
		}
	}
}

// The index runs under the feed's mutex, so a search there would delay all subscribers.
func TestOnlyTheSubscriberSearchesForItsText(t *testing.T) {
	withFeed(t, 1<<10, func(t *testing.T, f *Feed, node *eventNode) {
		searching := startWatcher(t, f, Now(0), filterContaining(t, "B"))
		synctest.Wait()
		all := startWatcher(t, f, Now(0), EventFilter{})
		synctest.Wait()
		node.apply(fsm.Event{Type: fsm.EventBegan, Name: command.Name{Key: "a"}},
			fsm.Event{Type: fsm.EventBegan, Name: command.Name{Key: "abc"}})
		synctest.Wait()
		if string(searching.received) != "1-1 " || string(all.received) != "1-0 1-1 " {
			t.Errorf("the subscribers got %q and %q", searching.received, all.received)
		}
		for _, group := range f.index.topics[topicKey{}].groups {
			if group.filter.contains != "" {
				t.Errorf("the index searches for %q", group.filter.contains)
			}
		}
	})
}
