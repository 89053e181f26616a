package rest

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/native"
	"github.com/coordd/coordd/transport"
)

const waitByOwner = byOwner + `,"wait_ms":9000`

// mixedNode is a lagging node in a cluster whose upgrade is not finalized.
type mixedNode struct {
	laggingNode
	memberShares bool
	behind       atomic.Bool // it has not applied the finalization
	cutOff       atomic.Bool
}

func (n *mixedNode) Status() transport.Status {
	status := n.laggingNode.Status()
	status.MemberMayShareWaits = n.memberShares
	if n.behind.Load() {
		status.MachineVersion = beforeRetries
	}
	return status
}

func (n *mixedNode) Sync(context.Context) error {
	if n.cutOff.Load() {
		return errors.New("no leader")
	}
	n.behind.Store(false)
	return nil
}

func (r *retryTest) startMixed(memberShares bool) (*mixedNode, *native.Service) {
	node := &mixedNode{laggingNode: laggingNode{r.node}, memberShares: memberShares}
	service := native.New(node, nil, slog.New(slog.DiscardHandler))
	r.t.Cleanup(service.Stop)
	r.apis[service] = New(Config{Native: service})
	return node, service
}

func TestAbandonedWaitsAreCancelledBeforeFinalization(t *testing.T) {
	for _, version := range []uint32{beforeRetries - 1, beforeRetries} {
		for _, clients := range []int{1, 6, 60} {
			runRetryTest(t, fmt.Sprint(clients, " clients"), version, func(r *retryTest) {
				var waits []sentRequest
				for i := range clients {
					fields := fmt.Sprintf(`"ttl_ms":5000,"wait_ms":20000,"owner":"%d"`, i)
					waits = append(waits, r.send(r.healthy, acquireJob, fields))
				}
				r.expectJob("held", clients)
				for _, wait := range waits {
					wait.disconnect()
				}
				r.releaseRival()
				r.expectJob("free", 0)
			})
		}
		runRetryTest(t, "grant", version, func(r *retryTest) {
			wait := r.send(r.lagging, acquireJob, waitByOwner)
			r.releaseRival()
			wait.disconnect()
			r.expectJob("free", 0)
		})
		runRetryTest(t, "stop", version, func(r *retryTest) {
			wait := r.send(r.lagging, acquireJob, waitByOwner)
			r.lagging.Stop()
			r.expectStatus(wait, 503)
			r.expectJob("held", 0)
		})
	}
}

func TestS23_WaitThatAMemberMayShareIsNotCancelled(t *testing.T) {
	for _, end := range []string{"disconnect", "stop"} {
		runRetryTest(t, end, beforeRetries, func(r *retryTest) {
			_, service := r.startMixed(true)
			r.send(service, acquireJob, `"ttl_ms":9000,"wait_ms":9000`).disconnect()
			r.send(service, acquireJob, bySession+`,"wait_ms":9000`).disconnect()
			first := r.send(service, acquireJob, waitByOwner)
			r.expectJob("held", 1)
			r.releaseRival()
			r.post(200, acquireJob, waitByOwner)
			if end == "stop" {
				service.Stop()
				r.expectStatus(first, 504)
			}
			first.disconnect()
			r.expectJob("held", 0)
		})
	}
}

func TestS23_NodeThatMissedTheFinalizationKeepsTheGrantOfARetry(t *testing.T) {
	runRetryTest(t, "owner", beforeRetries, func(r *retryTest) {
		node, service := r.startMixed(false)
		r.send(service, acquireJob, waitByOwner).disconnect() // the node has caught up once
		first := r.send(service, acquireJob, waitByOwner)
		node.behind.Store(true)
		node.cutOff.Store(true)
		raise := []command.Op{command.RaiseVersion{Version: fsm.NewestVersion}}
		if _, err := r.node.Execute(r.t.Context(), r.node.OpenLane(), raise); err != nil {
			r.t.Fatal(err)
		}
		retry := r.send(r.healthy, acquireJob, waitByOwner)
		r.expectJob("held", 1)
		r.releaseRival()
		r.expectStatus(retry, 200)
		first.disconnect()
		node.cutOff.Store(false)
		r.advanceTime(2)
		synctest.Wait()
		r.expectJob("held", 0)
	})
}
