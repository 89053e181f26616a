package main

import "slices"

// growing is a step on a collection, which fill builds one member at a time. In both, "@" is the
// collection's key, "#" is a member number, and ";" separates commands.
type growing struct {
	fill, step string
	few        bool // use short pipelines, because the step scans, shrinks or blocks on the collection
	largest    int  // the largest size that coordd accepts; 0 for no limit
}

func many(fill string, steps ...string) []growing { return stepsOn(fill, steps, false) }

func few(fill string, steps ...string) []growing { return stepsOn(fill, steps, true) }

// copying is like few, for steps that copy the whole collection and so have a size limit.
func copying(fill string, steps ...string) []growing {
	all := few(fill, steps...)
	for i := range all {
		all[i].largest = 2000
	}
	return all
}

func stepsOn(fill string, steps []string, few bool) (all []growing) {
	for _, step := range steps {
		all = append(all, growing{fill: fill, step: step, few: few})
	}
	return all
}

var growingCommands = slices.Concat(
	many("SET @# value",
		"SET @# other", "GET @#", "EXPIRE @# 600"),
	many("HSET @ # 1",
		"HSET @ # other", "HMSET @ # other", "HSETNX @ # 2", "HGET @ #", "HMGET @ # 1", "HLEN @",
		"HSTRLEN @ #", "HEXISTS @ #", "HDEL @ #; HSET @ # 1", "HINCRBY @ # 1",
		"HINCRBYFLOAT @ # 0.5", "HSCAN @ 0", "HRANDFIELD @"),
	few("HSET @ # 1",
		"HGETALL @", "HKEYS @", "HVALS @"),
	many("RPUSH @ #",
		"LPUSH @ #; RPOP @", "RPUSH @ #; LPOP @", "LPUSHX @ #; LMPOP 1 @ RIGHT",
		"RPUSHX @ #; LTRIM @ 1 -1", "LMOVE @ @ LEFT RIGHT", "RPOPLPUSH @ @", "LLEN @",
		"LINDEX @ #", "LRANGE @ 0 9", "LSET @ # x"),
	few("RPUSH @ #",
		"LPOS @ absent", "LINSERT @ BEFORE 500 x; LREM @ 0 x", "BLPOP @ 1; RPUSH @ #",
		"BRPOP @ 1; RPUSH @ #", "BLMPOP 1 1 @ LEFT; RPUSH @ #", "BLMOVE @ @ LEFT RIGHT 1",
		"BRPOPLPUSH @ @ 1"),
	many("SADD @ #",
		"SADD @ #", "SREM @ #; SADD @ #", "SISMEMBER @ #", "SMISMEMBER @ # 1", "SCARD @",
		"SSCAN @ 0", "SRANDMEMBER @", "SMOVE @ @to #; SMOVE @to @ #"),
	few("SADD @ #",
		"SPOP @", "SMEMBERS @", "SINTER @ @", "SUNION @ @no", "SDIFF @ @no", "SINTERCARD 2 @ @"),
	copying("SADD @ #",
		"SINTERSTORE @to @ @", "SUNIONSTORE @to @ @no", "SDIFFSTORE @to @ @no"),
	many("ZADD @ # #",
		"ZADD @ 7 #", "ZINCRBY @ 1 #", "ZSCORE @ #", "ZMSCORE @ # 1", "ZCARD @", "ZSCAN @ 0",
		"ZRANDMEMBER @", "ZRANK @ #", "ZREVRANK @ #", "ZCOUNT @ 0 #", "ZRANGE @ 100 109",
		"ZREVRANGE @ 100 109", "ZRANGEBYSCORE @ # +inf LIMIT 0 1",
		"ZREVRANGEBYSCORE @ # -inf LIMIT 0 1"),
	few("ZADD @ # #",
		"ZREM @ #; ZADD @ # #", "ZREMRANGEBYRANK @ # #; ZADD @ # #",
		"ZREMRANGEBYSCORE @ # #; ZADD @ # #", "ZPOPMIN @", "ZPOPMAX @", "ZMPOP 1 @ MIN",
		"BZPOPMIN @ 1", "BZPOPMAX @ 1", "BZMPOP 1 1 @ MIN", "ZRANGESTORE @to @ 0 9",
		"ZUNION 2 @ @no", "ZINTER 2 @ @", "ZDIFF 2 @ @no", "ZINTERCARD 2 @ @"),
	copying("ZADD @ # #",
		"ZUNIONSTORE @to 2 @ @no", "ZINTERSTORE @to 2 @ @", "ZDIFFSTORE @to 2 @ @no"),
	many("ZADD @ 0 #",
		"ZLEXCOUNT @ - [#", "ZRANGEBYLEX @ [# + LIMIT 0 1", "ZREVRANGEBYLEX @ [# - LIMIT 0 1",
		"ZREMRANGEBYLEX @ [# [#; ZADD @ 0 #"),
)
