package native

import (
	"maps"
	"strings"

	"github.com/coordd/coordd/internal/cmdinfo"
)

// spec declares one native command for every port. The rows of the tables are unkeyed, so that the
// compiler requires every column.
type spec struct {
	arity   int           // the number of arguments with the name; a negative one is a minimum
	role    role          // the least privileged role that may run it
	effect  effect        // for quotas and the state size limit
	class   cmdinfo.Class // for COMMAND and ACL rules
	names   nameArguments // the lock, election and pool names in its arguments
	parse   parser        // nil if the command streams; the listener runs those
	usage   string        // what follows the name
	summary string
}

func (s spec) minArgs() int { return max(s.arity, -s.arity) }

// role orders users by privilege.
type role int

const (
	roleReader role = iota
	roleUser
	roleOperator
)

// effect says how a command changes the resources of its user.
type effect int

const (
	addsNothing effect = iota // counts only towards the request rate
	givesBack                 // renews or releases, so no quota refuses it
	addsLock                  // and a waiter, with WAIT
	addsSession
	addsPoolState // grows the state, but has no quota of its own
)

// grows reports whether the command is refused while the state is full.
func (e effect) grows() bool { return e != addsNothing && e != givesBack }

// The flags and ACL categories of the commands. Rules of users name the categories, so those of a
// released command stay.
var (
	fastRead      = class("readonly noscript", "@read @fast")
	slowRead      = class("readonly noscript", "@read @slow")
	blockingRead  = class("readonly noscript blocking", "@read @slow @blocking")
	eventsRead    = class("readonly noscript blocking", "@read @slow")
	localRead     = class("loading noscript stale", "@slow")
	fastWrite     = class("noscript fast", "@fast @write")
	blockingWrite = class("noscript fast blocking", "@fast @write @blocking")
	campaignWrite = class("noscript fast blocking", "@fast @write")
	admin         = class("admin noscript", "@admin @slow @dangerous")
	adminWrite    = class("admin write noscript", "@admin @write @slow @dangerous")
)

func class(flags, categories string) cmdinfo.Class {
	return cmdinfo.Class{Flags: flags, Categories: categories}
}

// commands has every native command by its upper-case name.
var commands = func() map[string]spec {
	all := map[string]spec{}
	for _, family := range []map[string]spec{
		lockCommands, sessionCommands, clusterCommands, poolCommands, jobCommands,
	} {
		maps.Copy(all, family)
	}
	return all
}()

// groups has the group that COMMAND DOCS shows, by the first part of a name.
var groups = map[string]string{
	"LOCK": "lock", "SEMAPHORE": "lock", "FENCE": "lock", "ELECTION": "election",
	"JOB": "lock", "SESSION": "session", "EVENTS": "events",
	"COORDD": "coordd", "MOVE": "coordd", "POOL": "coordd",
}

// Catalog describes every native command, in no particular order.
func Catalog() (all []cmdinfo.Command) {
	for name, row := range commands {
		family, _, _ := strings.Cut(name, ".")
		all = append(all, cmdinfo.Command{
			Name: name, Arity: row.arity, Group: groups[family], Class: row.class, Keys: row.names.keys,
			Usage: row.usage, Summary: row.summary,
		})
	}
	return all
}

// Known reports whether [Service.Read] accepts the upper-case command name.
func Known(name string) bool { return commands[name].parse != nil }

// Looks reports whether the upper-case name is a Known read-only command, which readers may run.
func Looks(name string) bool { return Known(name) && commands[name].role == roleReader }

// ForOperators reports whether only operators may run the command with the upper-case name.
func ForOperators(name string) bool { return commands[name].role == roleOperator }

// NamesIn returns the lock, election and pool names in the arguments of the command with the
// upper-case name. argv must have the command's minimum length.
func NamesIn(name string, argv [][]byte) (names [][]byte) {
	if row, found := commands[name]; found {
		return row.names.find(argv)
	}
	return nil
}

// DemandOf returns what the command with the upper-case name may add to its user's usage.
func DemandOf(name string, argv [][]byte) Demand {
	demand := Demand{Requests: 1}
	switch commands[name].effect {
	case givesBack:
		if name != "POOL.SYNC" || syncHasReport(argv) {
			return Demand{}
		}
	case addsSession:
		demand.Sessions = 1
	case addsLock:
		demand.Locks = 1
		for i, argument := range argv[1:] {
			if is(argument, "wait") && i+2 < len(argv) && string(argv[i+2]) != "0" {
				demand.Waiters = 1
			}
		}
	}
	return demand
}

// nameArguments says where a command has its names, and which of them COMMAND shows as keys.
type nameArguments struct {
	find func(argv [][]byte) [][]byte
	keys cmdinfo.Keys
}

var (
	noNames     = nameArguments{find: func([][]byte) [][]byte { return nil }}
	firstName   = nameArguments{firstArgument, cmdinfo.Keys{First: 1, Last: 1, Step: 1}}
	poolName    = nameArguments{find: firstArgument}
	listedNames = nameArguments{countedArguments, cmdinfo.Keys{Counted: true}}
	pairedNames = nameArguments{oddArguments, cmdinfo.Keys{First: 1, Last: -1, Step: 2}}
	movedName   = nameArguments{find: movedKey}
)

func firstArgument(argv [][]byte) [][]byte {
	if len(argv) < 2 {
		return nil
	}
	return argv[1:2]
}

// countedArguments returns the names that follow their count.
func countedArguments(argv [][]byte) [][]byte {
	names, _ := CountedNames(argv)
	return names
}

// oddArguments returns the names of NAME TOKEN pairs.
func oddArguments(argv [][]byte) (names [][]byte) {
	for i := 1; i < len(argv); i += 2 {
		names = append(names, argv[i])
	}
	return names
}
