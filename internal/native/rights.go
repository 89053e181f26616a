package native

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/access"
	"github.com/coordd/coordd/transport"
)

// Permissions returns what the account may do within its role. The lists must not be modified.
func (a *Account) Permissions() access.Permissions { return a.permissions }

// Bounded reports whether the account's rights restrict its role.
func (a *Account) Bounded() bool { return a.permissions.Restricted() }

// UsesAll reports whether the account may use every name.
func (a *Account) UsesAll() bool { return a.permissions.Names.All() }

// Uses reports whether the account may use a name. A derived name counts as its underlying name.
func (a *Account) Uses(name string) bool { return a.permissions.Names.Has(fsm.Underlying(name)) }

// UsesAllOf reports whether the account may use every name with a prefix.
func (a *Account) UsesAllOf(prefix string) bool {
	return a.permissions.Names.HasPrefix(fsm.Underlying(prefix))
}

// Hears reports whether the account may publish and subscribe to a channel.
func (a *Account) Hears(channel string) bool { return a.permissions.Channels.Has(channel) }

// HearsAllOf reports whether the account may subscribe to every channel that a pattern matches,
// judging by the pattern's literal prefix or, as in Redis, by its being one of the account's own.
func (a *Account) HearsAllOf(pattern string) bool {
	return a.permissions.Channels.HasPattern(pattern)
}

// Runs reports whether the account may run a command, in lower case.
func (a *Account) Runs(name string) bool {
	commands := a.permissions.Commands
	if commands.Has(name) {
		return true
	}
	earlier, included := includedIn[name]
	return included && !slices.ContainsFunc(earlier, func(c string) bool { return !commands.Has(c) })
}

// includedIn has the commands that do the work of earlier ones. The permissions for all of those
// include the new command, so that stored lists of commands keep working.
var includedIn = map[string][]string{
	"pool.sync": {"pool.join", "pool.assignment", "pool.ack"},
	"job.done":  {"lock.acquire"},
	"job.list":  {"lock.list"},
}

// RunsNested is Runs for a command in a script or a transaction.
func (a *Account) RunsNested(name string) bool { return a.permissions.Commands.HasNested(name) }

// The permission errors begin with the texts of Redis, because programs compare them.

// NoRight is the error for a command, in lower case, that the account may not run.
func (a *Account) NoRight(name string) command.Reply {
	return command.Errorf(command.CodeNoPermission,
		"User %s has no permissions to run the '%s' command", a.Name, name)
}

// NoName is the error of a Redis command for a key that the account may not use.
func NoName() command.Reply {
	return command.Errorf(command.CodeNoPermission, "No permissions to access a key")
}

// NotItsName is the error of a native command for a name that the account may not use. It shows the
// account's names, which the user can also read with ACL GETUSER.
func (a *Account) NotItsName(name string) command.Reply {
	allowed := "no names"
	if globs := a.permissions.Names.Globs(); len(globs) > maxShownNames {
		allowed = fmt.Sprintf("%.100q and %d more", globs[:maxShownNames], len(globs)-maxShownNames)
	} else if len(globs) > 0 {
		allowed = fmt.Sprintf("only %.100q", globs)
	}
	return command.Errorf(command.CodeNoPermission,
		"No permissions to access a key: %.200q is outside the names of user %s, who may use %s",
		name, a.Name, allowed)
}

// maxShownNames limits the prefixes and patterns in an error.
const maxShownNames = 5

// NoChannel is the error for a channel that the account may not use.
func NoChannel() command.Reply {
	return command.Errorf(command.CodeNoPermission, "No permissions to access a channel")
}

// permits returns an error unless the account may run the upper-case command on its names.
func (a *Account) permits(name string, argv [][]byte) *command.Reply {
	if !a.Runs(strings.ToLower(name)) {
		refusal := a.NoRight(strings.ToLower(name))
		return &refusal
	}
	if a.UsesAll() {
		return nil
	}
	for _, used := range NamesIn(name, argv) {
		if !a.Uses(string(used)) {
			refusal := a.NotItsName(string(used))
			return &refusal
		}
	}
	return nil
}

// filterRows removes the rows of a reply whose names the account may not use.
func (a *Account) filterRows(reply command.Reply) command.Reply {
	if len(reply.Elements) == 0 {
		return reply
	}
	kept := make([]command.Reply, 0, len(reply.Elements))
	for _, element := range reply.Elements {
		if name, named := element.Lookup("name"); !named || a.Uses(string(name.Text)) {
			kept = append(kept, a.filterRows(element))
		}
	}
	reply.Elements = kept
	return reply
}

// filteredList is LOCK.LIST or JOB.LIST for an account with restricted names. The cursor is a name
// too, so a page ends at the last name that the caller may see. Only the last page can be empty.
type filteredList struct {
	page    func(cursor string) command.Op
	cursor  string
	field   string // of the reply, which has the rows
	account *Account
}

// Option implements Wait.
func (filteredList) Option() string { return "" }

func (l filteredList) wait(
	ctx context.Context, s *Service, lane uint64, _ Client,
) command.Reply {
	for {
		reply := s.execute(ctx, lane, l.page(l.cursor))
		cursor, found := reply.Lookup("cursor")
		if !found {
			return reply
		}
		reply = l.account.filterRows(reply)
		rows, _ := reply.Lookup(l.field)
		if len(cursor.Text) == 0 {
			return reply
		}
		if count := len(rows.Elements); count > 0 {
			last, _ := rows.Elements[count-1].Lookup("name")
			for i := 0; i < len(reply.Elements); i += 2 {
				if string(reply.Elements[i].Text) == "cursor" {
					reply.Elements[i+1] = last
					return reply
				}
			}
		}
		l.cursor = string(cursor.Text)
	}
}

// Status removes the workers of pools that the account may not use. A nil account sees them all.
func (a *Account) Status(status transport.Status) transport.Status {
	if a == nil || a.UsesAll() {
		return status
	}
	status.Workers = slices.DeleteFunc(slices.Clone(status.Workers),
		func(worker transport.GossipWorker) bool { return !a.Uses(worker.Pool) })
	return status
}
