package fsm

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/coordd/coordd/fsm/command"
)

// All routers request the table after a change. It is built once, without blocking Apply, and
// matches its version.
func TestPoolTableIsCachedPerVersion(t *testing.T) {
	t.Parallel()
	l := newTestLog(t)
	session := l.agreed()
	settings := command.PoolSettings{Drain: 1000}
	l.must(
		command.PoolCreate{Pool: "p", Partitions: command.MaxPoolPartitions, Settings: settings},
		command.PoolCreate{Pool: "small", Partitions: 8, Settings: settings},
	)
	ask := func(m *machine, pool string, options Manner) Outcome {
		return m.Answer(&Query{Ops: []command.Op{command.PoolTable{Pool: pool}}}, l.now, options)
	}
	changes := func(o Outcome) []command.Reply {
		return o.Replies[0].Elements[len(o.Replies[0].Elements)-1].Elements
	}
	for _, worker := range []string{"a", "b"} {
		l.must(command.PoolJoin{Weight: 1, Member: command.PoolMember{
			Pool: "p", Worker: worker, Session: session, SecretHash: scenarioSecret,
		}})
		for range 4 {
			l.now += 1000
			l.must(command.SessionKeepAlive{Session: session, SecretHash: scenarioSecret},
				command.Expire{})
		}
		if !ask(l.m, "p", Manner{Brief: true}).Long {
			t.Error("building a large table blocks Apply")
		}
		first, second := ask(l.m, "p", Manner{}), ask(l.m, "p", Manner{Brief: true})
		if second.Long || len(changes(first)) != 4*command.MaxPoolPartitions ||
			&changes(first)[0] != &changes(second)[0] {
			t.Fatal("a cached table was built again")
		}
		ask(l.m, "small", Manner{})
		fresh := newMachine()
		if err := fresh.Restore(bytes.NewReader(snapshotOf(l.m))); err != nil {
			t.Fatal(err)
		}
		if !reflect.DeepEqual(first, ask(fresh, "p", Manner{})) {
			t.Errorf("after %s has joined, the cached table is stale", worker)
		}
	}
}
