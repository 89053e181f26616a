package routing

import (
	"bytes"
	"regexp"
	"slices"
	"strconv"

	"github.com/coordd/coordd/transport/resp/wire"
)

// Renewal is the layout of a script with which Redisson's watchdog renews several independent
// locks. ARGV[1] is the TTL, and the reply has one integer for each lock. The zero value stands for
// any other script.
type Renewal struct {
	keys int // for each lock
	// counted is set if each lock has a number and that many holders in ARGV, instead of one holder.
	counted bool
	// Waiters is set if the script renews the waiters of fair locks instead. It begins with two
	// deadlines in place of the TTL, and its reply is nil.
	Waiters bool
}

// renewalsByHash lets a proxy that has just started split a request that has only the hash.
var renewalsByHash = map[string]Renewal{
	"6a3d31570dc6f4b0bd32bcdc8e75667747c6f635": {keys: 1},                // locks, 3.45 to 4.9
	"1affef780a01e1406cb1968c62918f618d10d6a3": {keys: 2},                // read locks, 3.45
	"38d2b478dfbe264ab67c221b7e4be62245f00ba0": {keys: 2, counted: true}, // read locks, 4.8
	"460fc07f13986fe65befb09ee5e5dbc7e5a5c3c3": {keys: 2, counted: true}, // read locks, 4.9

	"06daf4d397ae38bffd2c85a2a01394011f537908": {keys: 2, counted: true, Waiters: true}, // 4.9
}

// renewalText matches the scripts for locks without white space, also as other versions spell them.
var renewalText = regexp.MustCompile(`^localresult=\{\}(?:local\w+=\d)?fori=1,#KEYS,([12])do` +
	`.*redis\.call\('pexpire',KEYS\[i\],ARGV\[1\]\);` +
	`.*table\.insert\(result,1\);elsetable\.insert\(result,0\);end;end;returnresult;$`)

func parseRenewal(source []byte) Renewal {
	text := bytes.Join(bytes.Fields(source), nil)
	match := renewalText.FindSubmatch(text)
	if match == nil {
		return Renewal{}
	}
	counted := bytes.Contains(text, []byte("Count=tonumber(ARGV["))
	return Renewal{keys: int(match[1][0] - '0'), counted: counted}
}

// RenewalOf returns the layout of a script. script is nil if only the hash is known.
func RenewalOf(hash string, script *Script) Renewal {
	if layout, known := renewalsByHash[hash]; known || script == nil {
		return layout
	}
	return script.renewal
}

// Part is a request that renews some of the locks of another.
type Part struct {
	Argv [][]byte
	// Locks has the position of each lock in the reply to the original request.
	Locks []int
}

// Split divides a renewal into requests that each belong to one service, beginning with the locks
// that do not move. It returns nil if the request does not have the layout.
func (t *Table) Split(layout Renewal, argv [][]byte) (parts []Part) {
	keys, arguments := scriptInputs(argv)
	common := 1 // the arguments that apply to all locks
	if layout.Waiters {
		common = 2
	}
	if layout.keys == 0 || len(keys)%layout.keys != 0 || len(arguments) < common {
		return nil
	}
	var groups [3]struct {
		keys, arguments [][]byte
		locks           []int
	}
	ttl, arguments := arguments[:common], arguments[common:]
	for lock := 0; len(keys) > 0; lock++ {
		holders, ok := int64(0), len(arguments) > 0
		if ok && layout.counted {
			holders, ok = wire.ParseInteger(arguments[0])
		}
		if !ok || holders < 0 || holders >= int64(len(arguments)) {
			return nil
		}
		g := &groups[0]
		if t.settled.covers(keys[0]) {
			g = &groups[2]
		} else if slices.ContainsFunc(keys[:layout.keys], t.Covers) { // the first may lack its prefix
			g = &groups[1]
		}
		g.keys, keys = append(g.keys, keys[:layout.keys]...), keys[layout.keys:]
		g.arguments, arguments = append(g.arguments, arguments[:1+holders]...), arguments[1+holders:]
		g.locks = append(g.locks, lock)
	}
	for _, g := range groups {
		if len(g.locks) > 0 && len(arguments) == 0 {
			count := [][]byte{[]byte(strconv.Itoa(len(g.keys)))}
			parts = append(parts, Part{slices.Concat(argv[:2], count, g.keys, ttl, g.arguments), g.locks})
		}
	}
	return parts
}
