package resp

import (
	"slices"
	"strings"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport/resp/wire"
)

func (c *connection) commandGetKeys(argv [][]byte) {
	_, keys, refusal, ok := parseGetKeys(argv)
	if !ok {
		c.reply(refusal)
		return
	}
	c.reply(bulks(keys))
}

func (c *connection) commandGetKeysAndFlags(argv [][]byte) {
	r, keys, refusal, ok := parseGetKeys(argv)
	if !ok {
		c.reply(refusal)
		return
	}
	flags := r.keyFlags(argv[2:])
	raw := wire.AppendArrayHeader(nil, len(keys))
	for _, key := range keys {
		raw = wire.AppendBulk(wire.AppendArrayHeader(raw, 2), key)
		raw = appendWords(raw, c.protocol, flags)
	}
	c.replyRaw(raw)
}

// parseGetKeys returns the keys of the command that follows COMMAND GETKEYS.
func parseGetKeys(argv [][]byte) (r *row, keys [][]byte, refusal command.Reply, ok bool) {
	request := argv[2:]
	r = findByName(request[0])
	if r != nil && r.children != nil && len(request) > 1 {
		r = r.child(request[1])
	}
	switch {
	case r == nil:
		return nil, nil, errorf("Invalid command specified"), false
	case r.firstKey == 0 && r.keys == nil:
		return nil, nil, errorf("The command has no key arguments"), false
	case !r.fits(len(request)):
		return nil, nil, errorf("Invalid number of arguments specified for command"), false
	}
	keys, err := r.keysOf(request)
	if err != nil {
		return nil, nil, errorf("Invalid arguments specified for command"), false
	}
	return r, keys, refusal, true
}

// keyFlagsByName holds the key flags that cannot be derived from a command's flags.
var keyFlagsByName = map[string]string{
	"del": "RM delete", "unlink": "RM delete", "delex": "RM delete", "delifeq": "RM delete",
	"getdel": "RW access delete",
	"setnx":  "OW insert", "msetnx": "OW insert",
	"mset": "OW update", "setex": "OW update", "psetex": "OW update",
	"expire": "RW update", "pexpire": "RW update", "expireat": "RW update",
	"pexpireat": "RW update", "persist": "RW update",
	"exists": "RO", "touch": "RO", "type": "RO", "strlen": "RO", "watch": "RO",
}

// keyFlags returns Redis' flags for how a request accesses its keys.
func (r *row) keyFlags(request [][]byte) string {
	if flags, ok := keyFlagsByName[r.name]; ok {
		return flags
	}
	if r.name == "set" {
		reads := func(option []byte) bool { return is(option, "get") }
		if !slices.ContainsFunc(request[3:], reads) {
			return "OW update"
		}
	}
	if slices.Contains(strings.Fields(r.flags), "readonly") {
		return "RO access"
	}
	return "RW access update"
}
