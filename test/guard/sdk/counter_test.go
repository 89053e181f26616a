package sdk

import (
	"io"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/freeport"
	"github.com/coordd/coordd/internal/testkit/process"
	"github.com/coordd/coordd/internal/testkit/relay"
)

// counterWorker is a running sample, whose requests do not pass through a gateway.
type counterWorker struct {
	*instance
	address  string
	database *relay.Relay
}

// testCounter follows the sample from its start through a shutdown with a slow request, and
// its successor through an outage of the database and an eviction.
func (s sample) testCounter(t *testing.T) {
	t.Cleanup(func() { s.deletePool(t, countersPool) })
	s.prepareCounters(t)
	first := s.startCounter(t)
	s.awaitShares(t, countersPool, first.address)
	first.expect(t, "%ff", http.StatusBadRequest, "")
	first.expectAfterRefusals(t, "counter+%C3%A9", "1")
	if got := s.value(t, "SELECT value FROM counters WHERE key = 'counter+é'"); got != "1" {
		t.Errorf("the stored value is %s, want 1", got)
	}

	const key, requests = "counter-key", 32
	var running sync.WaitGroup
	defer running.Wait()
	for range requests {
		running.Go(func() { first.expect(t, key, http.StatusOK, "") })
	}
	running.Wait()
	second := s.startCounter(t)
	s.awaitShares(t, countersPool, first.address, second.address)
	if status, _, _ := first.post(key); status != http.StatusOK {
		first, second = second, first
		first.expectAfterRefusals(t, key, strconv.Itoa(requests+1))
	}
	await(t, "a refusal that names the owner", func() bool {
		status, _, header := second.post(key)
		return status == http.StatusMisdirectedRequest && header.Get("Coordd-Pool") == countersPool &&
			header.Get("Coordd-Pool-Address") == first.address
	})

	slow := statementWith(key)
	first.database.Intercept(slow.intercept)
	defer slow.pass()
	running.Go(func() { first.expect(t, key, http.StatusOK, strconv.Itoa(requests+2)) })
	<-slow.reached
	check(t, syscall.Kill(first.PID(), syscall.SIGTERM))
	await(t, "the end of the readiness", func() bool {
		return first.readiness() == http.StatusServiceUnavailable
	})
	second.expect(t, key, http.StatusMisdirectedRequest, "")
	slow.pass()
	await(t, "the exit", func() bool { return !first.Running() })
	s.awaitShares(t, countersPool, second.address)
	second.expectAfterRefusals(t, key, strconv.Itoa(requests+3))

	// A request that has failed may have been counted, so the cache must not be trusted after it.
	second.database.Cut()
	second.database.Reset()
	second.expect(t, key, http.StatusServiceUnavailable, "")
	_, err := s.database.Exec("UPDATE counters SET value = 100 WHERE key = $1", key)
	check(t, err)
	second.database.Mend()
	second.expectAfterRefusals(t, key, "101")

	check(t, s.operator.Pool(countersPool).Evict(t.Context(), second.address, "a test", false))
	second.expectExit(t, false, "evicted")
}

// prepareCounters empties the table, and creates a user with the least permissions.
func (d *deployment) prepareCounters(t *testing.T) {
	_, err := d.operator.Do(t.Context(), "COORDD.USERS", "SET", "counter", "on",
		">only-for-this-test", "resetkeys", "~"+countersPool, "-@all", "+info",
		"+session.open", "+session.renew", "+session.close",
		"+pool.create", "+pool.join", "+pool.sync", "+pool.watch", "+pool.table")
	check(t, err)
	_, err = d.database.Exec("DELETE FROM counters") // the sample of another language has run
	check(t, err)
}

func (s sample) startCounter(t *testing.T) *counterWorker {
	address, err := freeport.Address()
	check(t, err)
	link, err := relay.New(s.databaseAddress)
	check(t, err)
	t.Cleanup(link.Close)
	started := s.deployment.start(t, process.Spec{
		Path: s.command[0], Args: append(slices.Clone(s.command[1:]), address), Dir: s.dir,
		Env: append(databaseEnv(link.Address),
			"COORDD_USER=counter", "COORDD_PASSWORD=only-for-this-test"),
	})
	c := &counterWorker{&instance{started}, address, link}
	await(t, "the readiness", func() bool { return c.readiness() == http.StatusOK })
	return c
}

// send returns the status 0 and the error's text if there is no answer.
func (c *counterWorker) send(method, path, key string) (int, string, http.Header) {
	request, err := http.NewRequest(method, "http://"+c.address+path, nil)
	if err != nil {
		return 0, err.Error(), nil
	}
	request.Header.Set("Coordd-Pool-Key-Escaped", key)
	response, err := (&http.Client{Timeout: time.Minute}).Do(request)
	if err != nil {
		return 0, err.Error(), nil
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return 0, err.Error(), nil
	}
	return response.StatusCode, string(body), response.Header
}

func (c *counterWorker) post(escapedKey string) (status int, body string, header http.Header) {
	return c.send(http.MethodPost, "/", escapedKey)
}

func (c *counterWorker) readiness() (status int) {
	status, _, _ = c.send(http.MethodGet, "/ready", "")
	return status
}

// expect accepts any body if wantBody is empty.
func (c *counterWorker) expect(t *testing.T, key string, wantStatus int, wantBody string) {
	t.Helper()
	if status, body, _ := c.post(key); status != wantStatus || wantBody != "" && body != wantBody {
		t.Errorf("the key %s gave %d %q, want %d %q", key, status, body, wantStatus, wantBody)
	}
}

func (c *counterWorker) expectAfterRefusals(t *testing.T, key, want string) {
	t.Helper()
	await(t, "an answer for "+key, func() bool {
		status, body, _ := c.post(key)
		if status == http.StatusOK && body != want {
			t.Errorf("the key %s has the value %s, want %s", key, body, want)
		}
		return status == http.StatusOK
	})
}
