package resp

import (
	"maps"
	"slices"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/access"
)

// usersRow is COORDD.USERS. Unlike ACL, it never changes only one node.
func usersRow() *row {
	const categories, group = "@admin @slow @dangerous", "coordd"
	sub := subcommands("admin noscript", categories, group)
	users := container("coordd.users", group, categories,
		"Lists and changes the users of the cluster; for operators.",
		sub("list", 2, "", "Lists the users, and where each is defined.", (*connection).listUsers),
		sub("set", -3, "name [rule ...]",
			"Applies the rules of ACL SETUSER; a new user begins with access to everything.",
			withUsers(func(c *connection, argv [][]byte) (command.Reply, error) {
				return c.changeUsers(c.setUser(access.Unrestricted(string(argv[2])), argv[3:], true))
			})),
		sub("remove", -3, "name [name ...]", "Removes users on all nodes.",
			withUsers(func(c *connection, argv [][]byte) (command.Reply, error) {
				names, err := c.otherUsers(argv[2:])
				if err != nil {
					return command.Reply{}, err
				}
				return c.changeUsers(c.deleteUsers(names))
			})),
		sub("reset", -3, "name [name ...]", "Lets the nodes' users files define these users again.",
			withUsers(func(c *connection, argv [][]byte) (command.Reply, error) {
				return c.changeUsers(c.resetUsers(userNames(argv[2:])))
			})),
	)
	for _, child := range users.children {
		if child.name != "help" {
			child.forOperators, child.inMulti = true, refusedInMulti
		}
	}
	return users
}

func (c *connection) listUsers([][]byte) {
	set := c.server.native.Users()
	names := slices.AppendSeq(slices.Collect(maps.Keys(set.Stored)), maps.Keys(set.Digests))
	slices.Sort(names)
	var rows []command.Reply
	for _, name := range slices.Compact(names) {
		user, stored := set.Stored[name]
		if !stored {
			user = set.Configured[name]
		}
		rows = append(rows, userRow(&user, stored, set.Digests[name] != ""))
	}
	c.reply(command.Array(rows...))
}

// userRow describes a user, without the hashes of its passwords.
func userRow(u *command.User, stored, configured bool) command.Reply {
	state, role, channels := "on", "user", u.Names
	switch {
	case u.Deleted:
		state = "deleted"
	case u.Disabled:
		state = "off"
	}
	switch {
	case u.Operator:
		role = "operator"
	case u.Reader:
		role = "reader"
	}
	if u.OwnChannels {
		channels = u.Channels
	}
	var quotas []command.Reply
	limits := access.Quotas(u)
	for _, name := range slices.Sorted(maps.Keys(limits)) {
		quotas = append(quotas, bulk(name), command.Integer(int64(limits[name])))
	}
	return command.Map(
		bulk("name"), bulk(u.Name),
		bulk("state"), bulk(state),
		bulk("role"), bulk(role),
		bulk("stored"), command.Bool(stored),
		bulk("configured"), command.Bool(configured),
		bulk("passwords"), command.Integer(int64(len(u.Hashes))),
		bulk("names"), bulks(u.Names),
		bulk("channels"), bulks(channels),
		bulk("commands"), bulks(u.Commands),
		bulk("quotas"), command.Map(quotas...),
	)
}
