package conn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"net"
	"slices"
	"strconv"
	"sync/atomic"

	"github.com/coordd/coordd/internal/dial"
	"github.com/coordd/coordd/transport/resp/wire"
)

// endpoints opens connections. It knows each address of an endpoint as a target of its own, and
// identifies a target by its name.
type endpoints struct {
	config *Config
	pin    clusterPin

	targets   *dial.List
	connected atomic.Bool // a connection has been established

	slowTimeout atomic.Int64 // see AllowSlowerStart; in nanoseconds
}

// pass goes on to the next target, if from is the current target.
func (e *endpoints) pass(from string) { e.targets.Pass(from) }

// connect tries each endpoint once, beginning with the one whose turn it is, and skips nodes of
// other clusters. Only if every endpoint answers for another cluster does the client move there: an
// endpoint that is silent may still belong to the client's own.
func (e *endpoints) connect(
	ctx context.Context, pushed PushHandler,
) (*Conn, error) {
	established, foreign, err := e.tryEach(ctx, false, pushed)
	if foreign {
		established, _, err = e.tryEach(ctx, true, pushed)
	}
	return established, err
}

// connectNext advances to the next target and tries only that one.
func (e *endpoints) connectNext(
	ctx context.Context, pushed PushHandler,
) (*Conn, error) {
	return e.open(ctx, e.targets.Next(), false, pushed)
}

// tryEach is one round of connect. foreign reports that all targets belong to another cluster.
func (e *endpoints) tryEach(
	ctx context.Context, unrelated bool, pushed PushHandler,
) (established *Conn, foreign bool, err error) {
	var failures []error
	foreign = true
	round := func(ctx context.Context) iter.Seq[dial.Attempt] { return e.attempts(ctx) }
	for attempt := range dial.Repeat(ctx, round) {
		established, err = e.handshake(ctx, attempt, e.admits(unrelated), pushed)
		if err == nil || ctx.Err() != nil { // the earlier attempts end without a result
			for _, overtaken := range attempt.Earlier {
				e.pass(overtaken)
			}
		}
		if err == nil {
			e.connected.Store(true)
			return established, false, nil
		}
		foreign = foreign && errors.Is(err, ErrOtherCluster)
		if e.config.Refusals.IsTemporary(err) {
			// The first refusal classifies the round, and this node may accept the client later.
			failures = slices.Insert(failures, 0, err)
		} else {
			failures = append(failures, err)
		}
		// An overlapping attempt may have lost its time to an earlier one, through the caller's
		// deadline or a mutex in the Dialer. Passing it too could make every round begin alike.
		if !attempt.Overlaps {
			e.pass(attempt.Name)
		}
		if ctx.Err() != nil {
			break
		}
	}
	if ctx.Err() != nil {
		return nil, false, errors.Join(append(failures, ctx.Err())...)
	}
	return nil, foreign, errors.Join(failures...)
}

// attempts opens TCP connections to all targets but the named ones, until the caller has enough.
func (e *endpoints) attempts(ctx context.Context, except ...string) iter.Seq[dial.Attempt] {
	round := func(ctx context.Context) iter.Seq2[dial.Target, error] {
		return func(yield func(dial.Target, error) bool) {
			for target, err := range e.targets.Round(ctx, !e.connected.Load()) {
				if !slices.Contains(except, target.Name) && !yield(target, err) {
					return
				}
			}
		}
	}
	// A Dialer may hold a mutex, behind which overlapping attempts lose their time. Reconnects are
	// repeated until each address has come first, but Dial fails after one round.
	if e.config.Dialer != nil && !e.connected.Load() {
		return dial.OneByOne(ctx, round, e.dialTimeout(), e.dial)
	}
	return dial.Attempts(ctx, round, e.dialTimeout(), e.dial)
}

// open connects to one target.
func (e *endpoints) open(
	ctx context.Context, target dial.Target, unrelated bool,
	pushed PushHandler,
) (*Conn, error) {
	attempt := dial.Attempt{Target: target, Left: e.dialTimeout()}
	ctx, cancel := context.WithTimeout(ctx, attempt.Left)
	defer cancel()
	attempt.Conn, attempt.Err = e.dial(ctx, target)
	return e.handshake(ctx, attempt, e.admits(unrelated), pushed)
}

// admits returns the pin's check of a node's cluster.
func (e *endpoints) admits(unrelated bool) func(clusterIdentity) error {
	return func(cluster clusterIdentity) error { return e.pin.admit(cluster, unrelated) }
}

// handshake secures and greets the connection of an attempt, or returns the attempt's error.
func (e *endpoints) handshake(
	ctx context.Context, attempt dial.Attempt, admit func(clusterIdentity) error,
	pushed PushHandler,
) (*Conn, error) {
	target, endpoint := attempt.Target, attempt.Name
	if attempt.Err != nil {
		return nil, fmt.Errorf("connecting to %s: %w", endpoint, attempt.Err)
	}
	ctx, cancel := context.WithTimeout(ctx, attempt.Left)
	defer cancel()
	socket, err := target.Secure(ctx, attempt.Conn, e.config.TLS)
	if err != nil {
		return nil, fmt.Errorf("connecting to %s: %w", endpoint, markTimeout(err))
	}
	opened := openConnection(endpoint, socket, pushed, e.config.Refusals.CannotServe)
	opened.target = target
	if err := e.greet(ctx, opened, admit); err != nil {
		opened.close(err)
		opened.serving.Wait()
		return nil, fmt.Errorf("greeting %s: %w", endpoint, markTimeout(err))
	}
	opened.post(capabilities) // a refusal costs only speed, and the withdrawal of waits
	return opened, nil
}

// greet authenticates and checks the node's cluster, in one round trip.
func (e *endpoints) greet(
	ctx context.Context, opened *Conn, admit func(clusterIdentity) error,
) error {
	refusals := &e.config.Refusals
	hello := &Call{Request: e.greeting(), done: make(chan struct{}, 1)}
	opened.Submit(hello) // if the connection is closed, Do fails too
	info, _, err := opened.Do(ctx, clusterIDRequest)
	select {
	case <-hello.done: // answers come in order, so it is here unless err is set
		err = cmp.Or(refusals.Error(hello.Answer), err)
	default:
	}
	if err != nil {
		return err
	}
	// A node accepts HELLO without a password, for the sake of Sentinel clients.
	refusal := refusals.Error(info)
	if refusals.IsLoggedOut(info) || refusals.CannotServe(info) && e.pin.id() != "" {
		return refusal
	}
	// A quota must not keep keepalives out, so the next probe checks the cluster instead.
	opened.refusesInfo = refusals.IsFinal(refusal)
	opened.node = parseNodeInfo(info)
	opened.setReport(opened.node)
	return admit(opened.node.cluster)
}

// CONCURRENT and CONCURRENT-CHECKS let the node read on while it runs acquires, releases, checks
// and keepalives, because the callers that share a connection rely on no order among them. OVERLOAD
// asks for the signal that admission follows. WITHDRAW-WAITS ends the waits of this process when it
// dies; see Conn.quit. A node ignores unknown capabilities.
var (
	capabilities = wire.AppendRequest(nil, "CLIENT", "CAPA",
		"CONCURRENT", "CONCURRENT-CHECKS", "OVERLOAD", "WITHDRAW-WAITS", "SHORT-GRANTS")
	fullGrants = wire.AppendRequest(nil, "CLIENT", "CAPA", "FULL-GRANTS")
)

// dial opens a connection without TLS.
func (e *endpoints) dial(ctx context.Context, target dial.Target) (net.Conn, error) {
	if e.config.Dialer == nil {
		return target.Dial(ctx, nil)
	}
	return e.config.Dialer(ctx, target.Endpoint)
}

// greeting asks for RESP3, authenticates and says who is calling.
func (e *endpoints) greeting() []byte {
	arguments := []string{"HELLO", strconv.Itoa(int(wire.RESP3))}
	if e.config.Password != "" {
		user := cmp.Or(e.config.Username, "default")
		arguments = append(arguments, "AUTH", user, e.config.Password)
	}
	if e.config.Name != "" {
		arguments = append(arguments, "SETNAME", e.config.Name)
	}
	return wire.AppendRequest(nil, arguments...)
}
