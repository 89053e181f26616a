package rest

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/access"
	"github.com/coordd/coordd/internal/native"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/transporttest"
)

const (
	acquireJob = "locks/job/acquire"
	withKey    = "$key" // stands for the header
	byKey      = `"ttl_ms":600000,"owner":"a"` + withKey
	bySession  = `"session":"$session","owner":"a"`
	sessionKey = `"session":"$session"` + withKey
	byNumber   = `"session":"$session","request":1`
)

// laggingNode never learns the outcome of a wait.
type laggingNode struct{ *transporttest.Node }

func (laggingNode) Await(ctx context.Context, _ string, _ command.WaiterID) (command.Reply, error) {
	<-ctx.Done()
	return command.Reply{}, ctx.Err()
}

// retryTest has two services on one state machine, a session, and a rival that holds "job".
type retryTest struct {
	t                *testing.T
	node             *transporttest.Node
	healthy, lagging *native.Service
	apis             map[*native.Service]*API
	session, rival   answered
	user             string // of later requests, and also its password
}

func runRetryTest(t *testing.T, name string, test func(*retryTest)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			r := &retryTest{t: t, node: transporttest.NewFrozenNode()}
			r.healthy = newService(t, native.Config{Node: r.node})
			r.lagging = newService(t, native.Config{Node: laggingNode{r.node}})
			defer r.healthy.Stop()
			defer r.lagging.Stop()
			r.apis = map[*native.Service]*API{
				r.healthy: New(Config{Native: r.healthy}), r.lagging: New(Config{Native: r.lagging}),
			}
			r.session = r.post(201, "sessions", `"ttl_ms":600000`)
			r.rival = r.post(200, acquireJob, `"ttl_ms":600000`)
			test(r)
		})
	})
}

// sentRequest is a request that has been answered or is blocked.
type sentRequest struct {
	response   chan answered
	disconnect func()
}

func (r *retryTest) send(to *native.Service, path, fields string) sentRequest {
	ctx, cancel := context.WithCancel(r.t.Context())
	hasKey := strings.Contains(fields, withKey)
	fields = strings.ReplaceAll(fields, withKey, "")
	body := "{" + strings.ReplaceAll(fields, "$session", r.session.text("session")) + "}"
	request := httptest.NewRequestWithContext(ctx, "POST", "http://localhost/v1/"+path,
		strings.NewReader(body))
	request.Header.Set("Content-Type", "application/json")
	if strings.Contains(fields, "$session") {
		request.Header.Set(SecretHeader, r.session.text("secret"))
	}
	if hasKey {
		request.Header.Set(retryKeyHeader, "key")
	}
	if r.user != "" {
		request.SetBasicAuth(r.user, r.user)
	}
	sent := sentRequest{make(chan answered, 1), func() { cancel(); synctest.Wait() }}
	go func() {
		recorder := httptest.NewRecorder()
		r.apis[to].ServeHTTP(recorder, request)
		response := answered{status: recorder.Code}
		_ = json.Unmarshal(recorder.Body.Bytes(), &response.body) // a 204 has no body
		sent.response <- response
	}()
	synctest.Wait()
	return sent
}

// expectStatus checks the response to a request. The status 0 means that there is none yet.
func (r *retryTest) expectStatus(sent sentRequest, want int) (response answered) {
	r.t.Helper()
	synctest.Wait()
	select {
	case response = <-sent.response:
	default:
	}
	if response.status != want {
		r.t.Fatalf("got %d %v, want %d", response.status, response.body, want)
	}
	return response
}

func (r *retryTest) post(want int, path, fields string) answered {
	r.t.Helper()
	return r.expectStatus(r.send(r.healthy, path, fields), want)
}

func (r *retryTest) releaseRival() {
	r.post(200, "locks/job/release", fmt.Sprintf(`"hold":%q`, r.rival.text("waiter")))
}

func (r *retryTest) advanceTime(seconds int) {
	for range seconds {
		time.Sleep(time.Second)
		r.node.Advance(time.Second)
		synctest.Wait()
	}
}

// expectJob checks the state of "job" and the length of its queue, which it returns.
func (r *retryTest) expectJob(state string, queued int) []command.Reply {
	r.t.Helper()
	replies, err := r.node.Execute(r.t.Context(), r.node.OpenLane(),
		[]command.Op{command.LockInfo{Name: "job"}})
	if err != nil {
		r.t.Fatal(err)
	}
	waiters, _ := replies[0].Lookup("waiters")
	if got := fieldText(replies[0], "state"); got != state || len(waiters.Elements) != queued {
		r.t.Fatalf("the lock is %s with %d waiters, want %s with %d",
			got, len(waiters.Elements), state, queued)
	}
	return waiters.Elements
}

func TestS23_NodeDoesNotCancelTheGrantOfARetry(t *testing.T) {
	for _, identity := range []string{byKey, bySession, sessionKey, byNumber} {
		for _, end := range []string{"disconnect", "stop"} {
			runRetryTest(t, end+"/"+identity, func(r *retryTest) {
				first := r.send(r.lagging, acquireJob, identity+`,"wait_ms":9000`)
				retry := r.send(r.healthy, acquireJob, identity+`,"wait_ms":9000`)
				r.expectJob("held", 1)
				r.releaseRival()
				r.expectStatus(retry, 200)
				if end == "stop" {
					r.lagging.Stop()
					r.expectStatus(first, 200)
				}
				first.disconnect()
				r.expectJob("held", 0)
			})
		}
	}
}

func TestWaitsOfOneOwnerForDifferentNamesAreSeparate(t *testing.T) {
	runRetryTest(t, "owner", func(r *retryTest) {
		const path, fields = "multilocks/acquire", byKey + `,"wait_ms":9000,"names":`
		first := r.send(r.healthy, path, fields+`["job","a"]`)
		second := r.send(r.healthy, path, fields+`["job","b"]`)
		r.releaseRival()
		hold := r.expectStatus(first, 200).text("waiter")
		r.expectStatus(second, 0)
		r.post(200, "locks/job/release", fmt.Sprintf(`"hold":%q`, hold))
		r.expectStatus(second, 200)
	})
}

func TestNodeStillCancelsWaitsAndAnonymousGrants(t *testing.T) {
	for _, identity := range []string{`"ttl_ms":9000`, byKey, bySession, byNumber} {
		runRetryTest(t, identity, func(r *retryTest) {
			r.send(r.lagging, acquireJob, identity+`,"wait_ms":9000`).disconnect()
			r.expectJob("held", map[string]int{byNumber: 1}[identity])
			second := r.send(r.lagging, acquireJob, identity+`,"wait_ms":9000`)
			r.lagging.Stop()
			r.expectStatus(second, 503)
			r.expectJob("held", 0)
		})
	}
	runRetryTest(t, "anonymous grant", func(r *retryTest) {
		first := r.send(r.lagging, acquireJob, `"ttl_ms":9000,"wait_ms":9000`)
		r.releaseRival()
		first.disconnect()
		r.expectJob("free", 0)
	})
	runRetryTest(t, "ended grant", func(r *retryTest) {
		first := r.send(r.lagging, acquireJob, `"ttl_ms":500,"wait_ms":9000`+withKey)
		r.releaseRival()
		r.advanceTime(1)
		r.lagging.Stop()
		r.expectStatus(first, 504)
	})
}

func TestAttemptQueuesAgainWhenTheOtherDisconnects(t *testing.T) {
	for _, identity := range []string{byKey, bySession, sessionKey} {
		for leaving := range 2 {
			runRetryTest(t, identity, func(r *retryTest) {
				attempts := []sentRequest{
					r.send(r.healthy, acquireJob, identity+`,"wait_ms":9000`),
					r.send(r.healthy, acquireJob, identity+`,"wait_ms":9000`),
				}
				attempts[leaving].disconnect()
				r.expectJob("held", 1)
				r.releaseRival()
				r.expectStatus(attempts[1-leaving], 200)
			})
		}
	}
}

func TestRetryThatQueuesAgainCountsTowardTheQuota(t *testing.T) {
	runRetryTest(t, "owner", func(r *retryTest) {
		r.user = "few"
		err := r.healthy.SetUsers([]access.User{
			{Name: r.user, Passwords: []string{r.user}, Quota: access.Quota{Waiters: 1}},
		})
		if err != nil {
			r.t.Fatal(err)
		}
		first := r.send(r.healthy, acquireJob, byKey+`,"wait_ms":9000`)
		retry := r.send(r.healthy, acquireJob, byKey+`,"wait_ms":9000`)
		r.advanceTime(1) // a request at the quota is delayed
		first.disconnect()
		other := r.send(r.healthy, acquireJob, `"ttl_ms":9000,"wait_ms":9000`)
		r.advanceTime(1)
		r.expectStatus(other, 429)
		retry.disconnect()
		r.send(r.healthy, acquireJob, `"ttl_ms":9000,"wait_ms":9000`)
		r.expectJob("held", 1)
	})
}

// sessionEndNode reports a cancelled wait as if the session of its node had ended. The test node
// has no such sessions.
type sessionEndNode struct{ *transporttest.Node }

func (n sessionEndNode) Await(
	ctx context.Context, name string, waiter command.WaiterID,
) (command.Reply, error) {
	reply, err := n.Node.Await(ctx, name, waiter)
	if reply.Code == command.CodeCancelled {
		reply = command.Errorf(command.CodeNoSession, "the session of the wait has ended")
	}
	return reply, err
}

func TestOnlyTheRetryQueuesAgainWhenTheFirstNodeIsGone(t *testing.T) {
	runRetryTest(t, "owner", func(r *retryTest) {
		service := newService(r.t, native.Config{Node: sessionEndNode{r.node}})
		defer service.Stop()
		r.apis[service] = New(Config{Native: service})
		first := r.send(service, acquireJob, byKey+`,"wait_ms":9000`)
		retry := r.send(service, acquireJob, byKey+`,"wait_ms":9000`)
		waiter := fieldText(r.expectJob("held", 1)[0], "waiter")
		r.post(204, "locks/job/cancel", fmt.Sprintf(`"waiter":%q`, waiter))
		r.expectStatus(first, transport.OutcomeOf(command.CodeNoSession).Status)
		r.releaseRival()
		r.expectStatus(retry, 200)
	})
}

func TestAttemptOfADisconnectedClientTakesNoLock(t *testing.T) {
	for _, wait := range []string{``, `,"wait_ms":9000`} {
		runRetryTest(t, "owner"+wait, func(r *retryTest) {
			r.releaseRival()
			leaderAnswers := make(chan struct{})
			r.node.Intercept = func(context.Context, []command.Op) error {
				<-leaderAnswers
				return nil
			}
			late := r.send(r.healthy, acquireJob, byKey+wait)
			late.disconnect()
			close(leaderAnswers)
			r.expectStatus(late, 504)
			r.expectJob("free", 0)
		})
	}
}

func TestRetryWaitsForItsOwnTime(t *testing.T) {
	for _, c := range []struct {
		firstMs     int
		disconnects bool
	}{
		{3000, false}, {6000, false},
		{60000, false}, {60000, true},
	} {
		runRetryTest(t, fmt.Sprint(c.firstMs, c.disconnects), func(r *retryTest) {
			first := r.send(r.lagging, acquireJob, fmt.Sprint(byKey, `,"wait_ms":`, c.firstMs))
			r.advanceTime(1)
			retry := r.send(r.healthy, acquireJob, byKey+`,"wait_ms":5000`)
			r.advanceTime(1)
			if c.disconnects {
				first.disconnect()
			}
			r.advanceTime(3)
			r.expectStatus(retry, 0)
			r.advanceTime(1)
			r.expectStatus(retry, 408)
			r.expectJob("held", 0)
		})
	}
}

func TestExplicitCancelEndsAllAttempts(t *testing.T) {
	runRetryTest(t, "owner", func(r *retryTest) {
		first := r.send(r.healthy, acquireJob, byKey+`,"wait_ms":9000`)
		retry := r.send(r.healthy, acquireJob, byKey+`,"wait_ms":9000`)
		waiter := fieldText(r.expectJob("held", 1)[0], "waiter")
		r.post(204, "locks/job/cancel", fmt.Sprintf(`"waiter":%q`, waiter))
		r.expectStatus(first, 409)
		r.expectStatus(retry, 409)
		r.expectJob("held", 0)
	})
}

func TestSuccessBelongsToTheRequest(t *testing.T) {
	const multi, permits = "multilocks/acquire", "semaphores/a/acquire"
	for reused, identity := range map[string]string{"owner": byKey, "request": byNumber} {
		for name, c := range map[string][4]string{
			"more names":  {"locks/a/acquire", ``, multi, `,"names":["a","job"]`},
			"fewer names": {multi, `,"names":["a","b"]`, "locks/b/acquire", ``},
			"mode":        {"locks/a/acquire", `,"mode":"shared"`, "locks/a/acquire", ``},
			"permits":     {permits, `,"limit":3`, permits, `,"limit":3,"permits":2`},
		} {
			runRetryTest(t, reused+"/"+name, func(r *retryTest) {
				before := r.node.Entries()
				first := r.post(200, c[0], identity+c[1])
				if commits := r.node.Entries() - before; commits != 1 {
					r.t.Errorf("the first attempt took %d commits", commits)
				}
				details, _ := r.post(409, c[2], identity+c[3]).body["details"].(map[string]any)
				again := r.post(200, c[0], identity+strings.Replace(c[1], `"a","b"`, `"b","a"`, 1))
				if details["reused"] != reused || again.text("waiter") != first.text("waiter") {
					r.t.Errorf("got the details %v, and then %v", details, again.body)
				}
			})
		}
	}
	runRetryTest(t, "release", func(r *retryTest) {
		hold := fmt.Sprintf(`,"hold":%q`, r.post(200, "locks/a/acquire", byNumber).text("waiter"))
		r.post(409, "locks/a/release", byNumber+hold)
		r.post(409, "elections/a/resign", byNumber+hold)
	})
	runRetryTest(t, "full state", func(r *retryTest) {
		r.post(200, "locks/a/acquire", byKey)
		r.healthy = newService(r.t, native.Config{Node: r.node, MaxStateBytes: 1})
		r.apis[r.healthy] = New(Config{Native: r.healthy})
		r.post(200, "locks/a/acquire", byKey)
		r.post(507, "locks/b/acquire", byKey)
	})
}

func fieldText(reply command.Reply, name string) string {
	value, _ := reply.Lookup(name)
	return string(value.Text)
}
