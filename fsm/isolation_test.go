package fsm

import (
	"math"
	"testing"

	"github.com/coordd/coordd/fsm/command"
)

// longReads visit more rows of withLargeCollections than a read may while it blocks Apply.
var longReads = []string{
	"ZRANGE sorted 0 -1", "ZRANGE sorted 0 -1 REV WITHSCORES", "ZRANGEBYSCORE sorted -inf +inf",
	"ZUNION 2 sorted set", "ZINTER 2 sorted set", "ZRANDMEMBER sorted 4000",
	"ZSCAN sorted 0 COUNT 9000", "LRANGE list 0 -1", "LPOS list none", "SMEMBERS set",
	"SUNION set set", "HGETALL hash", "KEYS *", "SCAN 0 COUNT 9000",
}

func withLargeCollections(l *testLog) *testLog {
	const n = 2 * briefRows
	for _, start := range []string{"ZADD sorted", "HSET hash", "MSET", "SADD set", "RPUSH list"} {
		l.must(l.redisOp(start + counting(n, " %[1]d %[1]d")))
	}
	return l
}

// Effort decides outcomes, so a read that adds to it makes the replicas differ.
func TestLongReadsDoNotCountOnMeterOfApply(t *testing.T) {
	l := withLargeCollections(raised(t))
	for _, line := range longReads {
		applying := &l.m.state.meter
		*applying = meter{}
		l.m.Answer(&Query{Ops: []command.Op{l.redisOp(line)}}, 0, Manner{Yield: func() {
			applying.on, applying.budget = true, math.MaxInt64 // as when a command starts
		}})
		if !applying.on || applying.spent != 0 {
			t.Errorf("%s: the meter of Apply is %+v", line, *applying)
		}
	}
}
