package access

import (
	"fmt"
	"slices"
	"strings"

	"github.com/coordd/coordd/fsm/command"
)

// Commands is a set of commands, named in lower case. A subcommand is named as in client|list. The
// zero value is empty.
type Commands struct {
	All    bool
	Listed []string // sorted
	Nested []string // also allowed in scripts and transactions
}

// Has reports whether the set has a command.
func (c Commands) Has(name string) bool {
	_, listed := slices.BinarySearch(c.Listed, name)
	return listed || c.All
}

// HasNested is Has for a command in a script or a transaction.
func (c Commands) HasNested(name string) bool {
	return c.Has(name) || slices.Contains(c.Nested, name)
}

func (c Commands) covers(other Commands) bool {
	return c.All || !other.All &&
		!slices.ContainsFunc(other.Listed, func(name string) bool { return !c.Has(name) }) &&
		!slices.ContainsFunc(other.Nested, func(name string) bool { return !c.HasNested(name) })
}

// Catalog lists the commands of a server, to which rules such as +@read and -del refer.
type Catalog []Command

// Command is an entry of a Catalog.
type Command struct {
	Name       string   // such as get or client|list
	Categories []string // such as @read
}

// Matches reports whether target is the command, its container or one of its categories.
func (c Command) Matches(target string) bool {
	container, _, _ := strings.Cut(c.Name, "|")
	return target == "@all" || target == c.Name || target == container ||
		slices.Contains(c.Categories, target)
}

func targetOf(rule string) string { return strings.ToLower(strings.TrimLeft(rule, "+-")) }

// CheckRules returns an error if a rule names an unknown command or category.
func (c Catalog) CheckRules(rules ...string) error {
	for _, rule := range rules {
		target := targetOf(rule)
		known := slices.ContainsFunc(c, func(each Command) bool { return each.Matches(target) })
		if !known && !slices.Contains(Absent, target) {
			return fmt.Errorf("there is no command and no category %q; ACL CAT lists them", rule)
		}
	}
	return nil
}

// Allowed returns the commands that rules allow, starting from none. A newer build may have stored
// a rule about a command that this one lacks, which then has no effect.
func (c Catalog) Allowed(rules []string) (allowed Commands) {
	if slices.Equal(rules, []string{"+@all"}) {
		return Commands{All: true}
	}
	for _, each := range c {
		if each.allowedBy(rules) {
			allowed.Listed = append(allowed.Listed, each.Name)
		}
		// As in Redis, these two are not in @write. Release 0.2 had them there, so a user may rely on
		// @write for an unlock script that notifies waiters, and a refusal would fail the release.
		if each.Name == "publish" || each.Name == "spublish" {
			each.Categories = append([]string{"@write"}, each.Categories...)
			if each.allowedBy(rules) {
				allowed.Nested = append(allowed.Nested, each.Name)
			}
		}
	}
	slices.Sort(allowed.Listed)
	return allowed
}

// allowedBy applies the last rule that matches the command.
func (c Command) allowedBy(rules []string) bool {
	for _, rule := range slices.Backward(rules) {
		if c.Matches(targetOf(rule)) {
			return !strings.HasPrefix(rule, "-")
		}
	}
	return false
}

// Compile returns the permissions of each user.
func (c Catalog) Compile(users []command.User) []Permissions {
	compiled := make([]Permissions, len(users))
	byRules := map[string]Commands{} // most users have the same few
	for i, user := range users {
		rules := strings.Join(user.Commands, " ")
		if _, found := byRules[rules]; !found {
			byRules[rules] = c.Allowed(user.Commands)
		}
		names := ScopeOf(user.Names)
		compiled[i] = Permissions{Names: names, Channels: names, Commands: byRules[rules]}
		if user.OwnChannels {
			compiled[i].Channels = ScopeOf(user.Channels)
		}
	}
	return compiled
}

// CanChangeUsers reports whether a user can log in and give itself any permission.
func (c Catalog) CanChangeUsers(u *command.User) bool {
	allowed := c.Allowed(u.Commands)
	return u.Operator && !u.Disabled && len(u.Hashes) > 0 &&
		(allowed.Has("acl|setuser") || allowed.Has("coordd.users|set"))
}

// Absent are the categories and commands of Redis 7.0 that coordd lacks or only refuses.
// Access strings that were written for Redis name them, and such a rule has no effect. Any other
// unknown name is an error, because a mistyped "-name" would leave a command allowed.
var Absent = strings.Fields(`
	@bitmap @geo @hyperloglog @stream acl|genpass acl|log append bgrewriteaof bgsave bitcount
	bitfield bitfield_ro bitop bitpos client|pause client|unpause
	cluster|addslotsrange cluster|bumpepoch cluster|count-failure-reports cluster|delslotsrange
	cluster|flushslots cluster|saveconfig cluster|set-config-epoch copy debug dump failover fcall
	fcall_ro function function|delete function|dump function|flush function|help
	function|kill function|list function|load function|restore function|stats geoadd geodist geohash
	geopos georadius georadius_ro georadiusbymember georadiusbymember_ro geosearch geosearchstore
	getbit latency|graph lcs lolwut memory|malloc-stats memory|purge migrate module|load
	module|loadex module|unload move pfadd pfcount pfdebug pfmerge pfselftest psync
	replconf replicaof restore restore-asking save script|debug setbit setrange shutdown slaveof
	sort sort_ro swapdb sync xack xadd xautoclaim xclaim xdel xgroup xgroup|create
	xgroup|createconsumer xgroup|delconsumer xgroup|destroy xgroup|help xgroup|setid xinfo
	xinfo|consumers xinfo|groups xinfo|help xinfo|stream xlen xpending xrange xread xreadgroup
	xrevrange xsetid xtrim`)
