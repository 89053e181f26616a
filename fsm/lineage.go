package fsm

import (
	"strconv"
	"strings"

	"github.com/coordd/coordd/fsm/command"
)

// These settings hold a Lineage. Only a restore writes them. Lists are separated by spaces.
const (
	predecessorsSetting = command.ReservedPrefix + "predecessors"
	replacedSetting     = command.ReservedPrefix + "replaced"
	restoredAtSetting   = command.ReservedPrefix + "restored-at"
	quietForSetting     = command.ReservedPrefix + "quiet-for"
)

const maxPredecessors = 16

// Lineage describes where the state of a cluster came from. It is zero for a cluster that started
// empty.
type Lineage struct {
	// Predecessors is the result of Machine.Predecessors.
	Predecessors []string `json:"predecessors,omitempty"`
	// Replaced lists the predecessors that an operator has declared replaced.
	Replaced []string `json:"replaced,omitempty"`
	// RestoredUnixMs is the time of the last restore, and QuietMs the length of its quiet period.
	// They are 0 if the build that restored the state did not record them.
	RestoredUnixMs int64 `json:"restored_unix_ms,omitempty"`
	QuietMs        int64 `json:"quiet_ms,omitempty"`
}

// Lineage returns where the state came from.
func (h *Machine) Lineage() Lineage {
	m := machineOf(h)
	s := m.read()
	defer s.close()
	return Lineage{
		Predecessors: s.listSetting(predecessorsSetting), Replaced: s.listSetting(replacedSetting),
		RestoredUnixMs: s.intSetting(restoredAtSetting), QuietMs: s.intSetting(quietForSetting),
	}
}

// Predecessors lists the IDs of the clusters that this one was restored or recovered from, directly
// or through others. The newest comes first, and at most 16 are kept.
func (h *Machine) Predecessors() []string {
	m := machineOf(h)
	return m.Lineage().Predecessors
}

// extendLineage adds a restore to the lineage that s has inherited from the cluster former.
func (s *state) extendLineage(former string, succession Succession) {
	prepend := func(key string) {
		ids := append([]string{former}, s.listSetting(key)...)
		s.settings.Put(key, strings.Join(ids[:min(len(ids), maxPredecessors)], " "))
	}
	prepend(predecessorsSetting)
	if succession.Replace {
		prepend(replacedSetting)
	}
	s.settings.Put(restoredAtSetting, strconv.FormatInt(succession.UnixMs, 10))
	s.settings.Put(quietForSetting, strconv.FormatInt(succession.QuietMs, 10))
}

func (s *reader) listSetting(key string) []string {
	text, _ := s.settings.Get(key)
	return strings.Fields(text)
}

// intSetting returns 0 for a missing setting.
func (s *reader) intSetting(key string) int64 {
	text, _ := s.settings.Get(key)
	number, _ := strconv.ParseInt(text, 10, 64)
	return number
}
