package fsm

import (
	"slices"
	"strconv"
	"strings"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/canonical"
	"github.com/coordd/coordd/fsm/internal/table"
)

// usersRevisionSetting counts the changes of the users. A successor keeps it.
const usersRevisionSetting = command.ReservedPrefix + "users-revision"

func newUserTable(j *table.Journal) *table.Map[string, command.User] {
	return table.NewMap(j, 45, strings.Compare,
		func(c *canonical.Coder, name *string, u *command.User) {
			c.Text(name)
			u.Code(c)
		})
}

func (s *reader) usersRevision() uint64 {
	text, _ := s.settings.Get(usersRevisionSetting)
	revision, _ := strconv.ParseUint(text, 10, 64)
	return revision
}

// changeUsers checks everything before it changes anything.
func (e *effects) changeUsers(op command.ChangeUsers) command.Reply {
	s := e.m.state
	revision := s.usersRevision()
	if op.Revision != revision {
		return command.Integer(0)
	}
	added := 0
	for i := range op.Put {
		if user := &op.Put[i]; user.Name == "" || user.Bytes() > command.MaxUserBytes {
			return command.Errorf(command.CodeLimit,
				"a user needs a name, and has at most %d bytes with its rules", command.MaxUserBytes)
		} else if !s.users.Has(user.Name) {
			added++
		}
	}
	if s.users.Len()+added > command.MaxUsers {
		return command.Errorf(command.CodeLimit, "a cluster stores at most %d users", command.MaxUsers)
	}
	for _, name := range op.Remove {
		s.users.Remove(name)
	}
	for _, user := range op.Put {
		s.users.Put(user.Name, user)
	}
	s.settings.Put(usersRevisionSetting, strconv.FormatUint(revision+1, 10))
	e.m.entry.usersChanged = true
	return command.Integer(int64(revision + 1))
}

// Users returns the users that the log defines, sorted by name, and the number of changes that
// have led to them. The caller must not modify the lists within a user.
func (h *Machine) Users() (users []command.User, revision uint64) {
	m := machineOf(h)
	s := m.read()
	defer s.close()
	users = slices.Grow(users, s.users.Len())
	s.users.All(func(_ string, user command.User) bool {
		users = append(users, user)
		return true
	})
	return users, s.usersRevision()
}
