package resp

import (
	"github.com/coordd/coordd/fsm/command"
)

// UserStore is where the users of a server are kept, for the ACL commands that change them. Each
// method puts its result in force with [Server.SetUsers]. Errors are shown to operators, and must
// hold no password. The methods may be called from any goroutine.
type UserStore interface {
	// Update stores what change makes of a user. One that does not exist has only its name. When
	// change fails, nothing is stored.
	Update(name string, change func(*User) error) error
	// Delete removes users, and counts those that existed.
	Delete(names []string) (int, error)
	// Load reads the users again.
	Load() error
}

// SetUserStore lets operators change users. Without a store, ACL only shows them.
func (s *Server) SetUserStore(store UserStore) { s.userStore.Store(&store) }

// changesUsers makes the handler of a command that needs the store.
func changesUsers(
	change func(c *connection, store UserStore, argv [][]byte) (command.Reply, error),
) func(*connection, [][]byte) {
	return func(c *connection, argv [][]byte) {
		store := c.server.userStore.Load()
		if store == nil || c.server.native.Open() {
			c.reply(errorf("users cannot be changed here: the node needs --users-file and an operator"))
			return
		}
		c.carryOut() // what came before runs with the rights that it came with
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

// aclSave has nothing left to do: each change was stored before it was answered.
func aclSave(*connection, UserStore, [][]byte) (command.Reply, error) { return command.OK(), nil }
