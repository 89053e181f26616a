package resp

import (
	"github.com/coordd/coordd/fsm/command"
)

// UserStore persists the users of a server for the ACL commands that change them. Each method must
// apply its result with [Server.SetUsers]. Errors are shown to operators and must not contain
// passwords. The methods may be called from any goroutine.
type UserStore interface {
	// Update applies change to a user and stores the result. A new user has only its name. If change
	// fails, nothing is stored.
	Update(name string, change func(*User) error) error
	// Delete removes users and returns how many of them existed.
	Delete(names []string) (int, error)
	// Load reloads the users.
	Load() error
}

// SetUserStore lets operators change users. Without a store, ACL is read-only.
func (s *Server) SetUserStore(store UserStore) { s.userStore.Store(&store) }

// withUserStore returns the handler of a command that needs the store.
func withUserStore(
	change func(c *connection, store UserStore, argv [][]byte) (command.Reply, error),
) func(*connection, [][]byte) {
	return func(c *connection, argv [][]byte) {
		store := c.server.userStore.Load()
		if store == nil || c.server.native.Open() {
			c.reply(errorf("users cannot be changed here: the node needs --users-file and an operator"))
			return
		}
		c.carryOut() // earlier requests run with the old permissions
		reply, err := change(c, *store, argv)
		if err != nil {
			reply = errorf("%s", err)
		}
		c.reply(reply)
	}
}

func aclSetUser(_ *connection, store UserStore, argv [][]byte) (command.Reply, error) {
	return command.OK(), store.Update(string(argv[2]), func(user *User) error {
		return applyRules(user, argv[3:])
	})
}

func aclDeleteUser(c *connection, store UserStore, argv [][]byte) (command.Reply, error) {
	var names []string
	for _, name := range argv[2:] {
		if string(name) == c.user.Name {
			return errorf("an operator cannot delete itself, so that one is always left"), nil
		}
		names = append(names, string(name))
	}
	deleted, err := store.Delete(names)
	return command.Integer(int64(deleted)), err
}

func aclLoad(_ *connection, store UserStore, _ [][]byte) (command.Reply, error) {
	return command.OK(), store.Load()
}

// aclSave does nothing, because every change is stored before its reply is sent.
func aclSave(*connection, UserStore, [][]byte) (command.Reply, error) { return command.OK(), nil }
