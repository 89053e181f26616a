package fsm

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/coordd/coordd/fsm/command"
)

// quietSetting is the setting with the instant until which a founded cluster grants nothing.
const quietSetting = command.ReservedPrefix + "quiet-until"

// predecessorsSetting is the setting with the IDs of the clusters that this one has replaced,
// newest first and separated by spaces. It keeps maxPredecessors of them.
const (
	predecessorsSetting = command.ReservedPrefix + "predecessors"
	maxPredecessors     = 16
)

// Successor makes the machine with which a new cluster goes on after this one is gone: its log
// begins after the given index, and so do its tokens.
//
// Redis values stay, with the time that they had left and a new token. Pools stay, without workers.
// Sessions, native holds, queues and remembered answers end: what became of them after this state
// is not known. For quiet milliseconds of replicated time, QuietUntil tells the leader to grant
// nothing. An index that does not lie above all tokens of this state is an error.
func (m *Machine) Successor(index uint64, quiet int64) (*Machine, error) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	old := m.state
	if newest := old.tokenBase + old.index; index <= newest && newest > 0 {
		return nil, fmt.Errorf("tokens up to %d were granted, so new ones cannot begin after %d",
			newest, index)
	}
	next := New()
	s := next.state
	s.index, s.term, s.now, s.clockOffset = index, 1, old.now, old.clockOffset
	s.revision = old.revision
	e := next.begin(command.Position{Index: index}, command.Request{})
	copyRows(s.versions, old.versions)
	copyRows(s.settings, old.settings)
	copyRows(s.scripts, old.scripts)
	copyRows(s.scriptAges, old.scriptAges)
	old.names.all(func(key nameKey, record nameRecord) bool {
		if _, ended := old.lifeOf(record); record.isRedis() && !ended {
			e.store(key, nameRecord{
				holding: record.holding, token: s.token(), revision: s.nextRevision(),
				deadline: record.deadline, value: record.value, parts: record.parts,
			})
			s.inheritElements(old, record.parts)
		}
		return true
	})
	if err := e.inheritPools(old); err != nil {
		return nil, err
	}
	if quiet > 0 {
		s.settings.put(quietSetting, strconv.FormatInt(int64(s.now.Add(quiet)), 10))
	} else {
		s.settings.remove(quietSetting)
	}
	if old.clusterID != "" {
		ids := append([]string{old.clusterID}, old.predecessors()...)
		s.settings.put(predecessorsSetting, strings.Join(ids[:min(len(ids), maxPredecessors)], " "))
	}
	next.entry.reset()
	s.extendChain()
	next.hashes.add(s.index, s.chain)
	return next, nil
}

// inheritElements takes over the elements of a collection from another state. Its members get new
// tokens, as names do.
func (s *state) inheritElements(old *state, of *parts) {
	if of == nil {
		return
	}
	old.members.from(memberKey{collection: of.id}, func(key memberKey, record memberRecord) bool {
		if key.collection == of.id {
			s.members.put(key, memberRecord{record.value, s.token()})
		}
		return key.collection == of.id
	})
	old.items.from(firstItem(of.id), func(key itemKey, item []byte) bool {
		if key.collection == of.id {
			s.items.put(key, item)
		}
		return key.collection == of.id
	})
	old.scores.from(lowestScore(of.id), func(key scoreKey, _ none) bool {
		if key.collection == of.id {
			s.scores.put(key, none{})
		}
		return key.collection == of.id
	})
}

func copyRows[K comparable, V any](to, from *table[K, V]) {
	from.all(func(key K, value V) bool {
		to.put(key, value)
		return true
	})
}

// inheritPools makes the pools of another state anew, with their pins.
func (e *effects) inheritPools(old *state) (err error) {
	old.pools.all(func(name string, record poolRecord) bool {
		e.position.Offset++
		reply := e.createPool(command.PoolCreate{
			Pool: name, Partitions: record.partitions, Settings: record.settings,
		})
		if reply.IsError() {
			err = fmt.Errorf("pool %s cannot be taken over: %s", quote(name), reply.Text)
		}
		return err == nil
	})
	copyRows(e.m.state.pins, old.pins)
	return err
}

// QuietUntil is the instant until which the cluster must grant nothing, because clients of the one
// before it may still hold what it granted. 0 is for a cluster without a predecessor.
func (m *Machine) QuietUntil() command.Instant {
	m.mu.RLock()
	defer m.mu.RUnlock()
	until, _ := m.state.settings.get(quietSetting)
	instant, _ := strconv.ParseInt(until, 10, 64)
	return command.Instant(instant)
}

// Predecessors lists the IDs of the clusters that this one was restored or recovered from, directly
// or through others. The newest comes first, and at most 16 are kept.
func (m *Machine) Predecessors() []string {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.state.predecessors()
}

func (s *state) predecessors() []string {
	ids, _ := s.settings.get(predecessorsSetting)
	return strings.Fields(ids)
}

// LongestLease is how long, in milliseconds, a client may believe in a native hold of this state
// without hearing from the cluster, lock-delays included.
func (m *Machine) LongestLease() (longest int64) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	s := m.state
	s.sessions.all(func(_ command.SessionID, session sessionRecord) bool {
		if !session.node {
			longest = max(longest, session.ttl)
		}
		return true
	})
	sessions, delay := longest, int64(0)
	s.acquires.all(func(_ command.WaiterID, a acquireRecord) bool {
		longest, delay = max(longest, a.ttl), max(delay, a.delay)
		return true
	})
	return max(longest, sessions+delay)
}

// LongestValue is the Redis key whose value has the longest time left before it ends by itself, in
// milliseconds; 0 when none does.
func (m *Machine) LongestValue() (name command.Name, left int64) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	s := m.state
	s.names.all(func(key nameKey, record nameRecord) bool {
		if rest := int64(record.deadline - s.now); record.isRedis() && rest > left {
			name, left = key.name(), rest
		}
		return true
	})
	return name, left
}
