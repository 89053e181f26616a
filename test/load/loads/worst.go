package loads

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/coordd/coordd/test/load/traffic"
	"github.com/coordd/coordd/transport/resp/wire"
)

// worst lists the loads in which one client repeats the most expensive commands on a state at its
// limits. They correspond to BenchmarkWorstCases in fsm.
var worst = []Load{
	{"worst-queue", "a wait behind 4,095 others, with a search for deadlocks", worstQueue},
	{"worst-readers", "SET NX on a name with 10,000 readers", worstReaders},
	{"worst-names", "a lock over 1,000 names is acquired and released", worstNames},
	{"worst-mset", "MSET of 1,024 keys", worstMSet},
	{"worst-keys", "a script that asks for KEYS, among 19,000", worstKeys},
	{"worst-numbers", "a script that reads numbers of 60 KB until it is stopped", worstNumbers},
	{"worst-table", "a script that rearranges a table until it is stopped", worstTable},
	{"worst-pool", "a worker joins and leaves a pool of 65,536 partitions", worstPool},
	{"worst-exec", "a transaction writes 2,000 keys", worstTransaction(2)},
	{"worst-refused", "a transaction of 100,000 keys is refused", worstTransaction(100)},
	{"worst-writes", "a script that writes keys until it is stopped", worstWrites},
	{"worst-pattern", "a script that matches a slow pattern until it is stopped", worstPattern},
	{"worst-store", "ZUNIONSTORE of 2,500 members", worstStore},
	{"worst-trim", "LTRIM of 20,000 items, which are pushed again", worstTrim},
	{"worst-force", "10,000 readers are forced off a lock, and take it again", worstForce},
	{"worst-expiry", "100,000 keys expire in the same moment, five times", worstExpiry},
}

// repeat sends one client's commands until the load ends. If errors is not empty, every reply must
// be an error with one of those codes. Replies that right rejects are recorded as wrong. After a
// reconnect, it tolerates the errors caused by an earlier command whose reply was lost.
func repeat(
	r *traffic.Run,
	c *traffic.Conn,
	next func(i int) []string,
	right func(wire.Value) bool,
	errors ...string,
) {
	c.Expect(errors...)
	r.Begin()
	for i := 0; r.Going(); i++ {
		if c.Failed() {
			c = r.Connect(i).Expect(append(errors, "HELD", "NOTHELD", "NOWORKER")...)
		}
		command := next(i)
		reply, ok := c.Do(command...)
		if len(errors) == 0 && reply.Type == wire.Error {
			continue // expected, or already recorded
		}
		good := (reply.Type == wire.Error) == (len(errors) > 0) && (right == nil || right(reply))
		if ok && !good {
			r.Wrong("%s returned %s", command[0], traffic.Show(reply))
		}
	}
	c.Close()
}

func worstQueue(r *traffic.Run) {
	const others = 4095
	c := r.Connect(r.Leader)
	s, ok := openSession(r, c)
	if !ok {
		return
	}
	owned := func(owner, name string, more ...string) []string {
		return append(s.with("LOCK.ACQUIRE", name, "OWNER", owner), more...)
	}
	c.Do(owned("holder", "hot")...)
	c.Do(owned("last", "mine")...)
	c.Pipeline(others, func(i int) []string {
		return owned(strconv.Itoa(i), "hot", "WAIT", longTTL(r), "ASYNC")
	}, nil)
	repeat(r, c, func(i int) []string {
		if i%2 == 1 {
			return s.with("LOCK.CANCEL", "hot", "OWNER", "last")
		}
		return owned("last", "hot", "WAIT", longTTL(r), "ASYNC")
	}, nil)
}

func worstReaders(r *traffic.Run) {
	const readers = 10_000
	c := r.Connect(r.Leader)
	s, ok := openSession(r, c)
	if !ok {
		return
	}
	c.Pipeline(readers, func(i int) []string {
		return append(s.with("LOCK.ACQUIRE", "read", "OWNER", strconv.Itoa(i)), "SHARED")
	}, nil)
	repeat(r, c, func(int) []string { return []string{"SET", "read", "v", "NX", "PX", "1000"} },
		func(reply wire.Value) bool { return reply.Type == wire.Nil })
}

func worstNames(r *traffic.Run) {
	const names = 1000
	acquire := []string{"LOCK.MACQUIRE", strconv.Itoa(names)}
	for i := range names {
		acquire = append(acquire, fmt.Sprint("many:", i))
	}
	acquire = append(acquire, "PX", shortTTL)
	waiter := ""
	repeat(r, r.Connect(r.Leader), func(i int) []string {
		if i%2 == 1 {
			return []string{"LOCK.RELEASE", acquire[2], waiter}
		}
		return acquire
	}, func(reply wire.Value) bool {
		if reply.Type == wire.Map || reply.Type == wire.Array {
			waiter = text(reply, "waiter")
		}
		return waiter != ""
	})
}

func worstMSet(r *traffic.Run) {
	const keys = 1024
	repeat(r, r.Connect(r.Leader), func(round int) []string {
		command := make([]string, 0, 1+2*keys)
		command = append(command, "MSET")
		for i := range keys {
			command = append(command, fmt.Sprint("worst:", i), strconv.Itoa(round))
		}
		return command
	}, func(reply wire.Value) bool { return string(reply.Text) == "OK" })
}

func worstKeys(r *traffic.Run) {
	const keys = 19_000
	c := r.Connect(r.Leader)
	set := func(i int) []string { return []string{"SET", fmt.Sprint("k:", i), "v"} }
	c.Pipeline(keys, set, isOK(r))
	repeat(r, c, func(int) []string {
		return []string{"EVAL", "return #redis.call('KEYS', 'x*')", "0"}
	}, func(reply wire.Value) bool { return reply.Type == wire.Integer && reply.Integer == 0 })
}

// runawayScript repeats a script that only the work budget stops.
func runawayScript(r *traffic.Run, script string, arguments ...string) {
	command := slices.Concat([]string{"EVAL", script, "0"}, arguments)
	repeat(r, r.Connect(r.Leader), func(int) []string { return command }, nil, "ERR", "LIMIT")
}

func worstNumbers(r *traffic.Run) {
	runawayScript(r, "while true do local y = ARGV[1] + 0 end", strings.Repeat("1", 60_000))
}

func worstTable(r *traffic.Run) {
	runawayScript(r, "local t={[0.5]=1} for i=1,4096 do t[i]=i end "+
		"while true do t[1.5]=1 t[1.5]=nil t[2.5]=1 t[2.5]=nil end")
}

func worstPool(r *traffic.Run) {
	c := r.Connect(r.Leader)
	c.Do("POOL.CREATE", "large", "PARTITIONS", "65536", "DEBOUNCE", "0")
	one, first := openSession(r, c)
	other, second := openSession(r, c)
	if !first || !second {
		return
	}
	c.Do(one.with("POOL.JOIN", "large", "stays")...)
	repeat(r, c, func(i int) []string {
		if i%2 == 1 {
			return other.with("POOL.LEAVE", "large", "comes")
		}
		return other.with("POOL.JOIN", "large", "comes")
	}, nil)
}
