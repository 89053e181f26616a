package serve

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

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/internal/resources"
	"github.com/coordd/coordd/raftnode"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/httpapi"
	"github.com/coordd/coordd/transport/resp"
)

// plan describes one instance. Its listeners are already bound, so that a port conflict is found
// before anything is written to disk.
type plan struct {
	node  raftnode.Config
	redis net.Listener
	http  net.Listener // nil if HTTP is off
	// redlock is for clients that vote among the nodes; nil: none.
	redlock net.Listener
	access  *liveAccess // nil: no authentication and no TLS
	// certificates lists the files whose expiry is a metric; nil: none.
	certificates func() []certificateFile
	sameOwner    []string // prefixes of names; see resp.Config
	allowedHosts []string // see httpapi.Config
	// allowFlush, replicaRole and sentinelAuth are those of resp.Config.
	allowFlush, replicaRole, sentinelAuth bool
	// maxStateBytes is the state size at which growing commands are refused; 0 means no limit.
	maxStateBytes int64
	connections   resources.Connections
	logger        *slog.Logger
}

// close closes the listeners of a plan that was not started.
func (p *plan) close() {
	for _, listener := range []net.Listener{p.redis, p.http, p.redlock} {
		if listener != nil {
			_ = listener.Close()
		}
	}
}

// endpoint identifies the Redlock port by the advertised host and its port number. A node that
// replaces this one at the same address has the same identity.
func (p *plan) endpoint() string {
	host, _, _ := net.SplitHostPort(p.node.RedisAdvertise)
	_, number, _ := net.SplitHostPort(p.redlock.Addr().String())
	return net.JoinHostPort(host, number)
}

// instance is one running node with its servers.
type instance struct {
	node   *raftnode.Node
	redis  *resp.Server
	http   *httpapi.Server // nil if HTTP is off
	logger *slog.Logger

	redisAddress, httpAddress string // as bound; httpAddress is empty if HTTP is off

	metrics *prometheus.Registry // nil if HTTP is off

	stopping atomic.Bool
	serving  sync.WaitGroup
	// failed receives the first fatal error.
	failed chan error
}

// start opens the node and starts its servers. It owns the plan's listeners, even if it fails.
func start(p plan) (*instance, error) {
	i := &instance{
		logger: p.logger, failed: make(chan error, 1), redisAddress: p.redis.Addr().String(),
	}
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
		return nil, openError(p.node, err)
	}
	if err := i.startServers(p); err != nil {
		p.close()
		ctx, cancel := context.WithTimeout(context.Background(), StopTimeout)
		defer cancel()
		return nil, errors.Join(err, i.node.Stop(ctx))
	}
	return i, nil
}

// startServers starts the Redis and HTTP servers.
func (i *instance) startServers(p plan) error {
	build := cli.ReadBuild()
	var err error
	i.redis, err = resp.NewServer(resp.Config{
		Node: i.node, Admin: i.node, Users: p.access.load().users, TLS: p.access.redisTLS(),
		Version: build.Version, SameOwner: p.sameOwner, MaxStateBytes: p.maxStateBytes,
		Logger: p.logger, MaxClients: p.connections.Redis, ReplicateUsers: true,
		AllowFlush: p.allowFlush, ReplicaRole: p.replicaRole, SentinelAuth: p.sentinelAuth,
	})
	if err != nil {
		return err
	}
	if p.certificates != nil {
		i.node.Inspection().Recorder().SetCertificates(expiries(p.certificates))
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
	i.metrics = registry
	i.http = httpapi.NewServer(httpapi.Config{
		Node: i, Metrics: registry, Build: build, Authorize: i.authorize(p.access),
		Native: i.redis.Native(), TLS: p.access.httpTLS(), Logger: p.logger,
		MaxConnections: p.connections.HTTP, AllowedHosts: p.allowedHosts,
	})
	i.serve("http", func() error { return i.http.Serve(p.http) })
	return nil
}

// authorize returns the HTTP authentication check, which has the rules and the users of the Redis
// port: a request needs a verified certificate if those are required, and a valid name and password
// if there are users. Failures are counted with those of the Redis port.
func (i *instance) authorize(live *liveAccess) func(*http.Request) bool {
	service := i.redis.Native()
	return func(r *http.Request) bool {
		name, password, given := r.BasicAuth()
		certified := !live.load().requiresCertificate() || r.TLS != nil && len(r.TLS.VerifiedChains) > 0
		ok := certified &&
			(service.Open() || given && service.Authenticate([]byte(name), []byte(password)) != nil)
		if given && !ok {
			service.Refused(name, r.RemoteAddr)
		}
		return ok
	}
}

// setUsers replaces the users of the Redis port.
func (i *instance) setUsers(users []resp.User) error { return i.redis.SetUsers(users) }

// setGossipKeys replaces the gossip keys.
func (i *instance) setGossipKeys(keys [][]byte) error { return i.node.SetGossipKeys(keys) }

// serve runs one server in the background. If it exits unexpectedly, the instance fails.
func (i *instance) serve(listener string, run func() error) {
	i.serving.Go(func() {
		err := run()
		if err != nil && !errors.Is(err, resp.ErrServerClosed) {
			i.logger.Error("a listener stopped unexpectedly", "listener", listener, "error", err)
			i.fail(err)
		}
	})
}

// fail records a fatal error, unless there already is one.
func (i *instance) fail(err error) {
	select {
	case i.failed <- cli.Fail(cli.ExitInternal, err):
	default:
	}
}

// Status returns the node's status, except that a stopping instance is never ready: load balancers
// must stop using it before its ports close.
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
	i.logger.Info("reporting not ready; stopping after the shutdown delay", "delay", delay)
	select {
	case <-time.After(delay):
		return nil
	case err := <-i.failed:
		return err
	}
}

// StopTimeout bounds a graceful stop. Unfinished work is then aborted; committed state is safe.
const StopTimeout = 10 * time.Second

// stop first shuts down the Redis server, which answers its pending requests, then the node, which
// transfers leadership, and last the HTTP server, so that probes see the shutdown.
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

// readyPollInterval is how often readiness is checked at startup.
const readyPollInterval = 20 * time.Millisecond

// waitReady waits until the node is ready, ctx ends or the instance fails. It periodically calls
// report with the reason why the node is not ready.
func (i *instance) waitReady(ctx context.Context, report func(reason string)) error {
	const reportInterval = 5 * time.Second
	ticker := time.NewTicker(readyPollInterval)
	defer ticker.Stop()
	reported := time.Now()
	for {
		status := i.node.Status()
		if status.Ready {
			return nil
		}
		if time.Since(reported) > reportInterval {
			reported = time.Now()
			report(status.ReadyReason)
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return ctx.Err()
		case err := <-i.failed:
			return err
		}
	}
}
