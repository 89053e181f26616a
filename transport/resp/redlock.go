package resp

import (
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/native"
)

// A Redlock client requests one lock from several servers and holds it if a majority grants it.
// Each Redlock endpoint has its own key namespace, so the endpoints grant independently. All
// namespaces are in the same log: a vote survives its node, and tokens from different endpoints are
// comparable.

// RedlockPrefix starts the keys of Redlock endpoints. A full key is "redlock:ENDPOINT:KEY".
const RedlockPrefix = "redlock:"

// ServeRedlock is like Serve for Redlock clients. The endpoint is the address that they dial. A
// node that replaces another at that address must use the same endpoint. Otherwise it would lose
// the earlier votes, and a lock could have two holders.
func (s *Server) ServeRedlock(listener net.Listener, endpoint string) error {
	prefix := RedlockPrefix + endpoint + ":"
	s.endpoints.Store(prefix, true)
	return s.serve(listener, prefix)
}

// withoutEndpoint removes the prefix of one of this server's endpoints from a channel. A script may
// get its channel in KEYS, as Redisson's unlock does, and so publish to the prefixed name.
func (s *Server) withoutEndpoint(channel string) string {
	if !strings.HasPrefix(channel, RedlockPrefix) {
		return channel
	}
	for prefix := range s.endpoints.Range {
		if rest, found := strings.CutPrefix(channel, prefix.(string)); found {
			return rest
		}
	}
	return channel
}

// prefixKeys returns the arguments of a request with its keys in the endpoint's namespace.
func (c *connection) prefixKeys(r *row, argv [][]byte) ([][]byte, *command.Reply) {
	if !r.allowedAtEndpoint() {
		refusal := errorf("'%s' is refused at this port, which is for Redlock clients; "+
			"send it to the node's usual port", r.fullName())
		return nil, &refusal
	}
	first, last, step := r.firstKey, r.lastKey, r.keyStep
	if r.group == "scripting" && r.keys != nil {
		keys, _ := r.keys(argv)
		first, last, step = 3, 2+len(keys), 1
	}
	if last < 0 {
		last += len(argv)
	}
	prefixed := slices.Clone(argv)
	for i := first; first > 0 && i <= last && i < len(prefixed); i += step {
		prefixed[i] = endpointKey(c.endpoint, prefixed[i])
	}
	return prefixed, nil
}

// allowedAtEndpoint reports whether a command has its keys at known positions and returns none.
func (r *row) allowedAtEndpoint() bool {
	switch r.name {
	case "scan", "keys", "randomkey", "dbsize":
		return false
	}
	switch r.group {
	case "events", "sentinel":
		return false
	}
	return !native.Known(strings.ToUpper(r.fullName())) &&
		!strings.Contains(r.flags, "blocking") && (r.keys == nil || r.group == "scripting")
}

// endpointKey adds an endpoint's prefix to a key. In a virtual key for a fencing token, it adds the
// prefix to the inner key.
func endpointKey(endpoint string, name []byte) []byte {
	text := string(name)
	if rest, is := strings.CutPrefix(text, command.FencePrefix); is {
		return []byte(command.FencePrefix + endpoint + rest)
	}
	if rest, is := strings.CutPrefix(text, command.FenceIfPrefix); is {
		size, rest, _ := strings.Cut(rest, ":")
		if n, err := strconv.Atoi(size); err == nil && n >= 0 {
			return []byte(command.FenceIfPrefix + strconv.Itoa(n+len(endpoint)) + ":" + endpoint + rest)
		}
	}
	return []byte(endpoint + text)
}

// clientKey removes an endpoint's prefix. It returns false for a key of another namespace.
func clientKey(endpoint, name string) (string, bool) {
	for _, virtual := range []string{"", command.FencePrefix} {
		if rest, ok := strings.CutPrefix(name, virtual+endpoint); ok {
			return virtual + rest, true
		}
	}
	return name, false
}
