package main

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/coordd/coordd/cmd/coordd/internal/resources"
	"github.com/coordd/coordd/raftnode"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/httpapi"
	"github.com/coordd/coordd/transport/resp"
)

// plan says what one instance is made of. The listeners are bound already, so that a port in use shows before anything is written to disk.
type plan struct {
	node  raftnode.Config
	redis net.Listener
	http  net.Listener // nil: no HTTP door
	// redlock is for clients that vote among the nodes; nil: none.
	redlock net.Listener
	access  *accessInForce // nil: open to everyone, without TLS
	// certificates lists the files whose expiry is a metric; nil: none.
	certificates func() []certificateFile
	sameOwner    []string // prefixes of names; see resp.Config
	// maxStateBytes is from where on the doors refuse what makes the state grow; 0 for nowhere.
	maxStateBytes int64
	connections   resources.Connections
	logger        *slog.Logger
}

// close gives the listeners of a plan that was not carried out back.
func (p *plan) close() {
	for _, listener := range []net.Listener{p.redis, p.http, p.redlock} {
		if listener != nil {
			_ = listener.Close()
		}
	}
}

// endpoint names the Redlock port: the host that clients are told, with the port's number. A node
// that replaces this one there has the same.
func (p *plan) endpoint() string {
	host, _, _ := net.SplitHostPort(p.node.RedisAdvertise)
	_, number, _ := net.SplitHostPort(p.redlock.Addr().String())
	return net.JoinHostPort(host, number)
}

// instance is one running node with its doors.
type instance struct {
	node   *raftnode.Node
	redis  *resp.Server
	http   *httpapi.Server // nil: no HTTP door
	logger *slog.Logger

	redisAddress, httpAddress string // bound; the latter empty without an HTTP door

	stopping atomic.Bool
	serving  sync.WaitGroup
	// failed gets the first reason why the instance cannot go on.
	failed chan error
}

// start opens the node and lets its doors serve. It takes the listeners of the plan over, also when it fails.
func start(p plan) (*instance, error) {
	i := &instance{logger: p.logger, failed: make(chan error, 1), redisAddress: p.redis.Addr().String()}
	if p.http != nil {
		i.httpAddress = p.http.Addr().String()
	}
	p.node.OnFatal = i.fail
	p.node.Logger = p.logger
	err := installFailpoints(&p.node)
	if err != nil {
		p.close()
		return nil, err
	}
	if i.node, err = raftnode.Open(p.node); err != nil {
		p.close()
		return nil, openFailure(p.node, err)
	}
	collectedNode.Store(i.node.Metrics())
	if err := i.openDoors(p); err != nil {
		p.close()
		ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
		defer cancel()
		return nil, errors.Join(err, i.node.Stop(ctx))
	}
	return i, nil
}

// openDoors makes the Redis and HTTP servers and lets them serve.
func (i *instance) openDoors(p plan) error {
	build := readBuild()
	var err error
	i.redis, err = resp.NewServer(resp.Config{
		Node: i.node, Admin: i.node, Users: p.access.now().users, TLS: p.access.redisTLS(),
		Version: build.Version, SameOwner: p.sameOwner, MaxStateBytes: p.maxStateBytes,
		Logger: p.logger, MaxClients: p.connections.Redis,
	})
	if err != nil {
		return err
	}
	i.serve("redis", func() error { return i.redis.Serve(p.redis) })
	if p.redlock != nil {
		i.serve("redlock", func() error { return i.redis.ServeRedlock(p.redlock, p.endpoint()) })
	}
	if p.http == nil {
		return nil
	}
	registry := prometheus.NewRegistry()
	registry.MustRegister(i.node.Collector(), i.redis.Collector())
	if p.certificates != nil {
		registry.MustRegister(newExpiryCollector(p.certificates))
	}
	httpapi.RegisterMetrics(registry, i, build)
	i.http = httpapi.NewServer(httpapi.Config{
		Node: i, Metrics: registry, Build: build, Authorize: i.admits(p.access),
		Native: i.redis.Native(), TLS: p.access.httpTLS(), Logger: p.logger,
		MaxConnections: p.connections.HTTP,
	})
	i.serve("http", func() error { return i.http.Serve(p.http) })
	return nil
}

// admits judges requests to the HTTP port. Wrong passwords are noted with those of the Redis port.
func (i *instance) admits(who *accessInForce) func(*http.Request) bool {
	return func(r *http.Request) bool {
		admitted := who.admits(r)
		if name, _, given := r.BasicAuth(); given && !admitted {
			i.redis.Native().Refused(name, r.RemoteAddr)
		}
		return admitted
	}
}

// setUsers replaces who may connect to the Redis port.
func (i *instance) setUsers(users []resp.User) error { return i.redis.SetUsers(users) }

// setGossipKeys replaces the keys of the gossip.
func (i *instance) setGossipKeys(keys [][]byte) error { return i.node.SetGossipKeys(keys) }

// serve runs one door until it ends; an end that nobody asked for stops the instance.
func (i *instance) serve(door string, run func() error) {
	i.serving.Go(func() {
		err := run()
		if err != nil && !errors.Is(err, resp.ErrServerClosed) {
			i.logger.Error("a door closed by itself", "door", door, "error", err)
			i.fail(err)
		}
	})
}

// fail keeps the first reason; the instance stops for one of them.
func (i *instance) fail(err error) {
	select {
	case i.failed <- failWith(exitInternal, err):
	default:
	}
}

// Status is the node's, except that a stopping instance is not ready whatever the node says: load balancers must turn away before the doors close.
func (i *instance) Status() transport.Status {
	status := i.node.Status()
	if i.stopping.Load() {
		status.Ready, status.ReadyReason = false, "this node is stopping"
	}
	return status
}

// drain reports the instance as not ready and keeps serving for the delay, so that load balancers
// stop sending connections before the ports close. It returns early if the instance fails.
func (i *instance) drain(delay time.Duration) error {
	i.stopping.Store(true)
	if delay == 0 {
		return nil
	}
	i.logger.Info("this node reports that it is not ready, and stops after the delay", "delay", delay)
	select {
	case <-time.After(delay):
		return nil
	case err := <-i.failed:
		return err
	}
}

// stopTimeout bounds a graceful stop. What has not finished by then is cut off; committed state is safe either way.
const stopTimeout = 10 * time.Second

// stop ends the instance: first the Redis door, so that nothing new comes in and what came is answered; then the node, which hands leadership over;
// last the HTTP door, so that probes see the end.
func (i *instance) stop(ctx context.Context) error {
	i.stopping.Store(true)
	err := i.redis.Shutdown(ctx)
	err = errors.Join(err, i.node.Stop(ctx))
	if i.http != nil {
		err = errors.Join(err, i.http.Shutdown(ctx))
	}
	i.serving.Wait()
	return err
}

// readyPause is how often readiness is looked at while a cluster starts.
const readyPause = 20 * time.Millisecond

// waitReady waits until the node serves, ctx ends or the instance fails; explain is called now and then with what it waits for.
func (i *instance) waitReady(ctx context.Context, explain func(reason string)) error {
	const explainAfter = 5 * time.Second
	look := time.NewTicker(readyPause)
	defer look.Stop()
	explained := time.Now()
	for {
		status := i.node.Status()
		if status.Ready {
			return nil
		}
		if time.Since(explained) > explainAfter {
			explained = time.Now()
			explain(status.ReadyReason)
		}
		select {
		case <-look.C:
		case <-ctx.Done():
			return ctx.Err()
		case err := <-i.failed:
			return err
		}
	}
}
