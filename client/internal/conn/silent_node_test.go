package conn

import "testing"

// The first clients that reach a new leader find few connections there, but the others follow.
func TestFleetIsRememberedAtANewLeader(t *testing.T) {
	t.Parallel()
	watcher := &silenceWatcher{manager: new(Manager)}
	crowded, empty := nodeInfo{id: "a", connections: 4500}, nodeInfo{id: "b", connections: 10}
	alone := watcher.limit(empty, 1)
	watcher.record(new(Conn), crowded)
	watcher.record(new(Conn), empty)
	if got, full := watcher.limit(empty, 1), watcher.limit(crowded, 1); got < full/2 {
		t.Errorf("the limit has fallen from %v to %v after one probe", full, got)
	}
	for range 30 {
		watcher.record(new(Conn), empty)
	}
	if got := watcher.limit(empty, 1); got != alone {
		t.Errorf("the limit stays at %v, want %v", got, alone)
	}
}
