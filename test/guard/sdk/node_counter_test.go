package sdk

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/coordd/coordd/internal/freeport"
	"github.com/coordd/coordd/internal/testkit"
	"github.com/coordd/coordd/internal/testkit/process"
	"github.com/coordd/coordd/internal/testkit/relay"
)

const fastifyKey = "fastify-key"

// fastifyCounter is a running counter.ts, whose requests do not pass through a gateway.
type fastifyCounter struct {
	*instance
	address  string
	database *relay.Relay
}

// testFastifyCounter runs the sample with the least permissions, and then behind the gateway.
func (s sample) testFastifyCounter(t *testing.T) {
	t.Cleanup(func() { s.deletePool(t, countersPool) })
	truncate := func() {
		_, err := s.database.Exec("TRUNCATE counters")
		check(t, err)
	}
	truncate()
	t.Cleanup(truncate)
	_, err := s.operator.Do(t.Context(), "COORDD.USERS", "SET", "fastify", "on",
		">only-for-this-test", "resetkeys", "~"+countersPool, "-@all", "+info",
		"+session.open", "+session.renew", "+session.close",
		"+pool.create", "+pool.join", "+pool.sync", "+pool.watch", "+pool.table")
	check(t, err)

	c := s.startFastifyCounter(t)
	c.expect(t, "%ff", "400")
	const requests = 32
	var running sync.WaitGroup
	for range requests {
		running.Go(func() { c.expect(t, fastifyKey, "200") })
	}
	running.Wait()
	s.stopFastifyCounter(t, c, syscall.SIGTERM, requests+1)
	s.stopFastifyCounter(t, s.startFastifyCounter(t), syscall.SIGINT, requests+3)

	// A request that has failed may have been counted, so the cache must not be trusted after it.
	c = s.startFastifyCounter(t)
	c.expect(t, fastifyKey, "200 "+strconv.Itoa(requests+5))
	c.database.Cut()
	c.database.Reset()
	c.expect(t, fastifyKey, "503")
	_, err = s.database.Exec("UPDATE counters SET value = 100 WHERE key = $1", fastifyKey)
	check(t, err)
	c.database.Mend()
	c.expect(t, fastifyKey, "200 101")

	_, err = s.operator.Do(t.Context(), "POOL.EVICT", countersPool, c.address, "REASON", "a test")
	check(t, err)
	c.expectExit(t, false, "was evicted")
	t.Run("gateway", s.testGateway)
}

// stopFastifyCounter sends a signal while one request waits for the database, and another has not
// sent its whole body. It increments the key twice, first to next.
func (s sample) stopFastifyCounter(t *testing.T, c *fastifyCounter, sig syscall.Signal, next int) {
	upload, err := net.Dial("tcp", c.address)
	check(t, err)
	defer upload.Close()
	_, err = fmt.Fprint(upload, "POST / HTTP/1.1\r\nHost: counter\r\nCoordd-Pool-Key: k\r\n",
		"Content-Type: text/plain\r\nContent-Length: 1\r\n\r\n")
	check(t, err)
	c.expect(t, fastifyKey, "200 "+strconv.Itoa(next))

	slow := statementWith(fastifyKey)
	c.database.Intercept(slow.intercept)
	var running sync.WaitGroup
	defer running.Wait()
	defer slow.pass()
	running.Go(func() { c.expect(t, fastifyKey, "200 "+strconv.Itoa(next+1)) })
	await(t, "the slow statement", func() bool {
		select {
		case <-slow.reached:
			return true
		default:
			return false
		}
	})
	check(t, syscall.Kill(c.PID(), sig))
	await(t, "the end of the readiness", func() bool { return c.readiness() == "503" })
	slow.pass()
	await(t, "the close of the port", func() bool { return c.readiness() == "" })
	info, err := s.operator.Pool(countersPool).Info(t.Context())
	check(t, err)
	if len(info.Workers) != 0 {
		t.Errorf("after %v, the port closed before the worker left: %+v", sig, info.Workers)
	}

	_, err = upload.Write([]byte("x"))
	check(t, err)
	response, err := http.ReadResponse(bufio.NewReader(upload), nil)
	check(t, err)
	defer response.Body.Close()
	if response.StatusCode != http.StatusMisdirectedRequest || !response.Close ||
		response.Header.Get("Coordd-Pool") != countersPool {
		t.Errorf("after %v, the slow upload gave %+v", sig, response)
	}
	c.expectExit(t, true, "")
}

func (s sample) startFastifyCounter(t *testing.T) *fastifyCounter {
	address, err := freeport.Address()
	check(t, err)
	link, err := relay.New(s.databaseAddress)
	check(t, err)
	t.Cleanup(link.Close)
	started := s.deployment.start(t, process.Spec{
		Path: s.command[0], Args: append(slices.Clone(s.command[1:]), address), Dir: s.dir,
		Env: append(databaseEnv(link.Address),
			"COORDD_USER=fastify", "COORDD_PASSWORD=only-for-this-test"),
	})
	c := &fastifyCounter{&instance{started}, address, link}
	await(t, "the readiness", func() bool { return c.readiness() == "200" })
	s.awaitShares(t, countersPool, address)
	return c
}

// send returns an empty status and the error's text if there is no answer.
func (c *fastifyCounter) send(method, path, escapedKey string) (status, body string) {
	request, err := http.NewRequest(method, "http://"+c.address+path, nil)
	if err != nil {
		return "", err.Error()
	}
	request.Close = true
	request.Header.Set("Coordd-Pool-Key-Escaped", escapedKey)
	response, err := (&http.Client{Timeout: time.Minute}).Do(request)
	if err != nil {
		return "", err.Error()
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return "", err.Error()
	}
	return strconv.Itoa(response.StatusCode), string(text)
}

func (c *fastifyCounter) readiness() (status string) {
	status, _ = c.send(http.MethodGet, "/ready", "")
	return status
}

// expect takes a status, or a status and a body. Like the gateway, it repeats a refused request.
func (c *fastifyCounter) expect(t *testing.T, escapedKey, want string) {
	t.Helper()
	var status, body string
	testkit.Holds(t.Context(), sampleTimeout, func() bool {
		status, body = c.send(http.MethodPost, "/", escapedKey)
		return status != "421"
	})
	if want != status && want != status+" "+body {
		t.Errorf("the key %s gave %s %q, want %s", escapedKey, status, body, want)
	}
}
