package fsm

import (
	"bytes"
	"testing"

	"github.com/coordd/coordd/fsm/command"
)

// StateBytes tracks writes, overwrites and deletions, and is close to the size of a snapshot.
func TestStateBytesMatchSnapshotSize(t *testing.T) {
	l := newTestLog(t)
	l.must(command.Tick{})
	empty := l.m.StateBytes()
	value := bytes.Repeat([]byte("x"), 1000)
	for _, key := range []string{"a", "b", "c"} {
		l.must(command.Set{Name: name(key), Value: value})
	}
	l.must(command.Set{Name: name("a"), Value: value})
	var snapshot bytes.Buffer
	if _, err := l.m.Snapshot().WriteTo(&snapshot); err != nil {
		t.Fatal(err)
	}
	size := l.m.StateBytes()
	if off := int64(snapshot.Len()) - size; off < 0 || off > 300 {
		t.Errorf("the state has %d bytes, and its snapshot %d", size, snapshot.Len())
	}
	other := newMachine()
	if err := other.Restore(&snapshot); err != nil || other.StateBytes() != size {
		t.Errorf("restored, the state has %d bytes, not %d: %v", other.StateBytes(), size, err)
	}
	l.must(command.Delete{Names: []command.Name{name("a"), name("b"), name("c")}})
	if left := l.m.StateBytes() - empty; left < 0 || left > 100 {
		t.Errorf("%d bytes are left of deleted names", left)
	}
}
