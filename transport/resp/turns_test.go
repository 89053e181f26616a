package resp

import (
	"runtime/metrics"
	"testing"

	"github.com/coordd/coordd/transport/resp/wire"
)

// A client that does not read must not keep the turn that others wait for.
func TestALongAnswerHasATurnOnlyWhileItIsEncoded(t *testing.T) {
	turns := newPlaces(1)
	one := turn{places: turns, write: func(to []byte) []byte {
		if turns.taken() != 0 {
			t.Error("it keeps its turn while it writes")
		}
		return to[:0]
	}}
	if one.flow(make([]byte, 100)); turns.taken() != 0 {
		t.Error("a short answer has taken a turn")
	}
	for range 2 {
		if one.flow(make([]byte, wire.FlowBytes)); turns.taken() != 1 {
			t.Error("a long answer goes on without a turn")
		}
	}
	if one.leave(); turns.taken() != 0 {
		t.Error("it keeps its turn after its end")
	}
}

func TestInfoDoesNotStopTheProcess(t *testing.T) {
	stops := func() (count uint64) {
		sample := []metrics.Sample{{Name: "/sched/pauses/total/other:seconds"}}
		metrics.Read(sample)
		for _, some := range sample[0].Value.Float64Histogram().Counts {
			count += some
		}
		return count
	}
	const asked = 100
	before := stops()
	for range asked {
		memoryInfo(&Server{})
	}
	if stopped := stops() - before; stopped >= asked {
		t.Errorf("the process was stopped %d times", stopped)
	}
}
