package inspection

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/redissyntax"
	"github.com/coordd/coordd/internal/lua"
)

// scripts have the shapes of lock libraries' scripts. Each takes one key and the holder.
var scripts = map[string]string{
	"release": `if call('get', k) == me then call('unlink', k) end`,
	"renew":   `if call('get', k) == me then call('set', k, me, 'px', 500) end`,
	"obtain": `local v = call('get', k)
		if v == me then call('pexpire', k, 500) elseif not v then call('set', k, me, 'px', 500) end`,
	"keep":    `local v = call('get', k) if not v or v == me then call('set', k, me, 'px', 500) end`,
	"shorten": `if call('get', k) == me then call('pexpire', k, 100) end`,
	"guarded": `if call('get', k) == me then call('incr', 'result') end`,
	"swap":    `if call('get', k) == me then call('set', k, 'next', 'px', 500) end`,
	"promote": `local v = call('get', k)
		if v and v ~= me .. '_WAITING' then return end
		if call('scard', 'readers') == 0 then call('set', k, me, 'px', 500)
		elseif v then call('pexpire', k, 500) end`,
	"steal":   `if call('get', k) ~= me then call('set', k, me, 'px', 500) end`,
	"preempt": `if call('get', k) and call('get', 'urgent') then call('set', k, me, 'px', 500) end`,
	"seize":   `if call('get', k) == ARGV[2] then call('set', k, me, 'px', 500) end`,
	"hlock": `if call('exists', k) == 0 or call('hexists', k, me) == 1 then
		call('hincrby', k, me, 1) call('pexpire', k, 500) end`,
	"hrenew": `if call('hexists', k, me) == 1 then call('pexpire', k, 500) end`,
	"hunlock": `if call('get', 'latch') or call('hexists', k, me) == 0 then return end
		if call('hincrby', k, me, -1) == 0 then call('del', k) call('set', 'latch', 1, 'px', 9) end`,
	"rlock": `if not call('hget', k, 'mode') then call('hset', k, 'mode', 'read') end
		call('hincrby', k, me, 1) call('pexpire', k, 500)`,
	"runlock": `if call('hget', k, 'mode') == 'read' then call('hdel', k, me) end`,
	"zlock":   `if call('zcard', k) == 0 then call('zadd', k, 1, me) call('pexpire', k, 500) end`,
	"zunlock": `if call('zscore', k, me) then call('zrem', k, me) end`,
	"spin":    `if call('get', k) == me then call('del', k) while true do end end`,
	"cache":   `call('hset', k, me, 'data') call('pexpire', k, 500)`,
}

var programs = map[string][]byte{} // by source

// testCluster has one machine, and the recorders of two nodes. Client A uses the first node, and
// the others use the second. A2 and A3 are further connections of A. X, Y and Z have no names.
type testCluster struct {
	Node
	t         testing.TB
	machine   *fsm.Machine
	index     uint64
	now       command.Instant
	offset    int64
	database  uint8
	nodes     [2]*Recorder
	down      [2]bool            // the node misses the entries
	clients   map[uint64]*Client // by lane
	announced int
	suspects  []Overrun

	limitsTrials bool
}

var testLanes = map[string]uint64{"A": 1, "B": 2, "C": 3, "A2": 4, "X": 5, "Y": 6, "Z": 7, "A3": 8}

const testOffset = 1_700_000_000_000

func nodeOfLane(lane uint64) int { return int(min(lane%100-1, 1)) }

func sessionOfNode(i int) command.SessionID { return command.SessionID{Index: uint64(1e9 + i)} }

func newTestCluster(t testing.TB) *testCluster {
	c := &testCluster{
		t: t, machine: fsm.New(), now: 1000, offset: testOffset, clients: map[uint64]*Client{},
	}
	c.machine.EnableTrace()
	for i := range c.nodes {
		c.start(i)
	}
	for name, lane := range testLanes {
		c.connect(lane, strings.Trim(name, "23XYZ"))
	}
	c.apply("A", command.RaiseVersion{Version: fsm.NewestVersion})
	c.apply("A", command.RaiseTokens{Above: 101}) // so that no index passes for a token
	return c
}

func (c *testCluster) connect(lane uint64, name string) {
	c.clients[lane] = &Client{Name: name, Address: fmt.Sprintf("10.0.0.1:%d", lane)}
	c.nodes[nodeOfLane(lane)].Origins.Connect(lane, c.clients[lane])
}

// start gives a node empty records.
func (c *testCluster) start(node int) *Holds {
	c.nodes[node] = new(Recorder)
	holds := &c.nodes[node].Holds
	holds.Origins = &c.nodes[node].Origins
	holds.OnOverrun = func(uint64, Overrun) { c.announced++ }
	holds.OnSuspect = func(_ uint64, o Overrun) { c.suspects = append(c.suspects, o) }
	for lane, client := range c.clients {
		if nodeOfLane(lane) == node {
			holds.Origins.Connect(lane, client)
		}
	}
	return holds
}

// How a node stops.
const (
	stopClean   = "stop"  // it saves all records
	stopCrash   = "crash" // its file has what a running node saves
	stopForgets = "wipe"  // it has no file
)

// restart starts a node again from a snapshot of the current state.
func (c *testCluster) restart(node int, how string) {
	c.t.Helper()
	data, err := c.nodes[node].Holds.Save("owner", how == stopClean)
	holds := c.start(node)
	if data != nil && how != stopForgets {
		err = holds.Load("owner", data)
	}
	if err != nil {
		c.t.Fatal(err)
	}
	holds.Restored(c.index, c.machine.LastToken())
}

func (c *testCluster) restartAll(how string) {
	c.t.Helper()
	for i := range c.nodes {
		c.restart(i, how)
	}
	c.send(0, command.Tick{})
}

// apply returns the position of the op.
func (c *testCluster) apply(client string, op command.Op) command.Position {
	c.t.Helper()
	c.send(testLanes[client], op)
	return command.Position{Index: c.index}
}

func (c *testCluster) send(lane uint64, op command.Op) command.Reply {
	c.t.Helper()
	c.index++
	applied := c.machine.Apply(c.index, 1, command.AppendEntry(nil, command.Entry{
		Term: 1, Now: c.now, Commands: []command.Command{{Lane: lane, Op: op}},
	}))
	trace := c.machine.Trace()
	if _, keepalive := op.(command.SessionRenew); !keepalive && len(trace.Requests) > 0 {
		trace.Requests[0].Node = sessionOfNode(nodeOfLane(lane))
	}
	for i := range c.nodes {
		if c.down[i] {
			continue
		}
		if !c.limitsTrials { // a pause of this process would count as an expensive trial
			c.nodes[i].Holds.trials.pausedUntil = time.Time{}
		}
		entry := Entry{c.index, c.now, sessionOfNode(i), i == 0, trace, c.offset}
		if err := c.nodes[i].Holds.Apply(entry); err != nil {
			c.t.Fatal(err)
		}
	}
	for _, suspect := range c.suspects {
		Verify(context.Background(), c, c.index, suspect)
	}
	c.suspects = nil
	return applied.Replies[0]
}

func (c *testCluster) Gather(_ context.Context, query *Query) []Report {
	reports := make([]Report, len(c.nodes))
	for i := range c.nodes {
		encoded, err := json.Marshal(c.nodes[i].Answer(query))
		if err != nil || json.Unmarshal(encoded, &reports[i]) != nil {
			c.t.Fatalf("report %s: %v", encoded, err)
		}
	}
	return reports
}

// run takes steps that are separated by semicolons: a duration that passes, the way in which all
// nodes stop before they restart, or a client followed by a command, a script, or "lock KEY VALUE".
func (c *testCluster) run(steps string) {
	c.t.Helper()
	for step := range strings.SplitSeq(steps, ";") {
		words := strings.Fields(step)
		if passed, err := time.ParseDuration(words[0]); err == nil {
			c.now = c.now.Add(passed.Milliseconds())
		} else if len(words) == 1 {
			c.restartAll(words[0])
		} else {
			c.apply(words[0], c.parse(words[1:]))
		}
	}
}

func (c *testCluster) parse(words []string) command.Op {
	switch words[0] {
	case "lock":
		words = []string{"SET", words[1], words[2], "NX", "PX", "500"}
	case "MULTI":
		return command.Transaction{Ops: []command.Op{c.parse(words[1:])}}
	case "WATCH":
		name := command.Name{Database: c.database, Key: words[1]}
		revision := c.send(0, command.Revisions{Names: []command.Name{name}}).Elements[0].Integer
		return command.Transaction{
			Watches: []command.Watch{{Name: name, Revision: uint64(revision)}},
			Ops:     []command.Op{c.parse(words[2:])},
		}
	case "CONFINED":
		return command.Confined{Op: c.parse(words[1:]), Names: []string{""}, AnyCommand: true}
	}
	var argv [][]byte
	for _, word := range words {
		argv = append(argv, []byte(word))
	}
	if source, found := scripts[words[0]]; found {
		if programs[source] == nil {
			program, err := lua.Compile([]byte("local k, me = KEYS[1], ARGV[1] " +
				strings.ReplaceAll(source, "call(", "redis.call(")))
			if err != nil {
				c.t.Fatal(err)
			}
			programs[source] = program.Encode()
		}
		return command.Script{
			Program: programs[source], Database: c.database, Keys: argv[1:2], Arguments: argv[2:],
		}
	}
	op, reply, ok := redissyntax.Parse(c.database, argv)
	if !ok {
		c.t.Fatalf("%v: %s", words, reply.Text)
	}
	return op
}

// ask asks about one lock, or about all if the name is empty.
func (c *testCluster) ask(name string) HoldReport { return c.query(HoldQuery{Name: []byte(name)}) }

func (c *testCluster) query(query HoldQuery) HoldReport {
	query.Database, query.Count = c.database, cmp.Or(query.Count, 99)
	if query.Allowed == nil {
		query.Allowed = [][]byte{[]byte("*")}
	}
	reports := c.Gather(context.Background(), &Query{Read: Moment{Index: c.index}, Holds: &query})
	return MergeHolds(reports, &query)
}

func describe(h Hold) string {
	if h.Client == nil {
		return string(clip(h.Holder, 9)) + "@?"
	}
	return string(clip(h.Holder, 9)) + "@" + h.Client.Name
}

func (c *testCluster) wantOverruns(want string) {
	c.t.Helper()
	var lines []string
	for _, o := range c.ask("").Overruns {
		line := fmt.Sprint(describe(o.Hold), " ", o.Action, " ", o.LateMs())
		for _, successor := range o.Successors {
			line += " " + describe(successor)
		}
		if more := o.SuccessorCount - len(o.Successors); more != 0 {
			line += " +" + strconv.Itoa(more)
		}
		lines = append(lines, line)
	}
	if got := strings.Join(lines, "; "); got != want || c.announced != len(lines) {
		c.t.Errorf("got %q with %d announcements, want %q", got, c.announced, want)
	}
}

const handedOver = "A lock k aa; 600ms; B lock k bb; 100ms; "

func TestRedisOverruns(t *testing.T) {
	long := strings.Repeat("v", command.MaxValueBytes)
	for name, test := range map[string][2]string{
		"DELEX":       {handedOver + "A DELEX k IFEQ aa", "aa@A release 200 bb@B"},
		"SET IFEQ":    {handedOver + "A SET k aa IFEQ aa PX 500", "aa@A renew 200 bb@B"},
		"script":      {handedOver + "A CONFINED release k aa", "aa@A release 200 bb@B"},
		"transaction": {handedOver + "A MULTI renew k aa", "aa@A renew 200 bb@B"},
		"other node":  {handedOver + "C release k aa", "aa@A release 200 bb@B"},
		"resent":      {handedOver + "A release k aa; 1s; A release k aa", "aa@A release 200 bb@B"},
		"renew, then release": {
			handedOver + "A renew k aa; 1s; C lock k cc; A release k aa", "aa@A release 1200 bb@B cc@C",
		},
		"later holder":  {handedOver + "A renew k aa; 1s; C lock k cc", "aa@A renew 200 bb@B"},
		"no successor":  {"A lock k aa; 400ms; A renew k aa; 1s; A release k aa", "aa@A release 500"},
		"SETNX, EXPIRE": {"A SETNX k aa; A PEXPIRE k 500; 1s; A release k aa", "aa@A release 500"},
		"long value":    {"A lock k " + long + "; 1s; A release k " + long, "vvvvvvvvv@A release 500"},
		"many successors": {
			"A lock k aa; 1s; " + strings.Repeat("B lock k bb; B DEL k; ", 100) + "A release k aa",
			"aa@A release 500 bb@B bb@B bb@B bb@B +96",
		},
		"reused identity": {
			"A obtain k aa; 1s; A obtain k aa; 600ms; B obtain k bb; A release k aa",
			"aa@A release 100 bb@B",
		},
		"re-entered hash": {
			"A hlock k aa; A hlock k aa; 1s; B hlock k bb; A hunlock k aa; A hunlock k aa",
			"aa@A release 500 bb@B",
		},
		"two unlocks with one latch": {
			"A hlock k aa; B hlock j bb; 1s; A hunlock k aa; B hunlock j bb",
			"bb@B release 500; aa@A release 500",
		},
		"watchdog":   {"A hlock k aa; 1s; A hrenew k aa; A hrenew k aa", "aa@A renew 500"},
		"readers":    {"A rlock k aa; B rlock k bb; 1s; B runlock k bb", "bb@B release 500"},
		"sorted set": {"A zlock k aa; 1s; B zlock k bb; A zunlock k aa", "aa@A release 500 bb@B"},
		"DEL":        {"A lock k 1; 1s; B lock k 1; A DEL k; B DEL k", "1@A delete 500 1@B"},
		"ZREM":       {"A zlock k aa; 1s; A ZREM k cc; 1s; A ZREM k aa", "aa@A release 1500"},
		"UNLINK":     {handedOver + "A UNLINK k", "aa@A delete 200 bb@B"},
		"DEL of unnamed clients": {
			"X lock k 1; Y lock k 1; 1s; Y lock k 1; X DEL k; 1s; Y DEL k", "1@ delete 500 1@",
		},
		"DEL after the successor": {
			handedOver + "B DEL k; A DEL k", "aa@A release 200 bb@B",
		},
		"DEL after many successors": {
			"A lock k 1; 1s; " + strings.Repeat("A2 lock k 1x; A2 DEL k; ", 9) +
				"B lock k bb; B DEL k; A DEL k",
			"1@A release 500 1x@A 1x@A 1x@A bb@B +6",
		},
		"chain of DELs": {
			"X lock k 1; 1s; Y lock k 1; X DEL k; Z lock k 1; Y DEL k", "1@ delete 500 1@",
		},
		"PEXPIRE":          {handedOver + "A PEXPIRE k 500", "aa@A renew 200 bb@B"},
		"SET XX":           {handedOver + "A SET k aa XX PX 500", "aa@A renew 200 bb@B"},
		"SET XX of no key": {"A lock k aa; 1s; A SET k aa XX PX 500", "aa@A renew 500"},
		"key taken again": {
			handedOver + "B DEL k; A keep k aa; A release k aa", "aa@A renew 200 bb@B",
		},
		"known renewal": {
			"A lock k aa; A keep k aa; 1s; B lock k bb; A keep k aa", "aa@A renew 500 bb@B",
		},
		"refused renewals": {
			handedOver + strings.Repeat("A keep k aa; ", 2*maxTrials) + "A release k aa",
			"aa@A release 200 bb@B",
		},
		"promoted writer": {
			"A lock k aa_WAITING; A promote k aa; 1s; B promote k bb; A release k aa",
			"aa@A release 500 bb@B",
		},
		"shortened TTL": {"A lock k aa; A shorten k aa; 1s; A release k aa", "aa@A release 900"},
		"held across a restart": {
			"A lock k aa; crash; 1s; B lock k bb; A DEL k", "aa@A delete 500 bb@B",
		},
		"expired before a restart": {handedOver + "crash; A release k aa", "aa@A release 200 bb@B"},
		"hash across a restart": {
			"A rlock k aa; 1s; B DEL k; stop; A runlock k aa", "aa@A release 500",
		},
		"older lock, renewed": {
			"A lock k aa; wipe; A renew k aa; 1s; B lock k bb; A renew k aa", "aa@A renew 500 bb@B",
		},
		"older hash, renewed": {
			"A hlock k aa; wipe; A hrenew k aa; 1s; B hlock k bb; A hunlock k aa",
			"aa@A release 500 bb@B",
		},
		"older lock, released": {"A lock k aa; wipe; 1s; A release k aa", "aa@A release 500"},
	} {
		t.Run(name, func(t *testing.T) {
			c := newTestCluster(t)
			c.database = 3
			c.run(test[0])
			c.wantOverruns(test[1])
		})
	}
}

func TestNoOverrunWithoutEvidence(t *testing.T) {
	for name, steps := range map[string]string{
		"expiry":                 handedOver + "B release k bb",
		"resent release":         "A lock k aa; A release k aa; 1s; B lock k bb; A release k aa",
		"failed attempt":         handedOver + "C lock k cc; C release k cc",
		"lost grant":             "A lock k aa; A2 lock k aa; 1s; B lock k bb; A2 release k aa",
		"lost grant, retry":      handedOver + "A2 lock k aa; A2 release k aa",
		"lost grant, script":     "A zlock k aa; A2 zlock k aa; 1s; A2 zunlock k aa",
		"new attempt":            "A obtain k aa; 1s; B obtain k bb; A obtain k aa; A release k aa",
		"other arguments":        "A hlock k aa; 1s; B hlock k bb; A hlock k aa 9; A hunlock k aa",
		"attempt after SET NX":   handedOver + "A obtain k aa",
		"new hold":               "A obtain k aa; 1s; A obtain k aa; A release k aa; A release k aa",
		"constant value":         "A lock k on; 1s; B lock k on; B release k on; B release k on",
		"value set again":        "A lock k aa; 1s; B SET k aa; B release k aa",
		"guarded write":          handedOver + "A guarded k aa",
		"compare and swap":       handedOver + "A swap k aa; A SET k cc IFEQ aa",
		"deleted, not expired":   "A lock k aa; B DEL k; 1s; A release k aa",
		"other key":              handedOver + "A release j aa",
		"cache":                  "A SET k aa PX 500; 1s; B SET k bb PX 500; A release k aa; A DEL k",
		"cached hash":            "A cache k aa; 1s; A hrenew k aa; A HDEL k aa",
		"reader that has left":   "A rlock k aa; B rlock k bb; A runlock k aa; 1s; A runlock k aa",
		"DEL of nothing":         "A lock k aa; 1s; A DEL k; B lock k bb; A DEL k",
		"DEL by a third":         handedOver + "C DEL k; B DEL k",
		"DEL in a pool":          "A lock k 1; 1s; A2 lock k 1; A DEL k",
		"DEL in unnamed pool":    "X lock k 1; 1s; Y lock k 1; X DEL k; Y lock k 1; Y DEL k",
		"DEL after an attempt":   handedOver + "A lock k a2; A DEL k",
		"DEL in a pool of three": "A lock k 1; 1s; A2 lock k 1; A DEL k; A3 lock k 1; A2 DEL k",
		"PEXPIRE in a pool":      "A lock k 1; 1s; A2 lock k 1; A PEXPIRE k 500; A2 PEXPIRE k 500",
		"older hash, attempt":    "A hlock k aa; wipe; A hlock k aa; 1s; B hlock k bb; A hlock k aa",
		"DEL much later":         "A lock k aa; 1h; B lock k bb; A DEL k",
	} {
		t.Run(name, func(t *testing.T) {
			c := newTestCluster(t)
			c.run(steps)
			c.wantOverruns("")
		})
	}
}

func TestExpensiveTrialsAreSkipped(t *testing.T) {
	c := newTestCluster(t)
	c.limitsTrials = true
	trials := &c.nodes[0].Holds.trials
	for range 200 {
		before := trials.index
		c.run("A lock k aa; 1s; A spin k aa")
		if trials.index == before {
			if before == 0 {
				t.Error("the first script was not tried")
			}
			return
		}
	}
	t.Error("every script ran to the end of its budget")
}

func TestDatabasesAreSeparate(t *testing.T) {
	c := newTestCluster(t)
	c.run(handedOver + "B DEL k")
	c.database = 1
	c.run("A release k aa; A DELEX k IFEQ aa")
	c.wantOverruns("")
	if len(c.ask("k").Holds) > 0 {
		t.Error("database 1 has the history of database 0")
	}
}

func TestNativeOverruns(t *testing.T) {
	lease := command.HoldAcquire{Names: []string{"k"}, TTLMilliseconds: 500}
	inSession := func(c *testCluster, waitMs int64) (command.Credentials, command.HoldRef) {
		open := command.SessionOpen{TTLMilliseconds: 2000, ClientName: "job"}
		by := command.Credentials{Session: c.apply("A", open)}
		c.nodes[0].Origins.Claim(by.Session, &Client{Name: "A"}, c.now, c.now+2000)
		acquire := command.HoldAcquire{Names: lease.Names, By: by, WaitMilliseconds: waitMs}
		return by, command.HoldRef{Waiter: c.apply("A", acquire)}
	}
	t.Run("lease", func(t *testing.T) {
		c := newTestCluster(t)
		c.apply("A", lease)
		hold := command.HoldRef{Token: c.machine.LastToken()}
		c.run("1s; B lock k bb")
		c.apply("A", command.HoldRenew{Name: "k", Hold: hold})
		c.wantOverruns("@A renew 500 bb@B")
	})
	t.Run("session", func(t *testing.T) {
		c := newTestCluster(t)
		by, hold := inSession(c, 0)
		c.run("3s; B lock k bb")
		c.apply("A", command.SessionRenew{By: by})
		c.wantOverruns("job@A renew 1000 bb@B")
		release := command.HoldRelease{Name: "k", Hold: hold, By: by}
		c.apply("A", command.Numbered{By: by, Number: 1, Op: release})
		c.wantOverruns("job@A release 1000 bb@B")
	})
	t.Run("native successor", func(t *testing.T) {
		c := newTestCluster(t)
		c.run("B lock k bb; 1s")
		by, hold := inSession(c, 0)
		c.run("B release k bb")
		c.wantOverruns("bb@B release 500 @A")
		for range 2 {
			c.apply("A", command.HoldRelease{Name: "k", Hold: hold, By: by})
			c.run("1m")
		}
		c.wantOverruns("bb@B release 500 job@A")
	})
	t.Run("grant to a paused waiter", func(t *testing.T) {
		c := newTestCluster(t)
		c.run("B lock k bb")
		by, _ := inSession(c, 9000)
		c.run("100ms; B DEL k; 3s; B lock k bb")
		c.apply("A", command.SessionRenew{By: by})
		c.wantOverruns("")
	})
}

func TestSnapshotKeepsOverrunsAndForgetsExpiredHolds(t *testing.T) {
	c := newTestCluster(t)
	c.run("A lock j aa; " + handedOver + "A release k aa; B DEL j")
	for i := range c.nodes {
		c.nodes[i].Holds.Restored(c.index+1, c.machine.LastToken()+1)
	}
	c.index++
	c.run("1s; A release j aa")
	c.wantOverruns("aa@A release 200 bb@B")
	if c.ask("k").Since != c.now {
		t.Errorf("the records begin at %d, want %d", c.ask("k").Since, c.now)
	}
}

func TestHistoryOfRedisLock(t *testing.T) {
	c := newTestCluster(t)
	c.run(handedOver + "C release k bb; A hlock k aa; 20ms; A hunlock k aa; A SETNX k a3; 1s; " +
		"B DEL k; A lock k a4; 1ms; B SET k data; B DEL k; B lock k b5; 1ms")
	c.apply("C", command.ForceUnlock{Name: "k", Actor: "ops", Reason: "stuck", Now: true})
	got := ""
	for _, h := range c.ask("k").Holds {
		got += fmt.Sprintln(describe(h.Hold), h.Token, h.Ended-h.Since, h.TTLMs, h.Reason+h.Actor+h.Why)
	}
	want := "b5@B 112 1 500 forcedopsstuck\na4@A 109 1 500 overwritten\na3@A 107 1000 0 deleted\n" +
		"aa@A 105 20 500 released\nbb@B 103 100 500 released\naa@A 102 500 500 expired\n"
	if got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestClassStatistics(t *testing.T) {
	c := newTestCluster(t)
	c.run("A lock late:1 aa; A lock crash:1 aa; A SETNX stuck:1 aa; A SET data:1 x; " +
		"A lock tight:1 aa; A lock fine:1 aa; 100ms; A DEL fine:1; 350ms; A renew tight:1 aa; " +
		"50ms; A DEL tight:1; 1s; A release late:1 aa; B DEL crash:1; A SETNX stuck:2 aa")
	got := ""
	for _, class := range c.ask("").Classes {
		level, _ := class.Advice()
		got += fmt.Sprintf("%s %s %d/%d %d%% %d%s\n", class.Name, level, class.Ended.MaxMs,
			class.Ended.MedianTTLMs, class.UsedPercent(), class.WithoutTTL(), class.Unending.Name)
	}
	want := "late bad 500/500 300% 0\ncrash warn 500/500 0% 0\nstuck warn 0/0 0% 2stuck:1\n" +
		"tight warn 500/500 90% 0\nfine good 100/500 20% 0\n"
	if got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestMemberWithoutHoldsIsMissing(t *testing.T) {
	merged := MergeHolds([]Report{
		{NodeID: "down", Missing: true}, {NodeID: "older build"},
		{Holds: &HoldReport{Since: 9, Current: true}}, {Holds: &HoldReport{Since: 5, Current: true}},
		{Holds: &HoldReport{}}, {Holds: &HoldReport{Since: 1}},
	}, &HoldQuery{})
	if fmt.Sprint(merged.Missing, merged.Since) != "[down older build] 5" {
		t.Errorf("%+v", merged)
	}
}

func BenchmarkLateScript(b *testing.B) {
	c := newTestCluster(b)
	c.run("A hlock k aa; 1s; B DEL k")
	holds, script := &c.nodes[0].Holds, c.parse([]string{"hunlock", "k", "aa"}).(command.Script)
	for b.Loop() {
		holds.trials.run(&script, []*record{holds.records.byName[hashKey("k")]}, c.now)
	}
}
