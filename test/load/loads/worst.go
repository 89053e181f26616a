package loads

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/coordd/coordd/test/load/traffic"
	"github.com/coordd/coordd/transport/resp/wire"
)

// worst is the loads in which one client sends the commands that keep the machine longest, one
// after the other, on a state at the limits. They are those of BenchmarkWorstCases in fsm.
var worst = []Load{
	{"worst-queue", "a wait behind 4,095 others, with a search for deadlocks", worstQueue},
	{"worst-readers", "SET NX on a name with 10,000 readers", worstReaders},
	{"worst-names", "a lock over 1,000 names is taken and given back", worstNames},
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

// Worst reports whether a load is one of the worst cases.
//
// Deprecated: All loads have the same limits.
func (l Load) Worst() bool { return strings.HasPrefix(l.Name, "worst-") }

// UsesBudget reports whether a load repeats a request that runs until the work budget stops it.
//
// Deprecated: All loads have the same limits.
func (l Load) UsesBudget() bool {
	return slices.Contains([]string{
		"worst-numbers", "worst-table", "worst-refused", "worst-writes", "worst-pattern",
	}, l.Name)
}

// again repeats one client's command until the load is over. An answer that is not right, or an
// error whose first word is none of these, is noted. Once the leader was killed, a command may find
// done what one before it did whose answer was lost.
func again(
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
		answer, ok := c.Do(command...)
		if len(errors) == 0 && answer.Type == wire.Error {
			continue // it is expected, or was noted
		}
		good := (answer.Type == wire.Error) == (len(errors) > 0) && (right == nil || right(answer))
		if ok && !good {
			r.Wrong("%s was answered with %s", command[0], traffic.Show(answer))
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
		return owned(strconv.Itoa(i), "hot", "WAIT", lasting(r), "ASYNC")
	}, nil)
	again(r, c, func(i int) []string {
		if i%2 == 1 {
			return s.with("LOCK.CANCEL", "hot", "OWNER", "last")
		}
		return owned("last", "hot", "WAIT", lasting(r), "ASYNC")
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
	again(r, c, func(int) []string { return []string{"SET", "read", "v", "NX", "PX", "1000"} },
		func(answer wire.Value) bool { return answer.Type == wire.Nil })
}

func worstNames(r *traffic.Run) {
	const names = 1000
	acquire := []string{"LOCK.MACQUIRE", strconv.Itoa(names)}
	for i := range names {
		acquire = append(acquire, fmt.Sprint("many:", i))
	}
	acquire = append(acquire, "PX", short)
	waiter := ""
	again(r, r.Connect(r.Leader), func(i int) []string {
		if i%2 == 1 {
			return []string{"LOCK.RELEASE", acquire[2], waiter}
		}
		return acquire
	}, func(answer wire.Value) bool {
		if answer.Type == wire.Map || answer.Type == wire.Array {
			waiter = text(answer, "waiter")
		}
		return waiter != ""
	})
}

func worstMSet(r *traffic.Run) {
	const keys = 1024
	again(r, r.Connect(r.Leader), func(round int) []string {
		command := make([]string, 0, 1+2*keys)
		command = append(command, "MSET")
		for i := range keys {
			command = append(command, fmt.Sprint("worst:", i), strconv.Itoa(round))
		}
		return command
	}, func(answer wire.Value) bool { return string(answer.Text) == "OK" })
}

func worstKeys(r *traffic.Run) {
	const keys = 19_000
	c := r.Connect(r.Leader)
	set := func(i int) []string { return []string{"SET", fmt.Sprint("k:", i), "v"} }
	c.Pipeline(keys, set, isOK(r))
	again(r, c, func(int) []string {
		return []string{"EVAL", "return #redis.call('KEYS', 'x*')", "0"}
	}, func(answer wire.Value) bool { return answer.Type == wire.Integer && answer.Integer == 0 })
}

// stopped runs a script that never ends by itself.
func stopped(r *traffic.Run, script string, arguments ...string) {
	command := slices.Concat([]string{"EVAL", script, "0"}, arguments)
	again(r, r.Connect(r.Leader), func(int) []string { return command }, nil, "ERR", "LIMIT")
}

func worstNumbers(r *traffic.Run) {
	stopped(r, "while true do local y = ARGV[1] + 0 end", strings.Repeat("1", 60_000))
}

func worstTable(r *traffic.Run) {
	stopped(r, "local t={[0.5]=1} for i=1,4096 do t[i]=i end "+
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
	again(r, c, func(i int) []string {
		if i%2 == 1 {
			return other.with("POOL.LEAVE", "large", "comes")
		}
		return other.with("POOL.JOIN", "large", "comes")
	}, nil)
}
