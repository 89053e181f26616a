package resp

import (
	"fmt"
	"slices"
	"strings"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/redissyntax"
	"github.com/coordd/coordd/transport/native"
	"github.com/coordd/coordd/transport/resp/internal/scripts"
)

// maxUserPrefixes bounds the prefixes of one user: they go into the log with each of its scripts.
const maxUserPrefixes = 256

// lack is what keeps a user from sending a request.
type lack struct {
	what string // command, key or channel; empty: nothing
	name string // of the key or channel
}

var nothing lack

// refusal is the answer, in Redis' words.
func (l lack) refusal(u *native.Account, r *row) command.Reply {
	switch l.what {
	case "key":
		return native.NoName()
	case "channel":
		return native.NoChannel()
	}
	return u.NoRight(r.fullName())
}

// aboutAll are the commands that tell of names which nobody has named. Who may not use all names
// may not send them.
var aboutAll = map[string]bool{"randomkey": true, "slowlog|get": true}

// forbids refuses a request for which the connection's user lacks a right.
func (c *connection) forbids(r *row, argv [][]byte) *command.Reply {
	if c.user == nil || !c.user.Bounded() {
		return nil
	}
	missing := lacks(c.user, r, argv)
	if missing == nothing {
		return nil
	}
	refusal := missing.refusal(c.user, r)
	return &refusal
}

// lacks finds what a user has no right to in a request.
func lacks(u *native.Account, r *row, argv [][]byte) lack {
	if !r.withoutAuth && !u.Runs(r.fullName()) || aboutAll[r.fullName()] && !u.UsesAll() {
		return lack{what: "command"}
	}
	channels, isPattern := r.channelsOf(argv)
	for _, channel := range channels {
		hears := u.Hears
		if isPattern {
			hears = u.HearsAllOf
		}
		if name := string(channel); !hears(name) {
			return lack{"channel", name}
		}
	}
	if len(channels) > 0 || u.UsesAll() {
		return nothing
	}
	keys := native.NamesIn(strings.ToUpper(r.name), argv)
	if r.fullName() == "client|tracking" {
		keys = prefixesTracked(argv)
	} else if keys == nil {
		keys, _ = r.keysOf(argv) // what is wrong with them is told by the command
	}
	for _, key := range keys {
		if !u.Uses(string(key)) {
			return lack{"key", string(key)}
		}
	}
	return nothing
}

// prefixesTracked are those of names whose changes CLIENT TRACKING would tell although the client
// has not read them; the empty one stands for all.
func prefixesTracked(argv [][]byte) (prefixes [][]byte) {
	all := false
	for i := 2; i < len(argv); i++ {
		all = all || is(argv[i], "bcast")
		if is(argv[i], "prefix") && i+1 < len(argv) {
			i++
			prefixes = append(prefixes, argv[i])
		}
	}
	if all && prefixes == nil {
		return [][]byte{{}}
	}
	return prefixes
}

// channelsOf lists the channels, or patterns of them, that a request sends to or listens to.
func (r *row) channelsOf(argv [][]byte) (channels [][]byte, isPattern bool) {
	switch r.name {
	case "publish", "spublish":
		return argv[1:2], false
	case "subscribe", "ssubscribe", "psubscribe":
		return argv[1:], r.name == "psubscribe"
	}
	return nil, false
}

// commandsOf gives the commands that rules allow; nil without rules, for all.
func commandsOf(rules []string) ([]string, error) {
	if len(rules) == 0 {
		return nil, nil
	}
	allowed := map[string]bool{}
	for i, rule := range rules {
		what := strings.ToLower(strings.TrimLeft(rule, "+-"))
		takes := strings.HasPrefix(rule, "-")
		found := false
		for _, r := range allRows {
			if i == 0 && takes {
				allowed[r.fullName()] = true
			}
			if r.isIn(what) {
				allowed[r.fullName()] = !takes
				found = true
			}
		}
		if !found && !slices.Contains(absentFromCoordd, what) {
			return nil, fmt.Errorf("there is no command and no category %q; ACL CAT lists them", rule)
		}
	}
	names := make([]string, 0, len(allowed))
	for name, is := range allowed {
		if is {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names, nil
}

// isIn reports whether a rule is about the command: its name, that of its container, or a category.
func (r *row) isIn(rule string) bool {
	if strings.HasPrefix(rule, "@") {
		return rule == "@all" || slices.Contains(strings.Fields(r.categories), rule)
	}
	return rule == r.fullName() || r.parent != nil && rule == r.parent.name
}

// boundsOf are those of a user's scripts, nil for one without bounds.
func boundsOf(u *native.Account) *command.Confined {
	if u == nil || !u.Bounded() {
		return nil
	}
	rights := u.Rights()
	bounds := &command.Confined{Names: rights.Names, Channels: rights.Channels, AnyCommand: true}
	for _, known := range redissyntax.Commands() {
		if u.Runs(known.Name) {
			bounds.Commands = append(bounds.Commands, known.Name)
		} else {
			bounds.AnyCommand = false
		}
	}
	if bounds.AnyCommand {
		bounds.Commands = nil
	}
	return bounds
}

// everything are the bounds of a script that has none.
var everything = command.Confined{Names: []string{""}, Channels: []string{""}, AnyCommand: true}

// confined keeps a script within the rights of the connection's user, and a full state from growing
// by it.
func (c *connection) confined(script command.Script) command.Op {
	full := !script.ReadsOnly && c.onlyShrinks() && !c.server.judgesEffects()
	if c.bounds == nil && (!full || c.server.config.Node.Status().MachineVersion < confines) {
		return script
	}
	within := everything
	if c.bounds != nil {
		within = *c.bounds
	}
	within.Op, within.Full = script, full
	if c.endpoint != "" && c.bounds != nil {
		within.Names = make([]string, len(c.bounds.Names))
		for i, prefix := range c.bounds.Names {
			within.Names[i] = c.endpoint + prefix
		}
	}
	return within
}

// confines is the machine version that brought bounds for scripts. Before it, a full state lets
// scripts grow it: nobody can tell which of them give a lock back.
const confines = 4

// grows reports whether a command adds to the state, or an EXEC such a one.
func (c *connection) grows(r *row) bool {
	return r.grows || r.name == "exec" && c.queue != nil &&
		slices.ContainsFunc(c.queue.commands, func(each queuedCommand) bool { return each.row.grows })
}

// callsAll reports whether the user's scripts may call every command.
func (c *connection) callsAll() bool { return c.bounds == nil || c.bounds.AnyCommand }

// permittedFastPath returns fast, or nil if its SET would bypass a limit or the user's permissions.
func (c *connection) permittedFastPath(fast *scripts.FastPath) *scripts.FastPath {
	switch {
	case fast == nil || c.onlyShrinks():
		return nil
	case c.bounds == nil || fast.Set == nil:
		return fast
	}
	names, _ := command.NamesOf(fast.Set)
	forbidden := func(name command.Name) bool {
		key, _ := c.ClientKey(name.Key)
		return !c.user.Uses(key)
	}
	if !c.callsAll() || slices.ContainsFunc(names, forbidden) {
		return nil
	}
	return fast
}

// onlyOwn leaves out of the answers to SCAN and KEYS the names that the user may not use; nil for
// other ops, and for users who may use all.
func (c *connection) onlyOwn(op command.Op) finisher {
	if c.user == nil || c.user.UsesAll() {
		return nil
	}
	hides := func(name command.Reply) bool { return !c.user.Uses(string(name.Text)) }
	switch op.(type) {
	case command.Keys:
		return func(_ *connection, reply command.Reply) answer {
			reply.Elements = slices.DeleteFunc(slices.Clone(reply.Elements), hides)
			return answer{reply: reply}
		}
	case command.Scan:
		return func(_ *connection, reply command.Reply) answer {
			if len(reply.Elements) == 2 {
				names := reply.Elements[1]
				names.Elements = slices.DeleteFunc(slices.Clone(names.Elements), hides)
				reply.Elements = []command.Reply{reply.Elements[0], names}
			}
			return answer{reply: reply}
		}
	}
	return nil
}

// filterChannels leaves out of a list the channels that the user may not hear. Counts are answered to
// everybody: they are of channels that were named.
func (c *connection) filterChannels(reply command.Reply) command.Reply {
	counts := len(reply.Elements) > 1 && reply.Elements[1].Type == command.ReplyInteger
	if !c.user.Bounded() || counts {
		return reply
	}
	reply.Elements = slices.DeleteFunc(slices.Clone(reply.Elements), func(name command.Reply) bool {
		return !c.user.Hears(string(name.Text))
	})
	return reply
}
