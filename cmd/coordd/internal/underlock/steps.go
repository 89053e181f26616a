//go:build unix

package underlock

import (
	"slices"
	"syscall"
)

// step is another session that belongs to the job, such as that of a command under "su -c".
type step struct {
	parent member // the process that started the session; zero if it had exited
	// isOurs is set if coordd may signal the session's leader. The job then includes the processes
	// in it that coordd may not signal, even after the parent has exited.
	isOurs bool
	// isDetached is set for the daemon of a service. It is stopped like a step, but is never ours.
	isDetached bool
	// unreached has the processes that cannot have received SIGTERM from the parent as long as they
	// run: they would die of it, the parent dies of it before it can pass it on, or they are a
	// daemon, which has no parent in the job.
	unreached []member
}

// termination records which steps have got the SIGTERM that coordd sent to the command's session.
type termination struct {
	pending  []step       // their parents may still pass the signal on
	sent     map[int]bool // by PID
	complete bool         // coordd has sent it to every step
}

// classifySessions tells steps from daemons, as long as no signal can have separated a step from
// its parent unseen.
func (w *watch) classifySessions() {
	if !w.exited && w.termination == nil {
		w.family.classifySessions()
	}
}

// deliver sends a signal that was meant for the job. While the command runs, steps get it only from
// their parents, because wrappers such as dumb-init pass it on, and many tools abort on a second.
// A repeated SIGTERM goes to them directly, because a parent may wait without passing it on.
func (w *watch) deliver(signal syscall.Signal) {
	recipients := w.family
	recipients.allSessions = recipients.allSessions && w.exited
	switch {
	case signal != syscall.SIGTERM:
	case w.exited:
		w.termination = &termination{complete: true}
	case w.termination == nil:
		w.termination = &termination{sent: map[int]bool{}}
		for _, one := range w.family.steps {
			w.termination.pending = append(w.termination.pending, one)
		}
	default:
		w.termination, recipients.allSessions = &termination{complete: true}, true
	}
	w.complain(signal, recipients.signal(signal))
}

// terminateOrphanedSteps sends SIGTERM for the parents that have exited without passing it on.
// A command may need its daemons while it stops, so they get it after its exit, unless its time is
// limited.
func (w *watch) terminateOrphanedSteps() {
	if w.termination == nil {
		return
	}
	w.termination.pending = slices.DeleteFunc(w.termination.pending, func(one step) bool {
		if one.parent.isAlive() || one.isDetached && !w.exited && w.ending == nil {
			return false
		}
		for _, process := range one.unreached {
			w.terminateOnce(process)
		}
		return true
	})
}

// terminateRemainingSteps sends SIGTERM to the processes of steps that may not have received it,
// so that none is killed without it. It acts once, and reports whether there was such a process.
func (w *watch) terminateRemainingSteps() (found bool) {
	if w.termination == nil || w.termination.complete {
		return false
	}
	w.termination.complete, w.termination.pending = true, nil
	members, _ := w.family.members() // steps are unknown where members cannot be listed
	for _, one := range members {
		if one.inOtherSession && w.terminateOnce(one) {
			found = true
		}
	}
	return found
}

func (w *watch) terminateOnce(process member) (sent bool) {
	if w.termination.sent[process.pid] {
		return false
	}
	w.termination.sent[process.pid] = true
	w.complain(syscall.SIGTERM, process.signal(syscall.SIGTERM))
	return true
}
