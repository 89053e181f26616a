package inspection

import (
	"fmt"
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm/command"
)

func (c *testCluster) startRun(run command.JobRun) command.JobDone {
	grant := c.send(1, command.JobAcquire{
		Acquire: command.HoldAcquire{Names: []string{"job"}, TTLMilliseconds: 500, Owner: "o"}, Run: run,
	})
	token, _ := grant.Lookup("token")
	began, _ := grant.Lookup("began_ms")
	return command.JobDone{
		Name: "job", Token: command.Token(token.Integer), Run: run, Began: began.Integer,
	}
}

func (c *testCluster) wantRuns(want string) {
	c.t.Helper()
	var runs []string
	for _, past := range c.ask("job").Holds {
		runs = append(runs,
			fmt.Sprintf("%s %s %d by %s", past.Run.Outcome, past.Run.Tick, past.Run.PeriodMs, past.Owner))
	}
	if got := strings.Join(runs, ", "); got != want {
		c.t.Errorf("the runs are %q, want %q", got, want)
	}
}

func TestHistoryHasTickAndOutcomeOfRuns(t *testing.T) {
	c := newTestCluster(t)
	long := strings.Repeat("t", 1000)
	c.apply("A", c.startRun(command.JobRun{Tick: long, KeepMilliseconds: 500}))
	failed := c.startRun(command.JobRun{PeriodMilliseconds: 1000, KeepMilliseconds: 500})
	c.apply("A", command.HoldRelease{Name: "job", Hold: command.HoldRef{Token: failed.Token}})
	lost := c.startRun(command.JobRun{Tick: "3", KeepMilliseconds: 500})
	c.run("600ms")
	c.apply("A", command.Expire{})
	first := "succeeded " + long[:MaxHolderBytes] + " 0 by o"
	c.wantRuns("lost 3 0 by o, failed  1000 by o, " + first)
	c.restartAll(stopClean)
	c.apply("A", lost) // which also makes it an overrun
	c.wantRuns("succeeded 3 0 by o, failed  1000 by o, " + first)
	c.apply("A", failed)
	c.restartAll(stopClean)
	c.wantRuns("succeeded 3 0 by o, succeeded  1000 by o, " + first)
}
