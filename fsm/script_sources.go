package fsm

import (
	"bytes"
	"cmp"
	"crypto/sha1"
	"encoding/hex"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/fsm/internal/table"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// Each stored source is in one of two eviction queues: scriptAges for SCRIPT LOAD and evalAges for
// EVAL. A client that generates scripts therefore cannot evict one that another client calls only
// by its SHA1. Before machine version 9, all sources are in scriptAges.

func newScriptQueue(j *table.Journal, id byte) *table.Map[uint64, string] {
	return table.NewMap(j, id, cmp.Compare[uint64],
		func(c *canonical.Coder, age *uint64, sum *string) {
			c.Uint(age)
			c.Text(sum)
		})
}

func (s *state) loadScript(op command.ScriptLoad) command.Reply {
	return s.storeScript(op.Source, s.scriptAges, s.atLeast(versions.Isolation))
}

func (e *effects) cacheScript(op command.ScriptCache) command.Reply {
	return e.m.state.storeScript(op.Source, e.m.state.evalAges, false)
}

// storeScript appends a source to a queue, and evicts the oldest one if the queue is full. A source
// that is already stored moves only if requeue is set.
func (s *state) storeScript(
	source []byte, queue *table.Map[uint64, string], requeue bool,
) command.Reply {
	if len(source) > command.MaxScriptBytes {
		return command.Errorf(command.CodeLimit, "a script has at most %d bytes; this one has %d",
			command.MaxScriptBytes, len(source))
	}
	sum := sha1.Sum(source)
	name := hex.EncodeToString(sum[:])
	if stored, found := s.scripts.Get(name); found {
		if !requeue {
			return text(name)
		}
		s.scriptAges.Remove(stored.age)
		s.evalAges.Remove(stored.age)
	}
	if queue.Len() >= command.MaxScripts {
		s.evictScript(queue)
	}
	age := s.nextRevision()
	s.scripts.Put(name, scriptRecord{source: bytes.Clone(source), age: age})
	queue.Put(age, name)
	return text(name)
}

func (s *state) evictScript(queue *table.Map[uint64, string]) {
	age, name, _ := queue.First()
	queue.Remove(age)
	s.scripts.Remove(name)
}

func (s *state) flushScripts() command.Reply {
	for _, queue := range []*table.Map[uint64, string]{s.scriptAges, s.evalAges} {
		for queue.Len() > 0 {
			s.evictScript(queue)
		}
	}
	return command.OK()
}
