package swarm

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/testkit/luagen"
)

// extremes replace an argument of any kind.
var extremes = []string{
	"", "0", "-1", "x", "nan", "inf", "-inf", "1e308", "4e4000", "\x00\xff\r\n", "2147483648",
	"9223372036854775807", "-9223372036854775807", "-9223372036854775808", command.FencePrefix + "a",
}

// arguments returns the arguments for a word of syntax.txt.
func (g *Generator) arguments(word string) []string {
	switch word {
	case "range":
		return pick(g.random, []string{"0", "-1"}, []string{g.integer(), g.integer()})
	case "by":
		return []string{"SESSION", g.argument("session"), g.argument("secret")}
	}
	if word[0] < 'a' {
		return []string{word}
	}
	return []string{g.argument(word)}
}

func (g *Generator) argument(kind string) string {
	switch kind {
	case "key":
		return g.key()
	case "member":
		return g.member()
	case "value":
		return g.value()
	case "item":
		return pick(g.random, g.member, g.value)()
	case "owner":
		return pick(g.random, "p", "q", "r")
	case "glob":
		return pick(g.random, "*", "*1*", "?[0-4]*", "*0*0*0*x")
	case "type":
		return pick(g.random, g.families...)
	case "lexmin":
		return pick(g.random, "-", "-", "["+g.member(), "("+g.member())
	case "lexmax":
		return pick(g.random, "+", "+", "["+g.member(), "("+g.member())
	case "program":
		return luagen.Program(g.random, nil)
	case "session", "secret", "waiter", "incarnation":
		return cmp.Or(g.observed[kind], "1-1")
	case "token":
		return cmp.Or(g.observed[kind], "1")
	}
	return g.number(kind)
}

func (g *Generator) number(kind string) string {
	switch kind {
	case "count":
		return strconv.Itoa(g.count())
	case "integer":
		return g.integer()
	case "float":
		return g.integer() + pick(g.random, "", "", ".1", "e17")
	case "min":
		return pick(g.random, "-inf", "-inf", g.integer(), "("+g.integer())
	case "max":
		return pick(g.random, "+inf", "+inf", g.integer(), "("+g.integer())
	case "cursor":
		return strconv.FormatUint(pick(g.random, 0, g.random.Uint64()), 10)
	case "seconds":
		return pick(g.random, "1", "6", "60")
	case "ms":
		return pick(g.random, "50", "300", "1000", "6000")
	case "unix":
		return strconv.FormatInt(g.now()/1000+g.random.Int64N(10), 10)
	case "unixms":
		return strconv.FormatInt(g.now()+g.random.Int64N(3000)-300, 10)
	case "request":
		g.requests += pick(g.random, 0, 1, 1, 1)
		return strconv.Itoa(g.requests)
	}
	panic("syntax.txt has the unknown value kind " + kind)
}

func (g *Generator) integer() string {
	return strconv.Itoa(pick(g.random, 1, 1, -1) * (g.count() - g.random.IntN(2)))
}

// index returns the pending serial number, or else one of the first n.
func (g *Generator) index(n int) int {
	index := cmp.Or(g.serial, g.random.IntN(n))
	g.serial = 0
	return index
}

func (g *Generator) key() string {
	family := g.family
	if g.chance(g.mixed) {
		return pick(g.random, "a", "b", "c") // shared by all families, and by native locks
	}
	if family == "generic" || g.chance(g.mixed) {
		family = pick(g.random, g.families...)
	}
	return numbered(family, g.index(g.keys), g.keyBytes)
}

func (g *Generator) member() string { return numbered("m", g.index(g.members), g.memberBytes) }

func (g *Generator) value() string {
	value := pick(g.random, "1", "2", "-7", "0.5", "m0", "")
	if g.chance(g.long) {
		return padded(value, g.valueBytes)
	}
	return value
}

// numbered returns a key or member. One in eight has the given length.
func numbered(prefix string, index, longBytes int) string {
	name := prefix + strconv.Itoa(index)
	if index%8 == 1 {
		return padded(name+":", longBytes)
	}
	return name
}

func padded(text string, bytes int) string {
	return text + strings.Repeat("0", max(0, bytes-len(text)))
}

// Contended returns the keys and members that commands use most often.
func (g *Generator) Contended() (keys, members []string) {
	for _, family := range g.families {
		keys = append(keys, numbered(family, 0, 0))
	}
	return append(keys, "a"), []string{numbered("m", 0, 0), numbered("m", 2, 0)}
}
