package routing

import (
	"bytes"
	"slices"
	"strconv"
	"strings"

	"github.com/coordd/coordd/cmd/coordd/internal/move"
	"github.com/coordd/coordd/fsm/redissyntax"
)

// Redis keeps gaining commands and options, so this file assumes that a request which coordd cannot
// parse may use any of its arguments as a name, unless Redis or a list below says otherwise.

// keyless has the commands whose arguments are no keys, although they may look like moved names.
// Search, Subscribers and the proxy's subscriptions examine their patterns and channels.
var keyless = []string{
	"acl", "auth", "client", "cluster", "command", "commandlog", "config", "echo", "function",
	"hello", "info", "keys", "latency", "ping", "psubscribe", "pubsub", "punsubscribe", "scan",
	"script", "slowlog", "ssubscribe", "subscribe", "sunsubscribe", "unsubscribe",
}

// laterKeys has the commands that coordd lacks and that have keys after their first argument. Redis
// cannot be asked for the keys of a call in a script, whose arguments are not known yet.
var laterKeys = []string{
	"bitop", "bitroarop", "bless", "blmovem", "bzmove", "copy", "geosearchstore", "himport", "lcs",
	"lmovem", "migrate", "msetex", "pfcount", "pfmerge", "sdiffcard", "sort", "sort_ro",
	"sunioncard", "xgroup", "xinfo", "xread", "xreadgroup", "zmove", "zmovemember",
}

// NeedsKeys reports whether only Redis can tell if the request uses moved keys.
func (t *Table) NeedsKeys(r Request) bool {
	if !slices.ContainsFunc(r.Argv[1:], t.Covers) {
		return false
	}
	name := strings.ToLower(string(r.Argv[0]))
	declared, _ := move.NamesOf(name, r.Argv)
	return (!r.OtherDatabase || move.IsPublish(name) || t.entersDatabase(name, r)) &&
		t.isUnclear(name, r, declared)
}

// isUnclear reports whether a request may have a moved key that move.NamesOf has not found.
func (t *Table) isUnclear(name string, r Request, declared [][]byte) bool {
	// A request with a moved key gets a permit anyway, and coordd refuses an option that it lacks.
	if move.IsScript(name) || slices.ContainsFunc(declared, t.Covers) {
		return false
	}
	// A message is no key, also if it is too long for coordd.
	if move.IsPublish(name) && len(r.Argv) == 3 {
		return false
	}
	return !slices.Contains(keyless, name) &&
		(redissyntax.Lookup(r.Argv[0]) == nil || move.CheckCommand(name, r.Argv) != nil)
}

// unclearKeys returns the keys of a request of which NeedsKeys is true.
func (t *Table) unclearKeys(name string, r Request) (keys [][]byte) {
	keys = slices.Clone(r.Keys)
	for i := 1; i < len(r.Argv); i++ {
		// Redis does not list the keys that SORT reads through a pattern.
		isPattern := (name == "sort" || name == "sort_ro") && i > 2 &&
			(bytes.EqualFold(r.Argv[i-1], []byte("by")) || bytes.EqualFold(r.Argv[i-1], []byte("get")))
		if (isPattern || len(r.Keys) == 0 && !r.Invalid) && t.Covers(r.Argv[i]) {
			keys = append(keys, r.Argv[i])
		}
	}
	return keys
}

// entersDatabase reports whether a request may reach the move's database from another one.
func (t *Table) entersDatabase(name string, r Request) (enters bool) {
	isMoved := func(number []byte) bool {
		database, err := strconv.Atoi(string(number))
		return err != nil || database == t.Record.Database
	}
	switch {
	case name == "move":
		return len(r.Argv) > 2 && isMoved(r.Argv[2])
	case name == "copy":
		for i := 4; i < len(r.Argv); i++ {
			enters = enters || bytes.EqualFold(r.Argv[i-1], []byte("db")) && isMoved(r.Argv[i])
		}
	case r.Script != nil && r.Script.selects:
		r.Script.Accesses(r.Argv, func(a Access) {
			enters = enters || a.Command == "select" && (!a.Complete || isMoved(a.Name))
		})
	}
	return enters
}
