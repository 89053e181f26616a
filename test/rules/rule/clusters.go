package rule

import (
	"fmt"
	"slices"

	"github.com/coordd/coordd/internal/testkit/plant"
)

// ClusterBug is a planted bug that test/jepsen-lite must detect by observing a whole cluster.
type ClusterBug struct {
	Name  string
	About string // the bug's effect
	Edits []plant.Edit
}

// ClusterBugs returns all such bugs.
func ClusterBugs() []ClusterBug {
	return slices.Concat(clusterBugs, waitBugs, outageBugs, jobBugs, poolBugs)
}

var clusterBugs = []ClusterBug{
	{"deposed-acknowledges",
		"a node acknowledges renewals by itself, also when it leads no more, and lets them go " +
			"through the log later",
		slices.Concat(in("raftnode", "Node.executeNext",
			`return n.keepalives.Do(ctx, r)`,
			`go func() { _, _ = n.keepalives.Do(context.WithoutCancel(ctx), r) }()
instant := n.progress.Instant()
word := func(text string) command.Reply { return command.Bulk([]byte(text)) }
replies := make([]command.Reply, len(r.Ops))
for i := range replies {
	replies[i] = command.Map(word("now_ms"), command.Integer(int64(instant)),
		word("deadline_ms"),
		command.Integer(int64(instant)+2000))
}
return replies, nil`))},
	{"local-expiry", "each node ends leases by its own clock, without an entry that says so",
		slices.Concat(in(replica, "Replica.apply",
			`r.Metrics.Applied(len(applied.Replies), time.Since(start))`,
			`r.Machine.Apply(log.Index, log.Term, command.AppendEntry(nil, command.Entry{
	Term: log.Term, Now: applied.Now.Add(int64(start.Nanosecond() % 50)),
		Commands: []command.Command{{Op: command.Expire{}}},
}))
r.Metrics.Applied(len(applied.Replies), time.Since(start))`))},
	{"early-expiry", "a lease ends 300 ms before its time is over",
		slices.Concat(in("fsm", "reader.lifeOf",
			`return record.deadline, record.deadline != 0 && record.deadline <= s.now`,
			`return record.deadline, record.deadline != 0 && record.deadline <= s.now.Add(300)`))},
	{"wall-clock-ttl", "the leader measures time to live with its wall clock",
		slices.Concat(in(leader, "newTerm",
			`newReplicatedClock(config.Clock.Monotonic, config.Progress.Instant)`,
			`newReplicatedClock(func() time.Duration { return time.Duration(
	config.Clock.Wall().UnixNano()) }, config.Progress.Instant)`))},
	{"slow-cluster-clock",
		"the cluster's clock goes at half its rate, so leases last twice as long",
		slices.Concat(in(leader, "newTerm",
			`newReplicatedClock(config.Clock.Monotonic, config.Progress.Instant)`,
			`newReplicatedClock(func() time.Duration { return config.Clock.Monotonic() / 2 },
	config.Progress.Instant)`))},
	{"deadline-from-receive",
		"the client counts a session's time from when it got the answer, not from when it " +
			"asked",
		slices.Concat(in("client", "Client.requestSession",
			`if err := s.opened(answer, sent); err != nil {`,
			`sent = c.clock.now()
if err := s.opened(answer, sent); err != nil {`),
			in("client", "Session.applyKeepalive",
				`return s.extend(answer, sent)`,
				`sent = s.client.clock.now()
return s.extend(answer, sent)`))},
	{"later-release-dropped", "the client never sends one in sixteen releases that do not wait",
		slices.Concat(in("client", "release.send",
			`r.request = s.numbers.begin()`,
			`if r.request = s.numbers.begin(); r.later && one.grant.token%16 == 0 {
	r.request.done()
	r.finish(true, nil)
	return
}`))},
	{"cancel-ends-retry", "a late cancel ends the hold that the same owner's retry was given",
		slices.Concat(in("client", "Session.awaitCleanups", `if !a.named {`, `if a != nil {`),
			in("fsm", "effects.cancelGrant",
				`if !s.atLeast(versions.Isolation) || a.session.IsZero() {`, `if s != nil {`))},
	{"clock-in-machine", "the state machine reads the clock of its node",
		slices.Concat(importing("time", in("fsm", "machine.run",
			`s.now = max(s.now, entry.Now)`,
			`s.now = max(s.now, entry.Now) + command.Instant(time.Now().UnixMilli()&1)`)))},
	{"token-from-counter", "tokens come from a counter in the memory of a node",
		slices.Concat(in("fsm", "state.token",
			`func (s *state) token() command.Token { return command.Token(s.tokenBase + s.index) }`,
			`func (s *state) token() command.Token {
	if s.granting != s.index {
		s.granting = s.index
		s.grants++
	}
	return command.Token(s.grants)
}`),
			in("fsm", "state",
				`tokenBase   uint64          // token = tokenBase + index`,
				`tokenBase   uint64          // token = tokenBase + index
granting    uint64
grants      uint64`))},
	{"two-grants-in-an-entry", "a name can get two owners in one entry, with one token (S7)",
		without("S7/machine", "S7/packing")},
	{"release-by-anybody", "a lock can be released by an earlier holder",
		slices.Concat(in("fsm", "state.find",
			`case record.stage != stageHeld || byID && holder != hold.Waiter || !byID &&
	record.token != hold.Token:
case record.session != session || owner != "" && record.owner != owner:`,
			`case record.stage != stageHeld || byID && holder != hold.Waiter:`))},
	{"last-come-first-served", "a lock is handed to who came last",
		slices.Concat(in("fsm", "state.firstWaiter",
			`found, waiter, ok = k, w, k.name == key
return false`,
			`if k.name != key {
	return false
}
found, waiter, ok = k, w, true
return true`))},
	{"restore-resets-tokens", "restoring a snapshot forgets the base above which tokens begin",
		slices.Concat(in("fsm", "state.readContent",
			`in.readTables(s.tables(), s.versions)`,
			`in.readTables(s.tables(), s.versions)
s.tokenBase = 0`))},
	{"snapshot-without-deadlines", "a snapshot forgets when leases end",
		slices.Concat(in("fsm", "state.readContent",
			`in.readTables(s.tables(), s.versions)`,
			`in.readTables(s.tables(), s.versions)
s.deadlines, rowSum = newState().deadlines, s.journal.Sum()`))},
	{"no-duplicate-suppression", "a request that is sent again is run again", without("S17/memory")},
	{"results-not-in-snapshot", "remembered results are missing from the snapshot",
		slices.Concat(in("fsm", "state.readContent",
			`in.readTables(s.tables(), s.versions)`,
			`in.readTables(s.tables(), s.versions)
s.results, rowSum = newState().results, s.journal.Sum()`))},
	{"new-number-on-retry", "a request whose outcome is unknown is sent again under a new number",
		without("S17/same-number")},
	{"cut-off-node-keeps-clients", "a node that is not ready keeps its ordinary connections open",
		slices.Concat(
			in("transport/resp", "Server.evictWhileCutOff", `case !cutOff:`, `case true:`),
			in("transport/resp", "connection.evictsOnUse",
				`idle >= eviction.Window &&`, `false && idle >= eviction.Window &&`))},
	{"local-reads", "a node answers reads from its own state, without asking the leader",
		slices.Concat(in("raftnode", "Node.executeNext",
			`case n.prefersLocalRead(&r, continued):`,
			`case r.Class == request.Reads:
replies, _ := n.machine.Read(n.machine.Now(), r.Ops)
return replies, nil
case continued:`))},
	{"ring-from-gossip",
		"who is a worker follows which nodes are seen, instead of sessions: workers of a node " +
			"that is out of sight lose their partitions",
		slices.Concat(importing("github.com/coordd/coordd/fsm/command",
			adding(`func (n *Node) evictWorkersOf(remote string) {
	ctx, cancel := context.WithTimeout(n.running, time.Second)
	defer cancel()
	field := func(reply command.Reply, name string) (found command.Reply) {
		for i := 0; i+1 < len(reply.Elements); i += 2 {
			if string(reply.Elements[i].Text) == name {
				found = reply.Elements[i+1]
			}
		}
		return found
	}
	pools, _ := n.machine.Read(n.machine.Now(), []command.Op{command.PoolList{}})
	for _, pool := range pools[0].Elements {
		name := string(field(pool, "name").Text)
		info, _ := n.machine.Read(n.machine.Now(), []command.Op{command.PoolInfo{Pool: name}})
		for _, worker := range field(info[0], "workers").Elements {
			if string(field(worker, "address").Text) == remote {
				_, _ = n.Execute(ctx, n.OpenLane(), []command.Op{command.PoolEvict{
					Pool: name, Worker: string(field(worker, "worker").Text),
					Reason: "its node is out of sight", Actor: "gossip", Now: true,
				}})
			}
		}
	}
}`, in("raftnode", "peerObserver.ConnectionEnded",
				`o.node.failover.ConnectionEnded(remote)`, `o.node.failover.ConnectionEnded(remote)
go o.node.evictWorkersOf(string(remote))`))))},
	{"handover-without-asking",
		"a partition that is to move is taken from its owner at once, without waiting until " +
			"that has stopped",
		in("fsm", "pool.advance",
			`p.beginMoves(waiting, owners, workers, earlierOf(nextReview, p.reviewBlame()))`,
			`_ = nextReview
for _, partition := range waiting[:min(len(owners), p.moves())] {
	p.setPart(partition, partRecord{token: p.part(partition).token})
	late = true
}`)},
	{"entries-of-another-term",
		"an entry that was stamped in another term than Raft gave it is run (S2)", without("S2/machine")},
	{"no-fsync", "the log is not synced to disk",
		slices.Concat(in("raftnode/store", "memoryHandle.StoreLogs",
			`for _, log := range copies {`,
			`for _, log := range copies {
	if c == &h.disk.synced {
		continue
	}`),
			in("raftnode/store", "zeroingFile.Sync", `return f.syncData()`, `return nil`),
			in("raftnode/store", "openUnchecked",
				`Path: path,`,
				`NoSync: true,
Path: path,`), withoutBound)},
	{"lost-log-end", "a node does not notice that its log has lost its end",
		slices.Concat(withoutBound,
			in("raftnode/store", "scanTail", `hasWriteAfter(content, end)`, `false`))},
}

// withoutBound keeps a node from recording how long its log must be, so that it starts with a
// shorter one.
var withoutBound = in("raftnode/store", "boundKeeper.record", `if next == old {`, `if true {`)

// without returns the edits that remove the rules with the given IDs.
func without(ids ...string) (edits []plant.Edit) {
	for _, id := range ids {
		at := slices.IndexFunc(allRules, func(one Rule) bool { return one.ID() == id })
		if at < 0 {
			panic(fmt.Sprintf("there is no rule %s", id))
		}
		edits = append(edits, allRules[at].Edits...)
	}
	return edits
}
