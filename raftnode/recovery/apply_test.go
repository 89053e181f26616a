package recovery

import (
	"slices"
	"testing"

	"github.com/coordd/coordd/fsm/command"
)

func TestPanicErrorNamesCommandButOmitsKeys(t *testing.T) {
	failure := &PanicError{Index: 9, Cause: "bug"}
	failure.describe(command.AppendEntry(nil, command.Entry{Commands: []command.Command{
		{Op: command.Tick{}},
		{Op: command.Set{Name: command.Name{Key: "job"}, Value: []byte("me")}},
	}}), 1)
	const want = "the state machine panicked at log entry 9, command 2 of 2 (set): bug"
	if failure.Error() != want || !slices.Equal(failure.Keys, []string{"job"}) {
		t.Errorf("got %q with keys %q, want %q with key job", failure, failure.Keys, want)
	}
}
