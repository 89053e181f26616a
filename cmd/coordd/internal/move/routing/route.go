package routing

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/coordd/coordd/cmd/coordd/internal/move"
	"github.com/coordd/coordd/fsm"
)

// Request is a command with the state of its connection.
type Request struct {
	Argv [][]byte
	// OtherDatabase is set if the connection has selected a database that does not move.
	OtherDatabase bool
	// Cached is set if the client may cache the reply under CLIENT TRACKING.
	Cached bool
	// Script describes the script that the request runs. It is nil if the text is unknown.
	Script *Script
	// Keys is the reply to COMMAND GETKEYS, for a request of which NeedsKeys is true.
	Keys [][]byte
}

// Route describes a request or a transaction that uses moved names.
type Route struct {
	Command string // in lower case
	// Names are the moved names that decide the side. There is at least one.
	Names []string
	// Computed has the known beginnings of further moved keys that a script may use.
	Computed []string
	// Tokens is set if the request asks for a fencing token, which Redis cannot give.
	Tokens bool
	// Unsupported is set if the request must be refused while coordd serves.
	Unsupported *Problem
	// Doubtful is set if coordd can run the request, but may answer with an error.
	Doubtful *Problem
}

// Problem says why a request would not work on coordd as it does on Redis. It contains no values,
// and only the beginnings of names that do not move.
type Problem struct {
	Subject string // equal for repetitions of one problem
	Text    string
	// Missing is a prefix that would solve the problem if it moved too, or is empty.
	Missing string
}

// MixesWith marks the route as one that also uses a name that does not move.
func (r *Route) MixesWith(other string) {
	start := move.PrefixOf(other)
	r.Unsupported = &Problem{
		Subject: r.Command + " " + start, Missing: start,
		Text: fmt.Sprintf("%s mixes the moved name %.60q with %s",
			strings.ToUpper(r.Command), r.Names[0], redact(other)),
	}
}

// Join adds a command of a transaction.
func (r *Route) Join(part *Route) {
	r.Names, r.Computed = append(r.Names, part.Names...), append(r.Computed, part.Computed...)
	r.Tokens = r.Tokens || part.Tokens
	r.Unsupported = cmp.Or(r.Unsupported, part.Unsupported)
}

// redact quotes the constant beginning of a name. The rest may be a secret, such as a session ID.
func redact(name string) string {
	if start := move.PrefixOf(name); start != name {
		name = start + "*"
	}
	return strconv.Quote(name)
}

// NeedsKeys reports whether only Redis can tell if the request uses moved keys.
func (t *Table) NeedsKeys(r Request) bool {
	if r.OtherDatabase || !slices.ContainsFunc(r.Argv[1:], t.Covers) {
		return false
	}
	_, known := move.NamesOf(strings.ToLower(string(r.Argv[0])), r.Argv)
	return !known
}

// Route returns how a request uses moved names, or nil if it goes to Redis without a permit.
func (t *Table) Route(r Request) *Route {
	if r.Script == nil && !slices.ContainsFunc(r.Argv[1:], t.Covers) {
		return nil
	}
	name := strings.ToLower(string(r.Argv[0]))
	if r.OtherDatabase && !move.IsPublish(name) {
		return nil
	}
	declared, known := move.NamesOf(name, r.Argv)
	if !known {
		declared = r.Keys
	}
	route, other := &Route{Command: name, Tokens: name == "fence"}, -1
	for i, key := range declared {
		if t.Covers(key) {
			route.Names = append(route.Names, string(key))
			route.Tokens = route.Tokens || isTokenName(key)
		} else if other < 0 {
			other = i
		}
	}
	if (move.IsScript(name) || name == "fcall" || name == "fcall_ro") && len(r.Argv) >= 3 {
		t.addComputed(route, r, declared)
	}
	unsupported := func(format string, arguments ...any) {
		route.Unsupported = &Problem{Subject: name, Text: fmt.Sprintf(format, arguments...)}
	}
	switch {
	case len(route.Names)+len(route.Computed) == 0:
		return nil
	case len(route.Names) == 0:
		// A proxy that knows only the script's hash would send it to Redis.
		route.Names = route.Computed
		unsupported("%s uses the moved name %s without declaring it as a key",
			strings.ToUpper(name), redact(route.Names[0]))
	case other >= 0:
		route.MixesWith(string(declared[other]))
	case !known:
		unsupported("coordd has no command %.40s, used on %.60q", strings.ToUpper(name), route.Names[0])
	case r.Cached && !move.IsPublish(name):
		unsupported("a client caches the moved name %.60q with CLIENT TRACKING", route.Names[0])
	}
	return route
}

// addComputed adds the names that a script uses without declaring them.
func (t *Table) addComputed(route *Route, r Request, declared [][]byte) {
	if r.Script == nil {
		// Without the text, arguments count as names only if there are no keys to store them in.
		for _, argument := range r.Argv[3:] {
			if len(declared) == 0 && t.Covers(argument) {
				route.Computed = append(route.Computed, string(argument))
			}
		}
		return
	}
	r.Script.accesses(r.Argv, false, func(a Access) {
		switch {
		case t.Covers(a.Name):
			// Subscribers listen at both sides, so a message may be published at either.
			if !move.IsPublish(a.Command) {
				route.Computed = append(route.Computed, string(a.Name))
			}
		case len(route.Names) > 0 && !a.Guessed && (a.Complete || !t.MayMatch(a.Name)):
			kind, start := "key", move.PrefixOf(string(a.Name))
			if move.IsPublish(a.Command) {
				kind = "channel"
			}
			route.Doubtful = &Problem{
				Subject: kind + " " + start, Missing: start,
				Text: fmt.Sprintf("a script on %.60q also uses the %s %s, which does not move",
					route.Names[0], kind, redact(string(a.Name))),
			}
		}
	})
}

// LiteralStart returns what precedes the first special character of a glob pattern.
func LiteralStart(pattern []byte) []byte {
	if at := bytes.IndexAny(pattern, `*?[\`); at >= 0 {
		return pattern[:at]
	}
	return pattern
}

// Search returns a problem if a KEYS or SCAN looks for moved keys. Both reach Redis only.
func (t *Table) Search(argv [][]byte) *Problem {
	name := strings.ToUpper(string(argv[0]))
	for i := 1; i < len(argv); i++ {
		isPattern := name == "KEYS" || bytes.EqualFold(argv[i-1], []byte("match"))
		if isPattern && t.Covers(LiteralStart(argv[i])) {
			return &Problem{Subject: name, Text: fmt.Sprintf(
				"%s %.60q does not find the keys that coordd serves", name, argv[i])}
		}
	}
	return nil
}

// Events says whether a subscription receives the keyspace events of moved keys: some is set if it
// may, and only if it receives no others.
func (t *Table) Events(channel []byte) (some, only bool) {
	head, key, _ := bytes.Cut(channel, []byte("__:"))
	matches := func(family string) bool {
		return fsm.Matches(string(head), family+strconv.Itoa(t.Record.Database))
	}
	if !bytes.HasPrefix(head, []byte("__key")) {
		return false, false
	}
	if start := LiteralStart(key); matches("__keyspace@") {
		return t.MayMatch(start), t.Covers(start)
	}
	return matches("__keyevent@"), false
}
