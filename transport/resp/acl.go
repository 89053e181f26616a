package resp

import (
	"slices"
	"strings"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/redissyntax"
	"github.com/coordd/coordd/transport/native"
)

func aclRows() []*row {
	const categories, group = "@admin @slow @dangerous", "server"
	sub := subcommands("admin noscript loading stale", categories, group)
	forOperators := func(r *row) *row {
		r.forOperators = true
		return r
	}
	changing := func(r *row) *row {
		r.inMulti = refusedInMulti
		return forOperators(r)
	}
	return []*row{container(
		"acl", group, categories, "Shows and changes users and what they may do.",
		sub("cat", -2, "[category]", "Lists the categories of commands, or the commands of one.",
			(*connection).aclCategories),
		sub("dryrun", -4, "name command [argument ...]",
			"Tells whether a user could run a command; of others, to operators.",
			(*connection).tryRun),
		sub("getuser", 3, "name", "Tells what a user may do; of others, to operators.",
			(*connection).aclUser),
		forOperators(sub("list", 2, "", "Lists the users and what they may do; for operators.",
			func(c *connection, _ [][]byte) {
				c.replyUsers(func(user native.User) string {
					flags := "on"
					if c.server.native.Open() {
						flags += " nopass"
					}
					return strings.Join([]string{"user", user.Name, flags, patterns("~", user.Names),
						patterns("&", user.Channels), mayRun(user)}, " ")
				})
			})),
		forOperators(sub("users", 2, "", "Lists the users' names; for operators.",
			func(c *connection, _ [][]byte) {
				c.replyUsers(func(user native.User) string { return user.Name })
			})),
		sub("whoami", 2, "", "Answers the connection's user.", func(c *connection, _ [][]byte) {
			c.reply(bulk(c.user.Name))
		}),
		changing(sub("deluser", -3, "name [name ...]", "Removes users of this node; for operators.",
			changesUsers(aclDeleteUser))),
		changing(sub("load", 2, "", "Reads the users file of this node again; for operators.",
			changesUsers(aclLoad))),
		changing(sub("save", 2, "", "Answers OK, since changes are saved at once; for operators.",
			changesUsers(aclSave))),
		changing(sub("setuser", -3, "name [rule ...]",
			"Makes or changes a user of this node; for operators.", changesUsers(aclSetUser))),
	)}
}

// mayRun says in Redis' rules which commands a user may run.
func mayRun(user native.User) string {
	rules := []string{"+@all"}
	if user.Commands != nil {
		rules = []string{"-@all"}
	}
	for _, r := range allRows {
		inRole := (!r.forOperators || user.Operator) && (!r.changes || !user.Reader)
		_, listed := slices.BinarySearch(user.Commands, r.fullName())
		switch {
		case user.Commands == nil && !inRole:
			rules = append(rules, "-"+r.fullName())
		case listed && inRole:
			rules = append(rules, "+"+r.fullName())
		}
	}
	return strings.Join(rules, " ")
}

// patterns says in Redis' rules which names or channels begin with the prefixes.
func patterns(sign string, prefixes []string) string {
	literally := strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`)
	rules := make([]string, len(prefixes))
	for i, prefix := range prefixes {
		rules[i] = sign + literally.Replace(prefix) + "*"
	}
	return strings.Join(rules, " ")
}

// tryRun tells whether a user could send a request, without sending it.
func (c *connection) tryRun(argv [][]byte) {
	name, request := string(argv[2]), argv[3:]
	account := c.server.native.Account(name)
	r, _ := find(request)
	known := findByName(request[0])
	switch {
	case !c.user.Operator && name != c.user.Name:
		c.reply(native.NotOperator("acl|dryrun"))
	case account == nil:
		c.reply(errorf("User '%.128s' not found", name))
	case known == nil:
		c.reply(errorf("Command '%.128s' not found", request[0]))
	case r == nil:
		c.reply(redissyntax.WrongArity(known.name))
	default:
		c.reply(tried(account, r, request))
	}
}

// tried is the answer of ACL DRYRUN: OK, or what would be refused and why.
func tried(u *native.Account, r *row, request [][]byte) command.Reply {
	missing := lacks(u, r, request)
	if r.forOperators && !u.Operator || r.changes && u.Reader {
		missing = lack{what: "command"}
	}
	switch missing.what {
	case "":
		return command.OK()
	case "command":
		return bulk("User " + u.Name + " has no permissions to run the '" + r.fullName() + "' command")
	}
	return bulk("User " + u.Name + " has no permissions to access the '" + missing.name + "' " +
		missing.what)
}

func (c *connection) replyUsers(line func(native.User) string) {
	var lines []command.Reply
	for _, user := range c.server.native.Users() {
		lines = append(lines, bulk(line(user)))
	}
	c.reply(command.Array(lines...))
}

// aclUser tells about a user in the form of ACL GETUSER, but nothing about passwords.
func (c *connection) aclUser(argv [][]byte) {
	name := string(argv[2])
	if !c.user.Operator && name != c.user.Name {
		c.reply(native.NotOperator("acl|getuser"))
		return
	}
	users := c.server.native.Users()
	at := slices.IndexFunc(users, func(user native.User) bool { return user.Name == name })
	if at < 0 {
		c.reply(command.Nil())
		return
	}
	flags := []command.Reply{bulk("on")}
	if c.server.native.Open() {
		flags = append(flags, bulk("nopass"))
	}
	told := []command.Reply{
		bulk("flags"), command.Array(flags...),
		bulk("passwords"), command.Array(),
		bulk("commands"), bulk(mayRun(users[at])),
		bulk("keys"), bulk(patterns("~", users[at].Names)),
		bulk("channels"), bulk(patterns("&", users[at].Channels)),
		bulk("selectors"), command.Array(),
	}
	var quotas []command.Reply
	for _, used := range c.server.native.Account(name).Usage() {
		quotas = append(quotas, bulk(used.String()))
	}
	if quotas != nil {
		told = append(told, bulk("quotas"), command.Array(quotas...))
	}
	c.reply(command.Map(told...))
}

func (c *connection) aclCategories(argv [][]byte) {
	if len(argv) > 3 {
		c.reply(errorf("wrong number of arguments for 'acl|cat' command"))
		return
	}
	var found []string
	for _, r := range allRows {
		for _, category := range strings.Fields(r.categories) {
			category = strings.TrimPrefix(category, "@")
			switch {
			case len(argv) == 2 && !slices.Contains(found, category):
				found = append(found, category)
			case len(argv) == 3 && is(argv[2], category):
				found = append(found, r.fullName())
			}
		}
	}
	if len(found) == 0 {
		c.reply(errorf("Unknown category '%.128s'", argv[2]))
		return
	}
	c.reply(bulks(found))
}
