package fsm

import "github.com/coordd/coordd/fsm/command"

// IsResent reports whether op repeats a request that the machine has applied, and so would not add
// a hold or a waiter: its request number has been used, or its owner holds or awaits the lock. It
// also reports true for the acquire of a job whose run is done.
func (h *Machine) IsResent(op command.Op) bool {
	m := machineOf(h)
	s := m.read()
	defer s.close()
	if numbered, is := op.(command.Numbered); is {
		session, _ := s.sessions.Get(numbered.By.Session)
		if numbered.Number <= session.lowWater ||
			s.results.Has(resultKey{numbered.By.Session, numbered.Number}) {
			return true
		}
		op = numbered.Op
	}
	if job, is := op.(command.JobAcquire); is && len(job.Acquire.Names) == 1 {
		run := s.runOf(&job)
		return s.isDone(run) || !s.attemptOf(keyOf(command.Name{Key: run.job}), &job).IsZero()
	}
	if owned, is := op.(command.HoldAcquireOwned); is && len(owned.Names) > 0 {
		attempt, _ := s.findAttempt(command.HoldAcquire(owned))
		return !attempt.IsZero()
	}
	acquire, is := op.(command.HoldAcquire)
	if !is || acquire.Owner == "" || len(acquire.Names) == 0 {
		return false
	}
	key := keyOf(command.Name{Key: acquire.Names[0]})
	_, _, found := s.acquireOf(key, acquire.By.Session, acquire.Owner)
	return found
}
