package proxy

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/coordd/coordd/cmd/coordd/internal/move"
	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
)

// prefixSet matches names against prefixes, which it indexes by their first byte.
type prefixSet [256][]string

func newPrefixSet(prefixes []string) *prefixSet {
	set := new(prefixSet)
	for _, prefix := range prefixes {
		set[prefix[0]] = append(set[prefix[0]], prefix)
	}
	return set
}

// covers reports whether a name has one of the prefixes, or asks for the token of such a name.
func (s *prefixSet) covers(name []byte) bool {
	if isTokenName(name) && len(name) <= 2*command.MaxValueBytes {
		name = []byte(fsm.Underlying(string(name)))
	}
	if len(name) == 0 {
		return false
	}
	for _, prefix := range s[name[0]] {
		if len(name) >= len(prefix) && string(name[:len(prefix)]) == prefix {
			return true
		}
	}
	return false
}

func isTokenName(name []byte) bool { return bytes.HasPrefix(name, []byte("coordd:fence")) }

// mayMatch reports whether some name that begins with start has one of the prefixes.
func (p *Proxy) mayMatch(start string) bool {
	return slices.ContainsFunc(p.Record.Prefixes, func(prefix string) bool {
		return strings.HasPrefix(prefix, start) || strings.HasPrefix(start, prefix)
	})
}

// usage describes a request or a transaction that uses moved names.
type usage struct {
	command string // in lower case
	example string // one of the moved names
	tokens  bool   // it asks for a fencing token, which Redis cannot give
	// unsupported says why coordd cannot serve it. It is empty if coordd can, or if coordd's own
	// error would be as good.
	unsupported string
}

func (u *usage) mixesWith(other string) {
	u.unsupported = fmt.Sprintf("%s mixes the moved name %.60q with %s",
		strings.ToUpper(u.command), u.example, other)
}

// classify returns how a request uses moved names, or nil if it uses none.
func (c *connection) classify(argv [][]byte) (*usage, error) {
	if !slices.ContainsFunc(argv[1:], c.proxy.prefixes.covers) {
		return nil, nil
	}
	name := strings.ToLower(string(argv[0]))
	inDatabase := c.database == c.proxy.Record.Database || c.tx != nil && c.tx.selects
	if !inDatabase && !move.IsPublish(name) {
		return nil, nil
	}
	names, known := move.NamesOf(name, argv)
	if !known {
		var err error
		// The connection is shared, so the end of this client must not interrupt the question.
		if names, err = c.proxy.control.keysOf(c.lasting, argv); err != nil {
			return nil, err
		}
	}
	candidates := names
	if move.IsScript(name) && len(argv) > 3 {
		candidates = argv[3:] // a script may take its keys from ARGV
	}
	at := slices.IndexFunc(candidates, c.proxy.prefixes.covers)
	if at < 0 {
		return nil, nil
	}
	use := &usage{
		command: name, example: string(candidates[at]),
		tokens: name == "fence" || slices.ContainsFunc(names, isTokenName),
	}
	other := slices.IndexFunc(names, func(name []byte) bool { return !c.proxy.prefixes.covers(name) })
	switch {
	case at >= len(names):
		use.unsupported = fmt.Sprintf("%s on the keys %.60q has a moved name in ARGV only",
			strings.ToUpper(name), names[:min(len(names), 2)])
		use.example = "" // it may be a value
	case other >= 0:
		use.mixesWith(fmt.Sprintf("%.60q", names[other]))
	case !known:
		use.unsupported = fmt.Sprintf("coordd has no command %.40s, used on %.60q",
			strings.ToUpper(name), use.example)
	case c.caching.applies() && !move.IsPublish(name):
		use.unsupported = fmt.Sprintf("a client caches the moved name %.60q with CLIENT TRACKING",
			use.example)
	}
	return use, nil
}
