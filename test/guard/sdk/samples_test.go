package sdk

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/coordd/coordd/client"
)

const (
	leaderLock    = "reports:leader"
	scheduledLock = "reports:scheduled"
)

// testSamples runs one language at a time, because their leaders share a lock and a table.
func (d *deployment) testSamples(t *testing.T) {
	schema, err := os.ReadFile(filepath.Join(checkout, samples, "schema.sql"))
	check(t, err)
	_, err = d.database.Exec(string(schema))
	check(t, err)
	t.Run("python", func(t *testing.T) {
		dir := installPythonSamples(t, d.dist)
		script := func(name string) sample { return sample{d, dir, []string{python(dir), name}} }
		t.Run("django", script("transfer_django.py").testTransfer)
		t.Run("sqlalchemy", script("transfer_sqlalchemy.py").testTransfer)
		t.Run("leader", script("leader.py").testLeader)
		interpreter := sample{d, dir, []string{python(dir)}}
		t.Run("apscheduler", script("job_apscheduler.py").testAPScheduler)
		t.Run("celery-beat", interpreter.testCeleryBeat)
		t.Run("ticks", interpreter.testPythonTicks)
		t.Run("django-job", interpreter.testDjangoJob)
		t.Run("relay", script("relay.py").testRelay)
		t.Run("fastapi-counter", script("counter.py").testCounter)
		t.Run("uvicorn-shutdown", interpreter.testUvicornShutdown)
		t.Run("gateway", script("counter.py").testGateway)
	})
	t.Run("node", func(t *testing.T) {
		dir := installNodeSamples(t, d.dist)
		t.Run("knex", sample{d, dir, []string{"node", "transfer.js"}}.testTransfer)
		t.Run("leader", sample{d, dir, []string{"node", "leader.js"}}.testLeader)
		t.Run("node-cron", sample{d, dir, []string{"node", "job.js"}}.testNodeCron)
		t.Run("relay", sample{d, dir, []string{"node", "relay.js"}}.testRelay)
		t.Run("fastify", sample{d, dir, []string{"node", "counter.js"}}.testFastifyCounter)
	})
	t.Run("java", func(t *testing.T) {
		dir := installJavaSamples(t, d.dist)
		t.Run("shedlock", sample{d, dir, java("ScheduledReport")}.testScheduledReport)
		t.Run("provider", func(t *testing.T) {
			sample{d, dir, java("ProviderCases")}.start(t, nil).expectExit(t, true, "passed")
		})
		t.Run("spring", sample{d, dir, java("SpringReport")}.testSpringReport)
		t.Run("spring-shutdown", sample{d, dir, java("SpringShop")}.testSpringShutdown)
		t.Run("spring-counter", sample{d, dir, java("Counter")}.testCounter)
		t.Run("withdrawals", sample{d, dir, java("Withdrawals")}.testWithdrawals)
		t.Run("jpa", sample{d, dir, java("Transfer")}.testTransfer)
		t.Run("leader", sample{d, dir, java("Leader")}.testLeader)
		t.Run("relay", sample{d, dir, java("Relay")}.testRelay)
	})
	t.Run("counters", d.testCountersTogether)
}

var lastAccount atomic.Int64

// newAccount returns an account with a balance of 1,000. Its lock sorts after all earlier ones.
func (d *deployment) newAccount(t *testing.T) int64 {
	t.Helper()
	id := 1000 + lastAccount.Add(1)
	_, err := d.database.Exec("INSERT INTO accounts VALUES ($1, 1000)", id)
	check(t, err)
	return id
}

func accountLock(id int64) string { return fmt.Sprint("account:", id) }

func (d *deployment) expectBalances(t *testing.T, want string, ids ...int64) {
	t.Helper()
	const query = "SELECT string_agg(balance::text, ' ' ORDER BY id) FROM accounts WHERE id = ANY($1)"
	if got := d.value(t, query, ids); got != want {
		t.Fatalf("the balances are %s, want %s", got, want)
	}
}

func (d *deployment) info(t *testing.T, name string) client.LockInfo {
	t.Helper()
	info, err := d.operator.Info(t.Context(), name)
	check(t, err)
	return info
}

func (d *deployment) awaitFree(t *testing.T, name string) {
	t.Helper()
	await(t, name+" to be free", func() bool { return d.info(t, name).State == "free" })
}

func (s sample) testTransfer(t *testing.T) {
	t.Parallel()
	a, b, c := s.newAccount(t), s.newAccount(t), s.newAccount(t)

	// The successor shares only the name that the paused holder fences last.
	guard := statementWith("coordd_fence")
	late := s.start(t, guard, b, a, 1)
	late.pause(t, guard, func() { s.start(t, nil, b, c, 10).expectExit(t, true, "transferred") })
	late.expectExit(t, false, stale(accountLock(b)))
	s.expectBalances(t, "1000 990 1010", a, b, c)

	// A commit after the loss of the lock is a success.
	update := statementWith("update ")
	slow := s.start(t, update, a, b, 100)
	slow.pause(t, update, func() { s.awaitFree(t, accountLock(a)) })
	slow.expectExit(t, true, "transferred")
	s.expectBalances(t, "900 1090 1010", a, b, c)

	s.start(t, nil, a, a, 5).expectExit(t, true, "transferred")
	s.start(t, nil, a, b, 901).expectExit(t, false, "insufficient funds")
	s.expectBalances(t, "900 1090 1010", a, b, c)
}

// Without the sample's call of clear, every withdrawal starts from the same balance, and the
// entity's version lets only one of them commit.
func (s sample) testWithdrawals(t *testing.T) {
	s.start(t, nil, s.newAccount(t), s.newAccount(t)).
		expectExit(t, true, "NEW 200 0\nLOADED 200 0\nLOADED_AND_NOT_CLEARED 1 199\n")
}

// reportTokens returns each change of the reports' token, from a token on.
func (d *deployment) reportTokens(t *testing.T, since uint64) string {
	t.Helper()
	const query = `SELECT coalesce(string_agg(token::text, ' ' ORDER BY id), '')
		FROM (SELECT id, token, lag(token) OVER (ORDER BY id) AS former FROM reports) AS r
		WHERE token >= $1 AND token IS DISTINCT FROM former`
	return d.value(t, query, since)
}

// awaitReport waits for a report with the current token of the leader's lock, and returns that.
func (d *deployment) awaitReport(t *testing.T, address string) (token uint64) {
	t.Helper()
	await(t, "a report of "+address, func() bool {
		info := d.info(t, leaderLock)
		token = info.Token
		return len(info.Holders) == 1 && info.Holders[0].Metadata == address &&
			d.reportTokens(t, token) != ""
	})
	return token
}

func (s sample) testLeader(t *testing.T) {
	t.Parallel()
	awaitQueue := func(length int) {
		await(t, fmt.Sprint(length, " standbys"), func() bool {
			return s.info(t, leaderLock).Queued == length
		})
	}
	guard := statementWith("coordd_fence")
	first := s.start(t, guard, "first")
	var second *instance
	var tokens [3]uint64
	first.pause(t, guard, func() {
		tokens[0] = s.info(t, leaderLock).Token
		second = s.start(t, nil, "second")
		tokens[1] = s.awaitReport(t, "second")
	})
	first.awaitOutput(t, stale(leaderLock))
	first.awaitOutput(t, "following second")
	awaitQueue(1)

	standby := s.start(t, nil, "standby")
	awaitQueue(2)
	standby.terminate(t)
	awaitQueue(1)

	second.terminate(t)
	if info := s.info(t, leaderLock); info.Token == tokens[1] && info.State == "held" {
		t.Error("the leader exited without releasing its lock")
	}
	tokens[2] = s.awaitReport(t, "first")
	first.terminate(t)
	if got, want := s.reportTokens(t, tokens[0]), fmt.Sprint(tokens[1], tokens[2]); got != want {
		t.Errorf("the reports have the tokens %s, want %s", got, want)
	}
}

// terminate sends SIGTERM, after which a leader's loop must end without an error.
func (i *instance) terminate(t *testing.T) {
	t.Helper()
	i.stopWith(t, syscall.SIGTERM)
}

// stopWith sends a signal, and expects an orderly exit.
func (i *instance) stopWith(t *testing.T, signal syscall.Signal) {
	t.Helper()
	check(t, syscall.Kill(i.PID(), signal))
	await(t, "the exit", func() bool { return !i.Running() })
	// The JVM reports the signal even after its hooks have run.
	err := i.Wait(t.Context())
	if err != nil && !strings.Contains(err.Error(), fmt.Sprint("exit status ", 128+int(signal))) {
		t.Errorf("after the signal %q, the program ended with %v", signal, err)
	}
	if strings.Contains(i.output(), "Exception in thread") {
		t.Error("a thread has ended with an exception")
	}
}

func (s sample) testScheduledReport(t *testing.T) {
	guard := statementWith("coordd_fence")
	late := s.start(t, guard)
	var lateToken uint64
	var next *instance
	late.pause(t, guard, func() {
		lateToken = s.info(t, scheduledLock).Token
		s.awaitFree(t, scheduledLock)
		next = s.start(t, nil)
		next.expectExit(t, true, "wrote with token")
	})
	late.expectExit(t, false, stale(scheduledLock))
	next.expectExit(t, true, "wrote with token "+s.reportTokens(t, lateToken)+"\n")
}
