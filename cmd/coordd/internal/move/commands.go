package move

import (
	"crypto/sha1"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/redissyntax"
	"github.com/coordd/coordd/internal/lua"
	"github.com/coordd/coordd/transport/resp/wire"
)

// IsScript reports whether the lower-case command runs a Lua script.
func IsScript(name string) bool {
	return name == "eval" || name == "evalsha" || name == "eval_ro" || name == "evalsha_ro"
}

// IsPublish reports whether the lower-case command names a channel instead of keys.
func IsPublish(name string) bool { return name == "publish" || name == "spublish" }

// TimeoutIndex returns the position of a blocking command's timeout in its count arguments, or 0
// if the lower-case command is not one of the blocking commands that coordd has.
func TimeoutIndex(name string, count int) int {
	switch name {
	case "blpop", "brpop", "bzpopmin", "bzpopmax", "brpoplpush", "blmove":
		return count - 1
	case "blmpop", "bzmpop":
		return min(1, count-1)
	}
	return 0
}

// NamesOf returns the keys or the channel that a request declares. name is its command in lower
// case. known is false for a command without a key that coordd could serve.
func NamesOf(name string, argv [][]byte) (names [][]byte, known bool) {
	between := func(from, to int) [][]byte {
		return argv[min(from, len(argv)):min(max(from, to), len(argv))]
	}
	switch {
	case IsScript(name), name == "blmpop", name == "bzmpop":
		return countedKeys(argv, 2), true
	case IsPublish(name):
		return between(1, 2), true
	case name == "watch":
		return argv[1:], true
	case name == "object", name == "memory":
		return between(2, 3), true
	case name == "brpoplpush", name == "blmove":
		return between(1, 3), true
	case TimeoutIndex(name, len(argv)) > 0:
		return between(1, len(argv)-1), true
	}
	row := redissyntax.Lookup(argv[0])
	switch {
	case row == nil:
		return nil, false
	case row.Flags&redissyntax.Counted != 0:
		return slices.Concat(between(1, 1+row.FirstKey), countedKeys(argv, row.FirstKey+1)), true
	}
	return row.Keys(argv), true
}

// countedKeys returns the keys that follow their number at argv[at], or nil if it is invalid.
func countedKeys(argv [][]byte, at int) [][]byte {
	if at >= len(argv) {
		return nil
	}
	count, ok := wire.ParseInteger(argv[at])
	if !ok || count < 0 || count > int64(len(argv)-at-1) {
		return nil
	}
	return argv[at+1 : at+1+int(count)]
}

// CheckCommand returns why coordd would not run a request that Redis runs. It does not examine the
// text of a script. The error contains no values.
func CheckCommand(name string, argv [][]byte) error {
	if _, known := NamesOf(name, argv); !known {
		return fmt.Errorf("coordd has no command %s", strings.ToUpper(name))
	}
	if row := redissyntax.Lookup(argv[0]); row != nil {
		if _, reply, ok := row.Parse(0, argv); !ok && reply.Code == command.CodeLimit {
			return fmt.Errorf("%s exceeds a limit of coordd: %s", strings.ToUpper(name),
				strings.TrimPrefix(string(reply.Text), "LIMIT "))
		} else if !ok && reply.IsError() {
			return fmt.Errorf("coordd does not support the options of a %s", strings.ToUpper(name))
		}
	}
	return nil
}

// CheckScript returns why coordd would refuse a script.
func CheckScript(source []byte) error {
	if len(source) > command.MaxScriptBytes {
		return errors.New("it is longer than coordd allows")
	}
	_, err := lua.Compile(source)
	return err
}

// ScriptHash returns the name of a script for EVALSHA.
func ScriptHash(source []byte) string {
	sum := sha1.Sum(source)
	return hex.EncodeToString(sum[:])
}
