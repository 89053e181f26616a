package redissyntax

import (
	"slices"
	"strings"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

// Flags says what COMMAND and the proposer want to know about a command.
type Flags uint16

// The flags. Their names on the wire are given by Flags.Names.
const (
	Write           Flags = 1 << iota // may change something
	ReadOnly                          // changes nothing
	DenyOutOfMemory                   // adds data
	Fast                              // takes constant or logarithmic time
	Loading                           // is answered without state
	Stale                             // is answered without state
	String                            // belongs to the string commands, otherwise to the keyspace commands
	Dangerous                         // walks everything
	Hash                              // belongs to the hash commands
	List                              // to those of lists
	Set                               // of sets
	SortedSet                         // of sorted sets
	Since3                            // came with machine version 3
	Messages                          // belongs to publish and subscribe
	Counted                           // its keys follow their number, behind the first key if any
	Since4                            // came with machine version 4 or later
)

// families are the flags of commands for one type of value, with their groups as Redis names them.
var families = []struct {
	flag  Flags
	group string
}{{String, "string"}, {Hash, "hash"}, {List, "list"}, {Set, "set"}, {SortedSet, "sorted-set"},
	{Messages, "pubsub"}}

// Group is the family of commands, as Redis names it.
func (f Flags) Group() string {
	for _, family := range families {
		if f&family.flag != 0 {
			return family.group
		}
	}
	return "generic"
}

// Since is the machine version that introduced the command, or 4 for any later version.
func (f Flags) Since() uint32 {
	switch {
	case f&Since4 != 0:
		return versions.CompactLocks
	case f&Since3 != 0:
		return versions.Collections
	}
	return versions.Initial
}

var flagNames = []struct {
	flag Flags
	name string
}{
	{Write, "write"}, {ReadOnly, "readonly"}, {DenyOutOfMemory, "denyoom"}, {Loading, "loading"}, {Stale, "stale"}, {Fast, "fast"},
}

// Names lists the flags in the order and spelling of a COMMAND reply.
func (f Flags) Names() []string {
	var names []string
	for _, each := range flagNames {
		if f&each.flag != 0 {
			names = append(names, each.name)
		}
	}
	return names
}

// Categories lists the ACL categories in the order and spelling of a COMMAND reply.
func (f Flags) Categories() []string {
	var names []string
	group := f.Group()
	if group == "generic" && f&(Write|ReadOnly) != 0 {
		names = append(names, "@keyspace")
	}
	if f&Write != 0 {
		names = append(names, "@write")
	}
	if f&ReadOnly != 0 {
		names = append(names, "@read")
	}
	if group != "generic" {
		names = append(names, "@"+strings.ReplaceAll(group, "-", ""))
	}
	if f&Fast != 0 {
		names = append(names, "@fast")
	} else {
		names = append(names, "@slow")
	}
	if f&Dangerous != 0 {
		names = append(names, "@dangerous")
	}
	return names
}

// Command describes one command: one row of the table.
type Command struct {
	Name     string // lower case
	Arity    int    // number of arguments with the name; negative: at least so many
	Flags    Flags
	FirstKey int // place of the first key in the arguments; 0 when there is none
	LastKey  int // place of the last key; negative counts from the end
	Step     int // distance from key to key
	Summary  string

	parse func(at scope, argv [][]byte) (command.Op, error)
}

// Keys returns the arguments that are keys. It gives nil for too few arguments.
func (c *Command) Keys(argv [][]byte) [][]byte {
	last := c.LastKey
	if last < 0 {
		last += len(argv)
	}
	if c.FirstKey == 0 || last >= len(argv) {
		return nil
	}
	var keys [][]byte
	for i := c.FirstKey; i <= last; i += c.Step {
		keys = append(keys, argv[i])
	}
	return keys
}

// fits reports whether so many arguments, the name included, suit the arity.
func (c *Command) fits(count int) bool {
	if c.Arity >= 0 {
		return count == c.Arity
	}
	return count >= -c.Arity
}

// Commands lists every command of the package, sorted by name. The caller must not change what the pointers lead to.
func Commands() []*Command { return sortedCommands }

// Lookup finds a command by its name in any letter case, or gives nil.
func Lookup(name []byte) *Command { return find(name).Command }

func find(name []byte) registered {
	var buffer [maxNameLength]byte
	if len(name) > len(buffer) {
		return registered{}
	}
	for i, b := range name {
		buffer[i] = lowerByte(b)
	}
	return commandsByName[string(buffer[:len(name)])]
}

const maxNameLength = 16 // longer than every name in the table, which a test checks

const (
	read  = ReadOnly | Fast
	write = Write | Fast
	add   = Write | DenyOutOfMemory
)

var table = []Command{
	{"set", -3, add | String, 1, 1, 1, "Sets a string value, with an optional condition and TTL.",
		parseSet},
	{"setnx", 3, add | Fast | String, 1, 1, 1, "Sets a string value if the key does not exist.",
		parseSetNX},
	{"setex", 4, add | String, 1, 1, 1, "Sets a string value with a TTL in seconds.", parseSetEX},
	{"psetex", 4, add | String, 1, 1, 1, "Sets a string value with a TTL in milliseconds.",
		parsePSetEX},
	{"getset", 3, add | Fast | String, 1, 1, 1, "Sets a string value and returns the previous one.",
		parseGetSet},
	{"get", 2, read | String, 1, 1, 1, "Returns a string value.", parseGet},
	{"getdel", 2, write | String, 1, 1, 1, "Returns a string value and deletes the key.",
		parseGetDelete},
	{"getex", -2, write | String, 1, 1, 1, "Returns a string value and changes its TTL.",
		parseGetExpire},
	{"getrange", 4, ReadOnly | String, 1, 1, 1, "Returns a substring of a string value.",
		parseGetRange},
	{"substr", 4, ReadOnly | String, 1, 1, 1, "Returns a substring of a string value.",
		parseGetRange},
	{"strlen", 2, read | String, 1, 1, 1, "Returns the length of a string value.", parseLength},
	{"mget", -2, read | String, 1, -1, 1, "Returns the values of several keys atomically.",
		parseMultiGet},
	{"mset", -3, add | String, 1, -1, 2, "Sets several keys atomically.",
		parseMultiSet("mset", false)},
	{"msetnx", -3, add | String, 1, -1, 2, "Sets several keys atomically if none of them exists.",
		parseMultiSet("msetnx", true)},
	{"incr", 2, add | Fast | String, 1, 1, 1, "Adds 1 to an integer.", parseIncrement(1)},
	{"decr", 2, add | Fast | String, 1, 1, 1, "Subtracts 1 from an integer.", parseIncrement(-1)},
	{"incrby", 3, add | Fast | String, 1, 1, 1, "Adds to an integer.", parseIncrementBy},
	{"decrby", 3, add | Fast | String, 1, 1, 1, "Subtracts from an integer.", parseDecrementBy},
	{"incrbyfloat", 3, add | Fast | String, 1, 1, 1, "Adds to a floating-point number.", parseIncrementByFloat},
	{"del", -2, Write, 1, -1, 1, "Deletes keys.", parseDelete},
	{"unlink", -2, write, 1, -1, 1, "Deletes keys.", parseDelete},
	{"delex", -2, write | String, 1, 1, 1,
		"Deletes a key if its value equals, or differs from, the given one.", parseDeleteIf},
	{"delifeq", 3, write | String, 1, 1, 1, "Deletes a key if its value equals the given one.",
		parseDeleteIfEqual},
	{"exists", -2, read, 1, -1, 1, "Counts how many of the keys exist.", parseExists},
	{"touch", -2, read, 1, -1, 1, "Counts how many of the keys exist.", parseExists},
	{"type", 2, read, 1, 1, 1, "Returns the type of a key's value.", parseType},
	{"expire", -3, write, 1, 1, 1, "Sets the TTL of a key in seconds.",
		parseExpireKey("expire", unitSeconds, false)},
	{"pexpire", -3, write, 1, 1, 1, "Sets the TTL of a key in milliseconds.",
		parseExpireKey("pexpire", unitMilliseconds, false)},
	{"expireat", -3, write, 1, 1, 1, "Makes a key expire at a Unix time in seconds.",
		parseExpireKey("expireat", unitSeconds, true)},
	{"pexpireat", -3, write, 1, 1, 1, "Makes a key expire at a Unix time in milliseconds.",
		parseExpireKey("pexpireat", unitMilliseconds, true)},
	{"ttl", 2, read, 1, 1, 1, "Returns the remaining TTL of a key in seconds.",
		parseTimeToLive(command.RemainingSeconds)},
	{"pttl", 2, read, 1, 1, 1, "Returns the remaining TTL of a key in milliseconds.",
		parseTimeToLive(command.RemainingMilliseconds)},
	{"expiretime", 2, read, 1, 1, 1, "Returns the Unix time in seconds at which a key expires.",
		parseTimeToLive(command.DeadlineSeconds)},
	{"pexpiretime", 2, read, 1, 1, 1, "Returns the Unix time in milliseconds at which a key expires.",
		parseTimeToLive(command.DeadlineMilliseconds)},
	{"persist", 2, write, 1, 1, 1, "Removes the TTL of a key.", parsePersist},
	{"scan", -2, ReadOnly, 0, 0, 0, "Iterates over the keys of the database.", parseScan},
	{"keys", 2, ReadOnly | Dangerous, 0, 0, 0, "Lists the keys that match a pattern.", parseKeys},
	{"dbsize", 1, read, 0, 0, 0, "Counts the keys of the database.", parseDatabaseSize},
	{"time", 1, Fast | Loading | Stale, 0, 0, 0, "Returns the Unix time as seconds and microseconds.",
		parseTime},
	{"fence", -2, read, 1, 1, 1,
		"Returns the fencing token of a key. If a value is given, the key must have that value.",
		parseFence},
}

// registered is a command and the machine version that introduced it.
type registered struct {
	*Command
	since uint32
}

var (
	commandsByName = map[string]registered{}
	sortedCommands []*Command
)

func init() { register(versions.Initial, table) }

// register adds the commands that a machine version introduced. Scripts in the log of an older
// version do not know them.
func register(since uint32, commands []Command) {
	for i := range commands {
		c := &commands[i]
		switch {
		case since >= versions.CompactLocks:
			c.Flags |= Since4
		case since == versions.Collections:
			c.Flags |= Since3
		}
		commandsByName[c.Name] = registered{c, since}
		sortedCommands = append(sortedCommands, c)
	}
	slices.SortFunc(sortedCommands, func(a, b *Command) int { return strings.Compare(a.Name, b.Name) })
}
