package fsm

import (
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/table"
)

// maxCheckedMembers is how many members of deleted collections are examined for one held-up
// command. If there are more, one of them is assumed to be new. It is part of machine version 14.
const maxCheckedMembers = 20_000

// heldUpReply is stored for a command.HeldUp that was undone. Its code keeps the rest of the lane
// from running, also in a later attempt, and makes the node close the connection.
func heldUpReply() command.Reply {
	return command.Errorf(command.CodeUnknownOutcome,
		"the command was held up and would have freed a newer hold")
}

// freesNewerHold reports whether the running command has deleted or decremented a key or member
// that was granted after a log index. It compares the states before and after the whole command, so
// what the command has granted itself does not count.
func (s *state) freesNewerHold(index uint64) bool {
	lastToken := s.lastTokenAt(index)
	var deleted []uint64
	survives := map[uint64]bool{} // has the ID of each changed collection that had not expired
	names, _ := netChanges(s.names)
	for _, c := range names {
		if _, expired := s.lifeOf(c.Before); expired || !c.Before.isRedis() {
			continue
		}
		newer := c.Before.token > lastToken || c.Before.waiter.Index > index
		if newer && (!c.After.isRedis() || isLower(c.After.value, c.Before.value)) {
			return true
		}
		if c.Before.isCollection() {
			id := c.Before.parts.id
			survives[id] = c.After.isCollection() && c.After.parts.id == id
			if !survives[id] {
				deleted = append(deleted, id)
			}
		}
	}
	members, changed := netChanges(s.members)
	for _, c := range members {
		kept, live := survives[c.Key.collection]
		if live && c.Existed && c.Before.token > lastToken &&
			(!kept || !c.Exists || isLower(c.After.value, c.Before.value)) {
			return true
		}
	}
	return s.hasNewerMember(deleted, lastToken, changed)
}

// hasNewerMember searches collections for a member with a token above lastToken, other than those
// in skip. The members of a large collection outlive its deletion, and so are not in the undo log.
func (s *state) hasNewerMember(
	collections []uint64, lastToken command.Token, skip map[memberKey]int,
) (found bool) {
	checked := 0
	for _, id := range collections {
		s.members.From(memberKey{collection: id}, func(key memberKey, member memberRecord) bool {
			if key.collection != id {
				return false
			}
			checked++
			_, skipped := skip[key]
			found = checked > maxCheckedMembers || (!skipped && member.token > lastToken)
			return !found
		})
		if found {
			return true
		}
	}
	return false
}

// netChanges merges the running command's changes to each row. It also returns the position of each
// key in that list.
func netChanges[K comparable, V any](t *table.Flat[K, V]) ([]table.Change[K, V], map[K]int) {
	var changes []table.Change[K, V]
	positions := map[K]int{}
	t.EachChange(func(c table.Change[K, V]) {
		if at, seen := positions[c.Key]; seen {
			changes[at].After, changes[at].Exists = c.After, c.Exists
			return
		}
		positions[c.Key] = len(changes)
		changes = append(changes, c)
	})
	return changes, positions
}
