package fsm

import (
	"runtime"
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/internal/versions"
)

func bytesAllocatedBy(run func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	run()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func TestScriptRepliesOfTransactionAreBoundedTogether(t *testing.T) {
	for _, version := range []uint32{versions.Capacity, NewestVersion} {
		for _, element := range []string{"v", "{ok = v}", "{err = v}"} {
			l := atVersion(t, version)
			l.must(l.redisOp("SET doc " + strings.Repeat("x", 60_000)))
			large := luaScript(t, "local v, t = redis.call('GET', 'doc'), {} "+
				"for i = 1, 400 do t[i] = "+element+" end return t", nil)
			large.ReadsOnly = true
			op := transactionOf(10, func(int) command.Op { return large })
			for _, reply := range []command.Reply{l.m.readOne(op), l.do(op)[0]} {
				if size := replySize(&reply); size > maxReplyBytes {
					t.Errorf("version %d, %s: a read returned %d bytes", version, element, size)
				}
			}
			op.Ops[0] = l.redisOp("INCR n")
			var reply command.Reply
			allocated := bytesAllocatedBy(func() { reply = l.do(op)[0] })
			if reply.Code != command.CodeLimit || l.m.state.names.Len() != 1 || allocated > 16<<20 {
				t.Errorf("version %d, %s: %q, with %d keys, after allocating %d bytes",
					version, element, reply.Text, l.m.state.names.Len(), allocated)
			}
		}
	}
}
