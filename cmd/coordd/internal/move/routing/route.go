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
	// Invalid is set instead if Redis lacks the command, or takes another number of arguments.
	Invalid bool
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
	// Missing has a problem for each prefix that the request uses, but that does not move. If only a
	// script computes such names, coordd can run the request, but may answer with an error.
	Missing []*Problem
}

// Problem says why a request would not work on coordd as it does on Redis. It contains no values,
// and only the beginnings of names that do not move.
type Problem struct {
	Subject string // equal for repetitions of one problem
	Text    string
	// Missing is a prefix that would solve the problem if it moved too, or is empty.
	Missing string
}

// maxMissing bounds the missing prefixes of one route.
const maxMissing = 16

// lacks records that a name does not move. describe returns the subject and the text of the
// problem. The problem that follows maxMissing others is one that no prefix solves.
func (r *Route) lacks(name string, describe func(prefix string) (subject, text string)) {
	known := func(p *Problem) bool { return p.Missing != "" && strings.HasPrefix(name, p.Missing) }
	if len(r.Missing) > maxMissing || slices.ContainsFunc(r.Missing, known) {
		return
	}
	problem := &Problem{Missing: move.PrefixOf(name)}
	problem.Subject, problem.Text = describe(problem.Missing)
	if len(r.Missing) == maxMissing {
		problem.Subject, problem.Missing = r.Command+" with many prefixes", ""
		problem.Text += ", and has more such prefixes than are listed"
	}
	r.Missing = append(r.Missing, problem)
}

// mix marks a route as one that also uses a name that does not move.
func (t *Table) mix(r *Route, other string) {
	r.lacks(other, func(prefix string) (subject, text string) {
		return r.Command + " " + prefix, t.mixes(r, redact(other))
	})
	r.Unsupported = cmp.Or(r.Unsupported, r.Missing[len(r.Missing)-1])
}

func (t *Table) mixes(r *Route, other string) string {
	return fmt.Sprintf("%s mixes the moved name %s with %s",
		strings.ToUpper(r.Command), t.Quote(r.Names[0]), other)
}

// Mix marks the route of a transaction as one that also has a command which only Redis can run.
func (t *Table) Mix(r *Route, argv [][]byte) {
	names, _ := move.NamesOf(strings.ToLower(string(argv[0])), argv)
	if len(names) == 0 || slices.ContainsFunc(names, t.Covers) { // as in another database
		name := fmt.Sprintf("%.40s", bytes.ToUpper(argv[0]))
		r.Unsupported = &Problem{Subject: r.Command + " " + name, Text: t.mixes(r, strconv.Quote(name))}
		return
	}
	for _, name := range names {
		t.mix(r, string(name))
	}
}

// Quote returns a name for a report: all of a moved name, and only the beginning of any other.
func (t *Table) Quote(name string) string {
	if t.all.covers([]byte(name)) {
		return fmt.Sprintf("%.60q", name)
	}
	return redact(name)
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

// Route returns how a request uses moved names, or nil if it goes to Redis without a permit.
func (t *Table) Route(r Request) *Route {
	if r.Script == nil && !slices.ContainsFunc(r.Argv[1:], t.Covers) {
		return nil
	}
	name := strings.ToLower(string(r.Argv[0]))
	fromOutside := r.OtherDatabase && !move.IsPublish(name)
	if fromOutside && !t.entersDatabase(name, r) {
		return nil
	}
	declared, known := move.NamesOf(name, r.Argv)
	unclear := t.isUnclear(name, r, declared)
	if unclear {
		declared = t.unclearKeys(name, r)
	}
	route := &Route{Command: name, Tokens: name == "fence"}
	for _, key := range declared {
		if t.Covers(key) {
			route.Names = append(route.Names, string(key))
			route.Tokens = route.Tokens || isTokenName(key)
		}
	}
	for _, key := range declared {
		if 0 < len(route.Names) && len(route.Names) < len(declared) && !t.Covers(key) {
			t.mix(route, string(key))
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
	case fromOutside:
		unsupported("%s reaches the moved name %s from another database",
			strings.ToUpper(name), t.Quote(route.Names[0]))
	case unclear && known:
		unsupported("coordd does not support the options of %s, used on %s",
			strings.ToUpper(name), t.Quote(route.Names[0]))
	case !known:
		unsupported("coordd has no command %.40s, used on %s",
			strings.ToUpper(name), t.Quote(route.Names[0]))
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
			kind, name := "key", string(a.Name)
			if move.IsPublish(a.Command) {
				kind = "channel"
			}
			route.lacks(name, func(prefix string) (subject, text string) {
				return kind + " " + prefix, fmt.Sprintf(
					"a script on %s also uses the %s %s, which does not move",
					t.Quote(route.Names[0]), kind, redact(name))
			})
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

// Subscribers returns a problem if a PUBSUB counts or lists the subscribers of moved channels. It
// reaches Redis only, which lacks those that are connected to coordd. A listing that also matches
// other channels, as that of an exporter does, is no problem.
func (t *Table) Subscribers(argv [][]byte) *Problem {
	if len(argv) < 3 {
		return nil
	}
	query := strings.ToUpper(string(argv[1]))
	isListing := query == "CHANNELS" || query == "SHARDCHANNELS"
	if !isListing && query != "NUMSUB" && query != "SHARDNUMSUB" {
		return nil
	}
	for _, channel := range argv[2:] {
		start := channel
		if isListing {
			start = LiteralStart(channel)
		}
		if t.Covers(start) {
			return &Problem{Subject: "PUBSUB " + query, Text: fmt.Sprintf(
				"PUBSUB %s %.60q does not see the subscribers that are connected to coordd",
				query, channel)}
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
	start := LiteralStart(key)
	if matches("__keyspace@") {
		return t.MayMatch(start), t.Covers(start)
	}
	return matches("__keyevent@"), false
}
