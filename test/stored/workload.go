package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/transport/resp/wire"
)

// day is the longest TTL of a native lock. Cluster time stops with the node, so nothing expires in
// an archive.
const day = " PX 86400000"

// workload writes every kind of data that a release has. When a release stores a new kind, add it
// here under the condition of its machine version.
type workload struct {
	ctx     context.Context
	node    *localcluster.Node
	version uint32

	// prefix replaces "$" in commands.
	prefix string
	result recording
	// err is the first failure, after which no command is sent.
	err error
}

// write writes one set of data, whose names begin with prefix.
func (w *workload) write(prefix string) error {
	w.prefix = prefix
	w.keys()
	if w.version > 1 {
		w.collections()
		w.user()
	}
	holder, waiter := w.session("holder"), w.session("waiter")
	w.locks(holder, waiter)
	w.pool(holder)
	if w.version >= 15 {
		w.leaseWithRetryKey()
	}
	if w.version >= 16 {
		w.jobs(holder)
		w.failingPool()
	}
	if w.version >= 17 {
		w.jobOutcomes(holder)
		w.workerFailures()
	}
	return w.err
}

// finish records the replies to the queries, and the state hash.
func (w *workload) finish() (recording, error) {
	for i, q := range w.result.Queries {
		reply, err := send(w.ctx, w.node, q.User, q.Command)
		if err == nil && q.User == operator {
			err = reply.Err()
		}
		if err != nil {
			return recording{}, fmt.Errorf("%s: %w", q.Command, err)
		}
		w.result.Queries[i].Reply = plain(reply)
	}
	status, err := w.node.Status(w.ctx)
	w.result.Time, w.result.Index, w.result.Hash = time.Now(), status.AppliedIndex, status.StateHash
	return w.result, err
}

func (w *workload) keys() {
	w.do("SET $lock owner-1 NX" + day)
	w.do("SET $permanent wert-ä")
	w.do("INCRBY $counter 41")
	w.do("SET $deleted x")
	w.do("DEL $deleted")
	w.do("EVAL return(redis.call('set',KEYS[1],ARGV[1]..redis.call('incr',KEYS[2]))) " +
		"2 $scripted $counter number-")
	w.restored(operator, "MGET $lock $permanent $counter $deleted $scripted", "PTTL $permanent",
		"EVAL return(redis.call('pttl',KEYS[1])>80000000) 1 $lock")
	w.queries(operator, "FENCE $lock owner-1", "FENCE $scripted")
}

func (w *workload) collections() {
	w.do("HSET $hash owner-1 2 mode write")
	w.do("PEXPIRE $hash 86400000")
	w.do("RPUSH $list c a b")
	w.do("SADD $set b a")
	w.do("ZADD $sorted 2.5 b 1 a")
	w.restored(operator, "HGETALL $hash", "LRANGE $list 0 -1", "SMEMBERS $set",
		"ZRANGE $sorted 0 -1 WITHSCORES")
	w.queries(operator, "FENCE $hash")
}

// user creates a user with a list of commands. Release 0.2 writes it to the users file.
func (w *workload) user() {
	name := limitedUser + "-" + strings.TrimSuffix(w.prefix, ":")
	w.do("ACL SETUSER " + name + " on >" + password + " ~$* +@connection +get +lock.info")
	w.restored(name, "GET $permanent", "GET filler", "STRLEN $permanent", "DEL $absent")
	w.queries(name, "LOCK.INFO $job", "LOCK.HISTORY $job")
}

// session opens a session, and returns the option that uses it.
func (w *workload) session(name string) string {
	reply := w.do("SESSION.OPEN NAME $" + name + " META host-1" + day)
	id, secret := field(reply, "session"), field(reply, "secret")
	w.queries(operator, "SESSION.INFO "+id)
	return " SESSION " + id + " " + secret
}

func (w *workload) locks(holder, waiter string) {
	former := w.do("LOCK.ACQUIRE $job OWNER former" + holder)
	w.do("LOCK.RELEASE $job " + field(former, "token") + holder + " OWNER former")
	acquire := "LOCK.ACQUIRE $job OWNER a META nightly REENTRANT REQUEST 1" + holder
	token := field(w.do(acquire), "token")
	place := w.do("LOCK.ACQUIRE $job OWNER b WAIT 86400000 ASYNC REQUEST 1" + waiter)
	w.result.Queues = append(w.result.Queues, queue{
		Release: w.expand("LOCK.RELEASE $job " + token + holder + " OWNER a REQUEST 2"),
		Await:   w.expand("LOCK.AWAIT $job " + field(place, "waiter")),
	})
	w.do("LOCK.ACQUIRE $lease" + day)
	if w.version > 1 {
		w.do("LOCK.ACQUIRE $owned OWNER c" + day)
		w.queries(operator, "LOCK.INFO $owned")
	}
	w.do("LOCK.ACQUIRE $shared SHARED OWNER a" + holder)
	w.do("LOCK.ACQUIRE $shared SHARED" + day)
	w.do("LOCK.MACQUIRE 2 $left $right OWNER a" + holder)
	w.do("SEMAPHORE.ACQUIRE $gpu 5 PERMITS 2 OWNER a" + holder)
	w.do("ELECTION.CAMPAIGN $boss VALUE address-1 OWNER a" + holder)

	// The repeated acquire gets its stored reply. If that were lost, it would count a second time.
	w.queries(operator, acquire, "LOCK.INFO $job", "LOCK.HISTORY $job", "FENCE.CHECK $job "+token,
		"LOCK.INFO $lease", "LOCK.INFO $shared", "LOCK.INFO $left", "LOCK.INFO $right",
		"LOCK.INFO $gpu", "ELECTION.LEADER $boss")
}

// leaseWithRetryKey takes a lock over HTTP, which alone has retry keys.
func (w *workload) leaseWithRetryKey() {
	if w.err == nil {
		w.err = post(w.ctx, w.node, w.expand("/v1/locks/$keyed/acquire"), "retry-key",
			`{"owner": "d", "ttl_ms": 86400000}`)
	}
	w.queries(operator, "LOCK.INFO $keyed")
}

func (w *workload) pool(session string) {
	w.do("POOL.CREATE $orders PARTITIONS 8 DEBOUNCE 0")
	w.do("POOL.JOIN $orders w1" + session + " ADDRESS address-1 ZONE east WEIGHT 2")
	w.do("POOL.PIN $orders 3 w1")
	w.queries(operator, "POOL.ASSIGNMENT $orders w1"+session, "POOL.INFO $orders")
}

// jobs leaves a mark, the record of a period, a run in progress, a waiting run and a minimum time.
func (w *workload) jobs(session string) {
	const tick, period = " TICK 2027-01-31 KEEP 34560000000", " PERIOD 3600000"
	grant := w.do("LOCK.ACQUIRE $invoices OWNER a" + tick + session)
	w.do("JOB.DONE $invoices " + field(grant, "token") + tick + session + " OWNER a")
	grant = w.do("LOCK.ACQUIRE $hourly OWNER a AGE 5" + period + session)
	w.do("JOB.DONE $hourly " + field(grant, "token") + period + " BEGAN " +
		field(grant, "began_ms") + session + " OWNER a")
	w.restored(operator, "JOB.LIST MATCH $invoices", "JOB.LIST MATCH $hourly")

	running := "LOCK.ACQUIRE $running OWNER a TICK 1" + session
	w.do(running)
	w.do("LOCK.ACQUIRE $running OWNER b TICK 2 WAIT 86400000 ASYNC" + session)
	w.queries(operator, "LOCK.INFO $invoices#once:2027-01-31", "LOCK.INFO $running", running)

	// The time for which an archive is stored ends this reservation, so only its history is read.
	grant = w.do("LOCK.ACQUIRE $minimum ATLEAST 86400000" + day)
	w.do("LOCK.RELEASE $minimum " + field(grant, "token"))
	w.queries(operator, "LOCK.HISTORY $minimum")
}

// failingPool leaves a lost, an unhealthy and a waiting worker, and a parked partition.
func (w *workload) failingPool() {
	w.do("POOL.CREATE $outbox PARTITIONS 8 DEBOUNCE 0")
	join := func(worker string) (member, session string) {
		reply := w.do("SESSION.OPEN" + day)
		session = field(reply, "session") + " " + field(reply, "secret")
		member = "$outbox " + worker + " SESSION " + session
		w.do("POOL.JOIN " + member + " STARTING")
		w.do("POOL.SYNC " + member + " BASIC REPORT 1 STARTED")
		return member, session
	}
	first, _ := join("first")
	crashed, session := join("crashed")
	w.do("POOL.SYNC " + crashed + " BASIC REPORT 2 STARTED CRASHED")
	w.do("SESSION.CLOSE " + session)
	waiting, _ := join("waiting")
	w.do("POOL.SYNC " + first + " BASIC REPORT 2 STARTED UNHEALTHY no-database FAILING 3")
	w.do("POOL.PARK $outbox 5 REASON bad-record")
	w.queries(operator, "POOL.SYNC "+first, "POOL.SYNC "+waiting, "POOL.INFO $outbox")
}

// jobOutcomes leaves a job whose last runs have failed and were lost, and a run that is marked and
// still holds its lock.
func (w *workload) jobOutcomes(session string) {
	run := func(job, tick string) (token string) {
		return field(w.do("LOCK.ACQUIRE "+job+" OWNER a TICK "+tick+session), "token")
	}
	w.do("JOB.DONE $export " + run("$export", "1") + " TICK 1" + session + " OWNER a")
	w.do("LOCK.RELEASE $export " + run("$export", "2") + session + " OWNER a")
	run("$export", "3")
	w.do("LOCK.FORCE $export REASON stuck NOW")
	w.do("JOB.DONE $cleanup " + run("$cleanup", "1") + " TICK 1" + session + " OWNER a HOLD")
	w.queries(operator, "JOB.LIST MATCH $export", "LOCK.HISTORY $export", "LOCK.INFO $cleanup",
		"LOCK.INFO $cleanup#once:1")
}

// workerFailures leaves two failures in a row of one ID, a worker that has a copy of that count,
// and a death without a replacement.
func (w *workload) workerFailures() {
	w.do("POOL.CREATE $mail PARTITIONS 8 DEBOUNCE 0")
	join := func(worker string) (crash func()) {
		reply := w.do("SESSION.OPEN" + day)
		session := field(reply, "session") + " " + field(reply, "secret")
		w.do("POOL.JOIN $mail " + worker + " SESSION " + session)
		return func() {
			w.do("POOL.SYNC $mail " + worker + " SESSION " + session + " REPORT 1 CRASHED")
			w.do("SESSION.CLOSE " + session)
			w.do("POOL.ALTER $mail DEBOUNCE 0") // any write makes the pool notice the death
		}
	}
	join("lasting")
	crashOther := join("other")
	join("crashing")()
	join("crashing")()
	join("replacement")
	crashOther()
	w.queries(operator, "POOL.INFO $mail")
}

func (w *workload) expand(line string) string { return strings.ReplaceAll(line, "$", w.prefix) }

// do sends a command that must succeed.
func (w *workload) do(line string) (reply wire.Value) {
	if w.err != nil {
		return reply
	}
	reply, err := send(w.ctx, w.node, operator, w.expand(line))
	if err == nil {
		err = reply.Err()
	}
	if err != nil {
		w.err = fmt.Errorf("%s: %w", w.expand(line), err)
	}
	return reply
}

// queries adds commands whose replies a data directory must keep.
func (w *workload) queries(user string, lines ...string) {
	for _, line := range lines {
		w.result.Queries = append(w.result.Queries, query{User: user, Command: w.expand(line)})
	}
}

// restored adds commands whose replies a restore must keep too.
func (w *workload) restored(user string, lines ...string) {
	for _, line := range lines {
		q := query{User: user, Command: w.expand(line), Restored: true}
		w.result.Queries = append(w.result.Queries, q)
	}
}

// field returns a field of a reply as text.
func field(reply wire.Value, name string) string {
	value, _ := reply.Lookup(name)
	return fmt.Sprint(plain(value))
}
