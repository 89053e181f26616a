package fsm

import "github.com/coordd/coordd/fsm/command"

func goldenJobOps() []command.Op {
	run := command.JobRun{Tick: "t", KeepMilliseconds: 90_000, MaxStateBytes: 1 << 30}
	return []command.Op{
		command.JobAcquire{
			Acquire: command.HoldAcquire{Names: []string{"golden:job"}, Owner: "o", TTLMilliseconds: 900},
			Owned:   true, AgeMilliseconds: 5,
			Run: command.JobRun{PeriodMilliseconds: 1000, KeepMilliseconds: 500},
		},
		command.JobDone{Name: "golden:job", Token: 1, Run: run},
		command.JobList{Count: 10, Match: "golden:*"},
		command.JobForget{Match: "golden:*", Reason: "why", Actor: "ada"},
		command.JobForget{Match: "golden:*", Reason: "why", Actor: "ada", Cursor: "ffff.ffff.0.0.0"},
		command.JobMark{Name: "golden:job", Token: 2, Run: run},
		command.JobListFailing{Count: 10, Match: "golden:*"},
		command.JobRemove{Match: "golden:*", Reason: "why", Actor: "ada", Cursor: "ffff.ffff.0.0.0"},
	}
}

// fillJobTables leaves a mark, a record, a status, a run in progress and a wait that was skipped.
func (s *scenario) fillJobTables() {
	acquire := func(tick string) command.Op {
		return command.JobAcquire{
			Acquire: command.HoldAcquire{
				Names: []string{"golden:daily"}, TTLMilliseconds: 90_000, WaitMilliseconds: 90_000,
			},
			Run: command.JobRun{Tick: tick, KeepMilliseconds: 90_000},
		}
	}
	s.seal(acquire("1"), acquire("1"), acquire("2"))
	s.seal(command.JobDone{
		Name: "golden:daily", Token: s.machine.state.token(),
		Run: command.JobRun{Tick: "1", KeepMilliseconds: 90_000},
	})
}
