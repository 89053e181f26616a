package resp

import (
	"cmp"
	"slices"
	"strings"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/redissyntax"
	"github.com/coordd/coordd/internal/native"
)

func aclRows() []*row {
	const categories, group = "@admin @slow @dangerous", "server"
	sub := subcommands("admin noscript loading stale", categories, group)
	harmless := subcommands("noscript loading stale", "@slow", group)
	forOperators := func(r *row) *row {
		r.forOperators = true
		return r
	}
	changing := func(r *row) *row {
		r.inMulti = refusedInMulti
		return forOperators(r)
	}
	return []*row{container(
		"acl", group, categories, "Inspects and changes users and their permissions.",
		harmless("cat", -2, "[category]", "Lists the categories of commands, or the commands of one.",
			(*connection).aclCategories),
		sub("dryrun", -4, "name command [argument ...]",
			"Checks whether a user may run a command; only operators may check other users.",
			(*connection).aclDryRun),
		sub("getuser", 3, "name",
			"Returns a user's permissions; only operators may inspect other users.",
			(*connection).aclGetUser),
		forOperators(sub("list", 2, "", "Lists the users and their permissions; for operators.",
			func(c *connection, _ [][]byte) {
				c.replyUsers(func(user *native.Account) string {
					rules := slices.Concat([]string{"user", user.Name}, c.userFlags(user), []string{
						user.Permissions().Names.Rules("~"),
						cmp.Or(user.Permissions().Channels.Rules("&"), "resetchannels"),
						commandRules(user),
					})
					return strings.Join(slices.DeleteFunc(rules, func(r string) bool { return r == "" }), " ")
				})
			})),
		forOperators(sub("users", 2, "", "Lists the users' names; for operators.",
			func(c *connection, _ [][]byte) {
				c.replyUsers(func(user *native.Account) string { return user.Name })
			})),
		harmless("whoami", 2, "", "Returns the connection's user.", func(c *connection, _ [][]byte) {
			c.reply(bulk(c.user.Name))
		}),
		changing(sub("deluser", -3, "name [name ...]", "Removes users on all nodes; for operators.",
			withUsers(aclDeleteUser))),
		changing(sub("load", 2, "", "Reloads this node's users file; for operators.",
			withUsers(aclLoad))),
		changing(sub("save", 2, "",
			"Does nothing, as changes are saved immediately; for operators.", withUsers(aclSave))),
		changing(sub("setuser", -3, "name [rule ...]",
			"Creates or changes a user on all nodes; for operators.", withUsers(aclSetUser))),
	)}
}

// commandRules returns the ACL rules that describe which commands a user may run.
func commandRules(user *native.Account) string {
	rules, allowed := []string{"+@all"}, user.Permissions().Commands
	if !allowed.All {
		rules = []string{"-@all"}
	}
	for _, r := range allRows {
		inRole := (!r.forOperators || user.Operator) && (!r.changes || !user.Reader)
		switch {
		case allowed.All && !inRole:
			rules = append(rules, "-"+r.fullName())
		case !allowed.All && allowed.Has(r.fullName()) && inRole:
			rules = append(rules, "+"+r.fullName())
		}
	}
	return strings.Join(rules, " ")
}

func (c *connection) userFlags(user *native.Account) []string {
	switch {
	case user.Disabled():
		return []string{"off"}
	case c.server.native.Open():
		return []string{"on", "nopass"}
	}
	return []string{"on"}
}

// aclDryRun checks whether a user may send a request, without running it.
func (c *connection) aclDryRun(argv [][]byte) {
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
		c.reply(dryRunReply(account, r, request))
	}
}

// dryRunReply returns OK, or the reason why the request would be refused.
func dryRunReply(u *native.Account, r *row, request [][]byte) command.Reply {
	denied := checkAccess(u, r, request, false)
	if r.forOperators && !u.Operator || r.changes && u.Reader {
		denied = denial{kind: "command"}
	}
	switch denied.kind {
	case "":
		return command.OK()
	case "command":
		return bulk("User " + u.Name + " has no permissions to run the '" + r.fullName() + "' command")
	}
	return bulk("User " + u.Name + " has no permissions to access the '" + denied.name + "' " +
		denied.kind)
}

func (c *connection) replyUsers(line func(*native.Account) string) {
	var lines []command.Reply
	for _, user := range c.server.native.Accounts() {
		lines = append(lines, bulk(line(user)))
	}
	c.reply(command.Array(lines...))
}

// aclGetUser handles ACL GETUSER. It reveals nothing about passwords.
func (c *connection) aclGetUser(argv [][]byte) {
	name := string(argv[2])
	if !c.user.Operator && name != c.user.Name {
		c.reply(native.NotOperator("acl|getuser"))
		return
	}
	user := c.server.native.Account(name)
	if user == nil {
		c.reply(command.Nil())
		return
	}
	fields := []command.Reply{
		bulk("flags"), bulks(c.userFlags(user)),
		bulk("passwords"), command.Array(),
		bulk("commands"), bulk(commandRules(user)),
		bulk("keys"), bulk(user.Permissions().Names.Rules("~")),
		bulk("channels"), bulk(user.Permissions().Channels.Rules("&")),
		bulk("selectors"), command.Array(),
	}
	var quotas []command.Reply
	for _, used := range user.Usage() {
		quotas = append(quotas, bulk(used.String()))
	}
	if quotas != nil {
		fields = append(fields, bulk("quotas"), command.Array(quotas...))
	}
	c.reply(command.Map(fields...))
}

func (c *connection) aclCategories(argv [][]byte) {
	if len(argv) > 3 {
		c.reply(errorf("wrong number of arguments for 'acl|cat' command"))
		return
	}
	var found []string
	for _, r := range allRows {
		for category := range strings.FieldsSeq(r.categories) {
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
