package fsm

import (
	"strconv"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/table"
)

// allowance is how much a restricted request may add. The numbers are part of machine version 8.
type allowance struct {
	bytes           int // for any request, such as a counter that gains a digit
	releaseElements int // for a release, such as a wake-up for a waiter or a completion marker
	releaseBytes    int
}

var (
	fullAllowance     = allowance{bytes: 256, releaseElements: 4, releaseBytes: 16 << 10}
	overfullAllowance = allowance{bytes: 16, releaseBytes: 256}
)

// restrictionOf unwraps an op and adds the restriction that follows from the memory limit. The kind
// of a native command shows whether it grows the state, so nodes reject those themselves.
func (m *machine) restrictionOf(op command.Op) (rule command.Restricted, restricted bool) {
	if rule, restricted = op.(command.Restricted); !restricted {
		rule.Op = op
	}
	if level := m.entry.memory; level.Full() {
		if kind := rule.Op.Kind(); kind == command.KindTransaction || command.Nestable(kind) {
			rule.Full, rule.Overfull, restricted = true, rule.Overfull || level.Overfull(), true
		}
	}
	return rule, restricted
}

// executeRestricted is executeMetered followed by the check of the op's net effect.
func (m *machine) executeRestricted(e *effects, op command.Op) (reply command.Reply, done bool) {
	rule, restricted := m.restrictionOf(op)
	reply, done = m.executeMetered(e, rule.Op)
	if done && restricted && !m.state.netEffect().obeys(rule) {
		return OutOfMemory(), false
	}
	return reply, done
}

// netEffect summarizes the running command's changes to Redis values.
type netEffect struct {
	elements int  // strings, and elements of collections
	bytes    int  // of keys, members and values
	changed  bool // by the command, not by expiry
	released bool // it removed a key or an element, or lowered a counter
	renewed  bool // it changed a member's score, or the deadline of a value that kept its owner
}

func (n netEffect) obeys(rule command.Restricted) bool {
	allowed := fullAllowance
	if rule.Overfull {
		allowed = overfullAllowance
	}
	elements, bytes := 0, allowed.bytes
	if n.released {
		elements, bytes = allowed.releaseElements, allowed.releaseBytes
	}
	if rule.ReleasesOnly && n.changed && !n.released && !n.renewed {
		return false
	}
	return n.elements <= elements && (!rule.Full || n.bytes <= bytes)
}

// netEffect sums the changes in the running command's undo log.
func (s *state) netEffect() (n netEffect) {
	s.names.EachChange(func(c table.Change[nameKey, nameRecord]) {
		s.addNameChange(&n, c.Key, c.Before, c.After)
	})
	s.members.EachChange(func(c table.Change[memberKey, memberRecord]) {
		n.bytes += len(c.After.value) - len(c.Before.value)
		switch {
		case !c.Existed:
			n.bytes += len(c.Key.member)
		case !c.Exists:
			n.bytes -= len(c.Key.member)
		case s.scores.Has(scoreKeyOf(c.Key, c.After)):
			n.renewed = true
		case isLower(c.After.value, c.Before.value):
			n.released = true
		}
	})
	s.items.EachChange(func(c table.Change[itemKey, []byte]) {
		n.bytes += len(c.After) - len(c.Before)
	})
	return n
}

// addNameChange counts elements by the sizes in the names' records, because the rows of a large
// collection outlive the command that deletes it.
func (s *state) addNameChange(n *netEffect, key nameKey, old, record nameRecord) {
	var before, after nameRecord
	if old.isRedis() {
		before = old
		n.bytes -= len(key.key) + len(before.value)
	}
	if record.isRedis() {
		after = record
		n.bytes += len(key.key) + len(after.value)
	}
	added := elementsOf(after) - elementsOf(before)
	n.elements += added
	if _, expired := s.lifeOf(before); expired || !before.isRedis() && !after.isRedis() {
		return
	}
	n.changed = true
	n.released = n.released || added < 0 || isLower(after.value, before.value)
	n.renewed = n.renewed ||
		after.token == before.token && after.deadline != 0 && after.deadline != before.deadline
}

func elementsOf(record nameRecord) int {
	switch {
	case record.isCollection():
		return int(record.parts.size)
	case record.isRedis():
		return 1
	}
	return 0
}

// scoreKeyOf returns the key that a member has in the scores table if it belongs to a sorted set.
func scoreKeyOf(key memberKey, record memberRecord) scoreKey {
	if len(record.value) != len(scoreValue(0)) {
		return scoreKey{}
	}
	return scoreKey{key.collection, scoreOf(record), key.member}
}

// isLower reports whether both values are integers and the first is the smaller one.
func isLower(a, b []byte) bool {
	const longest = len("-9223372036854775808")
	if len(a) == 0 || len(b) == 0 || len(a) > longest || len(b) > longest {
		return false
	}
	first, err := strconv.ParseInt(string(a), 10, 64)
	if err != nil {
		return false
	}
	second, err := strconv.ParseInt(string(b), 10, 64)
	return err == nil && first < second
}
