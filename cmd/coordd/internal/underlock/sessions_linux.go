package underlock

import (
	"errors"
	"syscall"
)

// tree is a reading of the family's live descendants, with the relations of their sessions.
type tree struct {
	session   int             // the root's, in which the command runs
	processes map[int]process // by PID, without the root and the keeper
	parents   map[int]process // by session: the descendant outside it that has a child in it
}

func (f family) readTree() (tree, error) {
	all, err := listProcesses()
	if err != nil {
		return tree{}, err
	}
	t := tree{session: all[f.root].session, processes: map[int]process{}, parents: map[int]process{}}
	descends := f.descent(all)
	for pid, one := range all {
		related := one.group == f.group && f.group != 0 || descends(pid)
		if related && !one.ended && pid != f.root && pid != f.keeper {
			t.processes[pid] = one
		}
	}
	for _, one := range t.processes {
		if parent, found := t.processes[one.parent]; found && parent.session != one.session {
			t.parents[one.session] = parent
		}
	}
	return t, nil
}

// leadsTo reports whether a session, or one that it descends from through live parents, matches.
func (t tree) leadsTo(session int, matches func(session int) bool) bool {
	for range len(t.parents) + 1 { // the reading is not atomic, so it could contain a cycle
		if matches(session) {
			return true
		}
		parent, found := t.parents[session]
		if !found {
			break
		}
		session = parent.session
	}
	return false
}

// includes reports whether a descendant is a member of the family.
func (f family) includes(t tree, one process) bool {
	switch {
	case one.session == t.session:
		return true
	case !f.allSessions || t.leadsTo(one.session, func(s int) bool { return f.daemons[s] }):
		return false
	}
	// A daemon of another user never ends, so waiting for it would keep the lock for ever.
	return maySignal(one.pid) ||
		t.leadsTo(one.session, func(s int) bool { return s == t.session || f.steps[s].isOurs })
}

func maySignal(pid int) bool { return !errors.Is(syscall.Kill(pid, 0), syscall.EPERM) }

// classifySessions records which of the other sessions are steps and which are daemons. It must
// precede a signal, which may end the parent of a step and so make the step look like a daemon.
func (f *family) classifySessions() {
	t, err := f.readTree()
	if err != nil {
		return
	}
	belongs := func(session int) bool {
		s, known := f.steps[session]
		return known && !s.isDetached || session == t.session
	}
	steps, daemons := map[int]step{}, map[int]bool{}
	for _, one := range t.processes {
		if one.session == t.session {
			continue
		}
		isDetached := !t.leadsTo(one.session, belongs)
		if isDetached && !f.isService {
			daemons[one.session] = true
			continue
		}
		s := steps[one.session]
		parent, hasParent := t.parents[one.session]
		s.parent, s.isDetached = parent.member, isDetached
		s.isOurs = s.isOurs || f.steps[one.session].isOurs ||
			!isDetached && one.pid == one.session && maySignal(one.pid)
		if !one.handlesTerm || hasParent && !parent.handlesTerm || !hasParent && isDetached {
			s.unreached = append(s.unreached, one.member)
		}
		steps[one.session] = s
	}
	f.steps, f.daemons = steps, daemons
}

// isAlive reports whether this process still runs.
func (m member) isAlive() bool {
	now, err := readProcess(m.pid)
	return err == nil && now.birth == m.birth && !now.ended
}
