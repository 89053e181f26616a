package fsm

import (
	"reflect"
	"testing"

	"github.com/coordd/coordd/fsm/command"
)

func TestTraceOmitsRolledBackCommands(t *testing.T) {
	name := command.Name{Key: "job"}
	ttl := command.Expiry{Mode: command.ExpiryRelative, Milliseconds: 500}
	set := command.Set{Name: name, Value: []byte("a"), Condition: command.IfAbsent, Expiry: ttl}
	release := command.HoldRelease{Name: "other", Hold: command.HoldRef{Token: 7}}
	entry := command.AppendEntry(nil, command.Entry{Term: 1, Now: 1000, Commands: []command.Command{
		{Lane: 1, Op: set},
		{Lane: 2, Op: command.Set{Name: name, Value: []byte("b")}}, // a second grant must wait
		{Lane: 3, Op: release},
	}})
	traced, plain := New(), New()
	traced.EnableTrace()
	got, want := traced.Apply(1, 1, entry), plain.Apply(1, 1, entry)
	if !reflect.DeepEqual(got, want) {
		t.Errorf("with a trace: %+v, without: %+v", got, want)
	}
	trace := traced.Trace()
	steps := []TraceStep{{
		Kind: TraceWrite, IfAbsent: true, SetsTTL: true, Name: name, Token: 1, Deadline: 1500,
		Value: set.Value,
	}}
	if !reflect.DeepEqual(trace.Steps, steps) {
		t.Errorf("steps: %+v", trace.Steps)
	}
	if len(trace.Requests) != 2 ||
		trace.Requests[1] != (TraceRequest{Op: release, Lane: 3, From: 1, To: 1}) {
		t.Errorf("requests: %+v", trace.Requests)
	}
	traced.Apply(2, 2, entry) // of another term, so it does not run
	for _, m := range []*Machine{traced, plain} {
		if trace := m.Trace(); len(trace.Steps)+len(trace.Requests) > 0 {
			t.Errorf("unexpected trace: %+v", trace)
		}
	}
}
