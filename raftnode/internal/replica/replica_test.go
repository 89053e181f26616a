package replica

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/inspection"
	"github.com/hashicorp/raft"
)

func TestPanicInApplyStopsNodeAndLogsIndex(t *testing.T) {
	var logged bytes.Buffer
	var failures []error
	r := &Replica{
		Origins: new(inspection.Origins), Holds: new(inspection.Holds),
		OnCommitted: func(_, _ uint64) {},
		LeadsTerm:   func(uint64) bool { return false },
		Machine:     &fsm.Machine{}, // has no state, so it panics
		Logger:      slog.New(slog.NewTextHandler(&logged, nil)),
		OnFatal:     func(err error) { failures = append(failures, err) },
	}
	data := command.AppendEntry(nil, command.Entry{Term: 1})
	responses := r.ApplyBatch([]*raft.Log{{Index: 7, Term: 1, Data: data}, {Index: 8, Data: data}})
	if responses[0] != errHalted || responses[1] != errHalted {
		t.Errorf("responses %v, want %v twice", responses, errHalted)
	}
	if len(failures) != 1 || !strings.Contains(failures[0].Error(), "panicked at log entry 7") {
		t.Errorf("the node was stopped with %v", failures)
	}
	for _, want := range []string{"index=7", "ApplyDraft", "--until 6"} {
		if !strings.Contains(logged.String(), want) {
			t.Errorf("the log lacks %q: %s", want, &logged)
		}
	}
	if _, err := r.Snapshot(); err == nil {
		t.Error("a half applied state was saved")
	}
}

func TestStampedIndexSkipsBarriers(t *testing.T) {
	var progress Progress
	progress.Publish(7, 100)
	progress.Publish(9, 0)
	if got := progress.StampedIndex(); got != 7 {
		t.Errorf("got index %d, want 7", got)
	}
}
