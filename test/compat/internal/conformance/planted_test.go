//go:build integration && linux

package conformance

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

var plantedFlag = flag.Bool("planted", false, "run TestPlantedMistakesAreCaught")

// mistake replaces a text that occurs once in a file of a package.
type mistake struct {
	name, file, old, replacement string
	// The case must fail for the interface with this message.
	iface, test, message string
}

const javaSources = "java/src/main/java/io/github/coordd/"

var mistakes = []mistake{
	{
		"python counts the deadline from the reply", "python/src/coordd/_session.py",
		"deadline = sent +", "deadline = _time.now() +",
		"python", "TestDeadlineCountsFromTheRequest", "a check beyond the deadline gave ok",
	},
	{
		"python ignores a loss in a renewal", "python/src/coordd/_session.py",
		`reply["losses_total"]`, "False",
		"python", "TestForcedUnlock", "check fails",
	},
	{
		"python accepts another cluster", "python/src/coordd/_nodes.py",
		`if pinned.id in ("", cluster.id):`, "if True:",
		"asyncio", "TestNodeOfAnotherCluster", "the block was entered while another client",
	},
	{
		"python lets a partition outlast its deadline", "python/src/coordd/_worker.py",
		"session.begin_work(self)", "pass",
		"python", "TestCutOffWorkerStopsAtItsDeadlineAndJoinsAgain", `did not report "stopped"`,
	},
	{
		"python releases a partition before its function returns", "python/src/coordd/_assignment.py",
		"if grant.users or self.grants", "if self.grants",
		"asyncio", "TestPartitionIsReleasedAfterItsFunction/move", "before its function returned",
	},
	{
		"python applies a table with a gap", "python/src/coordd/_table.py",
		` and update["from"] <= table.version`, "",
		"python", "TestTableWithAGapIsNotApplied", "the table has missed a change",
	},
	{
		"node rounds the token", "node/src/acquire.ts",
		"BigInt(token)", "BigInt(Number(token))",
		"node", "TestTokenKeeps64Bits", "the tokens are",
	},
	{
		"node closes the session at a loss", "node/src/session.ts",
		"this.owner.onLost?.();", "this.owner.onLost?.(); this.close();",
		"node", "TestForcedUnlock", "during the block",
	},
	{
		"node keeps the session of a failed acquire", "node/src/acquire.ts",
		"return release(this.engine, this.#session, reject);", "return reject();",
		"node", "TestWaitThatTimesOutLeavesNothing", "the session is closed",
	},
	{
		"java does not tell a node that it lives", javaSources + "Pipeline.java",
		"close(!renews);", "close(false);",
		"java", "TestWaiterKeepsItsPlaceAfterALateClose", "the block was entered while another",
	},
	{
		"java forgets the deadline in the block", javaSources + "Session.java",
		"state = State.WORKING;", "state = State.WORKING; deadline = Loop.NEVER;",
		"java", "TestDeadlineCountsFromTheRequest", "a check beyond the deadline gave ok",
	},
	{
		"java ignores the drift of clocks", javaSources + "Session.java",
		"leaseMs * 9 / 11", "leaseMs",
		"java", "TestDeadlineIgnoresTheGrant", "a check beyond the deadline gave ok",
	},
	{
		"java does not repeat a release", javaSources + "Session.java",
		"Replies.NODE_CODES.contains(code)) {\n      return false;", "true) {\n      finish();",
		"java", "TestFailedReleaseIsRepeated", "the package sends SESSION.CLOSE",
	},
	{
		"node sorts names by UTF-16", "node/src/claims.ts",
		".sort().map((bytes) => byBytes.get(bytes)!)", ".map((bytes) => byBytes.get(bytes)!).sort()",
		"node", "TestBehaviour/names", "the hold has the names",
	},
	{
		"java lets the deadline pass max_hold", javaSources + "Session.java",
		"Math.min(clusterDeadlineMs, clusterUntilMs)", "clusterDeadlineMs",
		"java", "TestMaxHoldCountsFromTheRequest", "a check beyond the deadline gave ok",
	},
	{
		"java lets a partition outlast its deadline", javaSources + "Session.java",
		"sentAt + leaseMs * 9 / 11", "sentAt + 500 + leaseMs * 9 / 11",
		"java", "TestCutOffWorkerStopsAtItsDeadlineAndJoinsAgain", "after the deadline",
	},
	{
		"java releases a partition before it stops its work", javaSources + "Assignment.java",
		"one.stop();", "release(one.number, one.token);",
		"java", "TestPartitionIsReleasedAfterItsFunction/move", "told to stop with lost=1",
	},
	{
		"java applies changes of the table after a gap", javaSources + "Table.java",
		"!isSamePool || from > version", "!isSamePool",
		"java", "TestTableWithAGapIsNotApplied", "the table has missed a change",
	},
	{
		"python raises a loss after done", "python/src/coordd/_block.py",
		"None if self.is_done else loss", "loss",
		"python", "TestBehaviour/done", "leaving the block gave lost",
	},
	{
		"node marks the tick of failed work", "node/src/block.ts",
		"!run || !hasSucceeded", "!run",
		"node", "TestBehaviour/once", `once gave "already-done", and did not run its work`,
	},
	{
		"node lets a worker outlast its deadline", "node/src/worker.ts",
		"session.beginWork();", "session.beginWork(); session.deadline += 5000;",
		"node", "TestCutOffWorkerStopsAtItsDeadlineAndJoinsAgain", "after the deadline",
	},
	{
		"node releases a partition before its work has stopped", "node/src/assignment.ts",
		"partition.stop();",
		"partition.stop(); partition.hasStopped = true; this.onPartitionChanged(partition);",
		"node", "TestPartitionIsReleasedAfterItsFunction", "the function was told to stop with lost=1",
	},
	{
		"node applies changes across a gap", "node/src/table.ts",
		"if (from > this.version) return false;", "",
		"node", "TestTableWithAGapIsNotApplied", "the table has missed a change",
	},
}

// apply returns the changed file.
func (m mistake) apply(t *testing.T) []byte {
	source, err := os.ReadFile(sdk(m.file))
	if err != nil {
		t.Fatal(err)
	}
	if count := strings.Count(string(source), m.old); count != 1 {
		t.Fatalf("%s has %q %d times; update the mistake %q", m.file, m.old, count, m.name)
	}
	return []byte(strings.Replace(string(source), m.old, m.replacement, 1))
}

func TestMistakesCanBePlanted(t *testing.T) {
	for _, m := range mistakes {
		m.apply(t)
	}
}

// Each mistake is planted in a copy of its package, which a further run of this program tests.
func TestPlantedMistakesAreCaught(t *testing.T) {
	if !*plantedFlag {
		t.Skip("runs with -planted")
	}
	for _, m := range mistakes {
		t.Run(m.name, func(t *testing.T) {
			t.Parallel()
			starting <- struct{}{}
			defer func() { <-starting }()
			copied := t.TempDir()
			language, _, _ := strings.Cut(m.file, "/")
			b := builder{ctx: t.Context()}
			b.run("", "cp", "-r", sdk(language), copied)
			if b.err == nil {
				b.err = os.WriteFile(filepath.Join(copied, m.file), m.apply(t), 0o644)
			}
			if b.err != nil {
				t.Fatal(b.err)
			}
			cmd := exec.CommandContext(t.Context(), os.Args[0], "-sdk", copied,
				"-binary", suite.binary, "-interfaces", m.iface,
				"-test.run", "^"+strings.ReplaceAll(m.test, "/", "$/^")+"$")
			cmd.Env = append(os.Environ(), "TMPDIR="+copied) // The failed run leaves its logs.
			output, err := cmd.CombinedOutput()
			if err == nil || !strings.Contains(string(output), m.message) {
				t.Errorf("%s did not fail with %q:\n%s", m.test, m.message, output)
			}
		})
	}
}
