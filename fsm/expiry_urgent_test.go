package fsm

import (
	"fmt"
	"slices"
	"testing"

	"github.com/coordd/coordd/fsm/command"
)

// expiryBacklogs add far more that expires after 1,000 to 1,049 ms than one Expire command ends.
var expiryBacklogs = map[string]func(*testLog){
	"keys": func(l *testLog) {
		l.fill(3000, func(i int) command.Op { return setNX(fmt.Sprint(i), "v", int64(1000+i%50)) })
	},
	"holds": func(l *testLog) {
		l.fill(1000, func(i int) command.Op {
			return command.LockAcquire{Name: fmt.Sprint(i), TTLMilliseconds: int64(1000 + i%50)}
		})
	},
	"holds of a session": func(l *testLog) {
		by := l.credentials(1000)
		l.fill(1000, func(i int) command.Op {
			return command.HoldAcquire{Names: []string{fmt.Sprint(i)}, By: by}
		})
	},
}

func TestAwaitedExpiryOvertakesBacklog(t *testing.T) {
	t.Parallel()
	job := []string{"job"}
	wait := command.HoldAcquire{Names: job, TTLMilliseconds: 9000, WaitMilliseconds: 9000}
	cases := map[string]struct {
		prepare func(*testLog)
		want    EventType
	}{
		"key": {func(l *testLog) { l.must(setNX("job", "v", 1100), wait) }, EventWaiterGranted},
		"hold": {func(l *testLog) {
			l.must(command.HoldAcquire{Names: job, TTLMilliseconds: 1100}, wait)
		}, EventWaiterGranted},
		"session": {func(l *testLog) {
			l.must(command.HoldAcquire{Names: job, By: l.credentials(1100)}, wait)
		}, EventWaiterGranted},
		"second permit": {func(l *testLog) {
			permit := wait
			permit.Mode, permit.Limit, permit.Permits = command.Semaphore, 2, 1
			short := permit
			short.TTLMilliseconds = 1100
			l.must(permit, short, permit)
		}, EventWaiterGranted},
		"timeout": {func(l *testLog) {
			short := wait
			short.WaitMilliseconds = 1100
			l.must(wait, wait, short)
		}, EventWaiterGone},
		"worker": {func(l *testLog) {
			by := l.credentials(1100)
			l.must(command.PoolCreate{
				Pool: "job", Partitions: 8, Settings: command.PoolSettings{Drain: 30_000},
			})
			l.must(command.PoolJoin{Weight: 1, Member: command.PoolMember{
				Pool: "job", Worker: "w", Session: by.Session, SecretHash: by.Secret,
			}}, command.Expire{})
		}, EventPoolChanged},
	}
	for backlog, fill := range expiryBacklogs {
		for name, c := range cases {
			l := raised(t)
			fill(l)
			c.prepare(l)
			l.now += 1100
			expire := command.Command{Op: command.Expire{}}
			events := slices.Concat(l.seal(expire).Events, l.seal(expire).Events)
			if !l.m.HasWork() || !slices.ContainsFunc(events, func(event Event) bool {
				return event.Type == c.want && event.Name.Key == "job"
			}) {
				t.Errorf("the %s did not expire ahead of the %s", name, backlog)
			}
			if err := checkInvariants(l.m); err != nil {
				t.Errorf("%s behind %s: %v", name, backlog, err)
			}
		}
	}
}
