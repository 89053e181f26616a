package differential

import (
	"math"
	"slices"
	"strconv"
)

// collection returns a hash, list, set or sorted set command. These share their keys with strings,
// so many commands hit a value of the wrong type.
func (g *generator) collection() Command {
	switch g.IntN(4) {
	case 0:
		return g.hashCommand()
	case 1:
		return g.listCommand()
	case 2:
		return g.setCommand()
	default:
		return g.sortedCommand()
	}
}

// element returns a field, member or item from a small set, so that commands collide.
func (g *generator) element() string {
	return g.pick("a", "b", "c", "tok1", "5", "", "\x00\xff\r\n")
}

func (g *generator) elements() []string {
	elements := make([]string, 1+g.IntN(3))
	for i := range elements {
		elements[i] = g.element()
	}
	return elements
}

// position returns an index that is usually valid for a short list.
func (g *generator) position() string {
	if g.chance(4) {
		return g.pick(integers...)
	}
	return strconv.Itoa(g.IntN(7) - 3)
}

func on(key string, words []string, more ...string) Command {
	return Command{Args: append(append([]string{words[0], key}, words[1:]...), more...)}
}

func (g *generator) hashCommand() Command {
	key, field := g.key(), g.element()
	switch g.IntN(20) {
	case 0, 1, 2:
		return on(key, []string{"HSET", field, g.value(), g.element(), g.value()})
	case 3:
		return on(key, []string{g.pick("HSET", "HMSET"), field, g.value()})
	case 4:
		return on(key, []string{"HSETNX", field, g.value()})
	case 5, 6:
		return on(key, []string{"HGET", field})
	case 7:
		return on(key, []string{"HMGET"}, g.elements()...)
	case 8, 9:
		return on(key, []string{"HDEL"}, g.elements()...)
	case 10:
		return on(key, []string{g.pick("HEXISTS", "HSTRLEN"), field})
	case 11:
		return on(key, []string{"HLEN"})
	case 12, 13:
		return Command{Args: []string{"HGETALL", key}, Mask: Pairs}
	case 14:
		return Command{Args: []string{g.pick("HKEYS", "HVALS"), key}, Mask: AnyOrder}
	case 15:
		return on(key, []string{"HINCRBY", field, g.orInteger(g.position())})
	case 16:
		return on(key, []string{"HINCRBYFLOAT", field, g.float()})
	case 17:
		return Command{Args: []string{"HSCAN", key, "0", "COUNT", "1000"}, Mask: ScanPairs}
	default:
		return Command{Args: []string{"HRANDFIELD", key, "100"}, Mask: AnyOrder}
	}
}

func (g *generator) listCommand() Command {
	key, end := g.key(), g.pick("LEFT", "RIGHT", "left")
	switch g.IntN(26) {
	case 0, 1, 2, 3:
		return on(key, []string{g.pick("LPUSH", "RPUSH")}, g.elements()...)
	case 4:
		return on(key, []string{g.pick("LPUSHX", "RPUSHX")}, g.elements()...)
	case 5, 6:
		return on(key, []string{g.pick("LPOP", "RPOP")})
	case 7:
		return on(key, []string{g.pick("LPOP", "RPOP"), g.orInteger(g.pick("0", "1", "2"))})
	case 8, 9, 10:
		return on(key, []string{"LRANGE", g.position(), g.position()})
	case 11:
		return on(key, []string{"LRANGE", "0", "-1"})
	case 12:
		return on(key, []string{"LLEN"})
	case 13:
		return on(key, []string{"LINDEX", g.position()})
	case 14:
		return on(key, []string{"LSET", g.position(), g.element()})
	case 15, 16:
		side := g.pick("BEFORE", "AFTER", "after", "x")
		return on(key, []string{"LINSERT", side, g.element(), g.element()})
	case 17:
		return on(key, []string{"LREM", g.position(), g.element()})
	case 18:
		return on(key, []string{"LTRIM", g.position(), g.position()})
	case 19:
		count := g.pick("0", "1", "2", "-1")
		rank := g.position()
		if rank == strconv.Itoa(math.MinInt64) {
			rank = "-1" // newer versions of Redis reject MinInt64
		}
		return on(key, []string{"LPOS", g.element(), "RANK", rank, "COUNT", count})
	case 20:
		options := g.pickList(nil, []string{"MAXLEN", "2"}, []string{"RANK"})
		return on(key, []string{"LPOS", g.element()}, options...)
	case 21:
		return on(key, []string{"LMOVE", g.key(), end, g.pick("LEFT", "RIGHT")})
	case 22:
		return on(key, []string{"RPOPLPUSH", g.key()})
	case 23:
		return Command{Args: []string{
			"LMPOP", g.pick("2", "2", "1", "0"), key, g.key(), end, "COUNT", g.pick("1", "2", "0"),
		}}
	case 24:
		timeout := g.pick("0.01", "0.01", "-1", "x")
		return Command{Args: []string{g.pick("BLPOP", "BRPOP"), key, g.key(), timeout}}
	default:
		return Command{Args: []string{"BLMPOP", "0.01", "1", key, end}}
	}
}

func (g *generator) pickList(from ...[]string) []string { return from[g.IntN(len(from))] }

func (g *generator) setCommand() Command {
	key := g.key()
	switch g.IntN(17) {
	case 0, 1, 2, 3:
		return on(key, []string{"SADD"}, g.elements()...)
	case 4, 5:
		return on(key, []string{"SREM"}, g.elements()...)
	case 6:
		return on(key, []string{"SISMEMBER", g.element()})
	case 7:
		return on(key, []string{"SMISMEMBER"}, g.elements()...)
	case 8:
		return on(key, []string{"SCARD"})
	case 9:
		return Command{Args: []string{"SMEMBERS", key}, Mask: AnyOrder}
	case 10:
		return Command{Args: []string{g.pick("SRANDMEMBER", "SPOP"), key, "100"}, Mask: AnyOrder}
	case 11:
		return on(key, []string{"SMOVE", g.key(), g.element()})
	case 12, 13:
		return Command{Args: []string{g.pick("SINTER", "SUNION", "SDIFF"), key, g.key()}, Mask: AnyOrder}
	case 14:
		return on(key, []string{g.pick("SINTERSTORE", "SUNIONSTORE", "SDIFFSTORE"), g.key(), g.key()})
	case 15:
		return Command{Args: []string{
			"SINTERCARD", g.pick("2", "2", "3", "0"), key, g.key(), "LIMIT", g.pick("0", "1", "-1"),
		}}
	default:
		return Command{Args: []string{"SSCAN", key, "0", "COUNT", "1000"}, Mask: Scan}
	}
}

// score returns a score that every version of Redis formats identically.
func (g *generator) score() string {
	if g.chance(5) {
		return g.pick("abc", "", "nan", "inf", "-inf", "+inf", "1e3", "1e400", "0x10")
	}
	return g.pick("1", "2", "2", "3.5", "-1", "0", "100")
}

func (g *generator) scoreBound() string {
	return g.pick("", "", "", "", "(", "(", " ", "( ") + g.score()
}

func (g *generator) lexBound() string { return g.pick("-", "+", "[a", "(a", "[b", "(c", "x", "") }

func (g *generator) scored() []string {
	var arguments []string
	for range 1 + g.IntN(3) {
		arguments = append(arguments, g.score(), g.element())
	}
	return arguments
}

func (g *generator) sortedCommand() Command {
	key := g.key()
	scores := g.pickList(nil, []string{"WITHSCORES"}, []string{"withscores"})
	limit := g.pickList(nil, nil, []string{"LIMIT", g.position(), g.position()})
	switch g.IntN(27) {
	case 0, 1, 2, 3, 4:
		return on(key, []string{"ZADD"}, g.scored()...)
	case 5, 6:
		options := g.pickList([]string{"NX"}, []string{"XX"}, []string{"GT"},
			[]string{"LT", "CH"}, []string{"CH"}, []string{"XX", "GT"},
			[]string{"NX", "XX"}, []string{"NX", "GT"}, []string{"GT", "LT"})
		return on(key, append([]string{"ZADD"}, options...), g.scored()...)
	case 7:
		return on(key, []string{"ZADD", g.pick("NX", "XX", "CH", "GT"), "INCR"}, g.scored()...)
	case 8:
		return on(key, []string{"ZINCRBY", g.score(), g.element()})
	case 9:
		return on(key, []string{"ZREM"}, g.elements()...)
	case 10:
		return on(key, []string{"ZSCORE", g.element()})
	case 11:
		return on(key, []string{"ZMSCORE"}, g.elements()...)
	case 12:
		return on(key, []string{"ZCARD"})
	case 13:
		return on(key, []string{g.pick("ZRANK", "ZREVRANK"), g.element()})
	case 14:
		return on(key, []string{"ZCOUNT", g.scoreBound(), g.scoreBound()})
	case 15, 16:
		return on(key, []string{g.pick("ZRANGE", "ZREVRANGE"), g.position(), g.position()}, scores...)
	case 17:
		words := []string{g.pick("ZRANGEBYSCORE", "ZREVRANGEBYSCORE"), g.scoreBound(), g.scoreBound()}
		return on(key, append(words, scores...), limit...)
	case 18:
		words := []string{"ZRANGE", g.scoreBound(), g.scoreBound(), "BYSCORE"}
		return on(key, append(words, g.pickList(nil, []string{"REV"})...), limit...)
	case 19:
		return on(key, []string{"ZRANGE", g.position(), g.position(), "REV"}, limit...)
	case 20:
		return g.lexRange(key, limit)
	case 21:
		return on(key, []string{"ZREMRANGEBYSCORE", g.scoreBound(), g.scoreBound()})
	case 22:
		return on(key, []string{"ZREMRANGEBYRANK", g.position(), g.position()})
	case 23:
		count := g.pickList(nil, []string{"2"}, []string{"-1"})
		return on(key, []string{g.pick("ZPOPMIN", "ZPOPMAX")}, count...)
	case 24:
		end := g.pick("MIN", "MAX", "x")
		return Command{Args: []string{"ZMPOP", "2", key, g.key(), end, "COUNT", g.pick("1", "2")}}
	case 25:
		return Command{Args: []string{g.pick("BZPOPMIN", "BZPOPMAX"), key, "0.01"}}
	default:
		return g.sortedRest(key)
	}
}

// lexRange returns a script that creates a set with equal scores and runs lexicographic range
// commands on it.
func (g *generator) lexRange(key string, limit []string) Command {
	text := "redis.call('del', KEYS[1]) redis.call('zadd', KEYS[1], 0, 'a', 0, 'b', 0, 'c') " +
		"return {redis.call('zrangebylex', KEYS[1], ARGV[1], ARGV[2]), " +
		"redis.call('zrevrangebylex', KEYS[1], ARGV[2], ARGV[1]), " +
		"redis.call('zlexcount', KEYS[1], ARGV[1], ARGV[2]), " +
		"redis.call('zremrangebylex', KEYS[1], ARGV[1], ARGV[2])}"
	if limit != nil {
		text = "redis.call('del', KEYS[1]) redis.call('zadd', KEYS[1], 0, 'a', 0, 'b', 0, 'c') " +
			"return redis.call('zrange', KEYS[1], ARGV[1], ARGV[2], 'BYLEX', 'LIMIT', 1, 1)"
	}
	return Command{Args: []string{"EVAL", text, "1", key, g.lexBound(), g.lexBound()}}
}

// combinedScores combines two sorted sets or sets.
func (g *generator) combinedScores(key string) Command {
	args := []string{"2", key, g.key()}
	weights := []string{"WEIGHTS", g.pick("2", "-0.5", "inf"), g.pick("1", "0", "x")}
	aggregate := []string{"AGGREGATE", g.pick("SUM", "MIN", "max", "x")}
	options := slices.Concat(g.pickList(nil, weights), g.pickList(nil, aggregate))
	switch g.IntN(5) {
	case 0:
		return Command{Args: append([]string{"ZINTERCARD"},
			append(args, g.pickList(nil, []string{"LIMIT", "1"}, []string{"LIMIT", "-1"})...)...)}
	case 1:
		return Command{Args: append([]string{"ZDIFF"}, append(args, g.pickList(nil, aggregate)...)...)}
	case 2:
		store := g.pick("ZUNIONSTORE", "ZINTERSTORE", "ZDIFFSTORE")
		return Command{Args: append([]string{store, g.key()}, append(args, options...)...)}
	}
	scores := g.pickList(nil, []string{"WITHSCORES"})
	return Command{Args: slices.Concat([]string{g.pick("ZUNION", "ZINTER")}, args, options, scores)}
}

func (g *generator) sortedRest(key string) Command {
	switch g.IntN(10) {
	case 4: // only full ranges, because partial ones need equal scores
		return on(key, []string{g.pick("ZLEXCOUNT", "ZRANGEBYLEX", "ZREMRANGEBYLEX"), "-", "+"})
	case 5:
		return on(key, []string{"ZREVRANGEBYLEX", "+", "-"})
	case 6:
		return Command{Args: []string{"BZMPOP", "0.01", "1", key, "MIN"}}
	case 7:
		return on(key, []string{"BRPOPLPUSH", g.key(), "0.01"})
	case 0:
		return Command{Args: []string{"ZSCAN", key, "0", "COUNT", "1000"}, Mask: ScanPairs}
	case 1:
		return Command{Args: []string{"ZRANDMEMBER", key, "100"}, Mask: AnyOrder}
	case 2:
		return on(key, []string{"ZRANGESTORE", g.key(), g.position(), g.position()})
	case 8, 9:
		return g.combinedScores(key)
	default:
		return Command{Args: []string{"BLMOVE", key, g.key(), "LEFT", "RIGHT", "0.01"}}
	}
}
