package proxy

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/move"
	"github.com/coordd/coordd/cmd/coordd/internal/move/routing"
	"github.com/coordd/coordd/internal/dial"
	"github.com/coordd/coordd/internal/pause"
	"github.com/coordd/coordd/internal/syncutil"
)

// Config holds the settings of a proxy.
type Config struct {
	// Record is the move at the start. Its prefixes and its side may be outdated.
	Record move.Record
	// RecordFromFile says that coordd has not confirmed Record. New clears it once Redis has.
	RecordFromFile bool
	// SaveRecord, if set, is called when the record has changed.
	SaveRecord func(move.Record)
	// ID names this process to operators. It must be unique and have no spaces.
	ID string
	// TLS, if set, secures the connections of clients.
	TLS *tls.Config
	// Redis has the proxy's own credentials. Clients authenticate with theirs.
	Redis move.Server
	// ClientRedis is Redis for the connections of clients, which must not gain its certificate.
	ClientRedis move.Server
	// Cluster has the addresses of coordd and the proxy's own credentials.
	Cluster client.Options
	// CoorddUser and CoorddPassword, if set, replace the clients' credentials at coordd.
	CoorddUser     string
	CoorddPassword *Secret
	// RedisPassword and ClusterPassword, if set, replace the passwords in Redis and Cluster.
	RedisPassword, ClusterPassword *Secret
	// IgnoreRedisACL leaves the permissions on moved names to coordd alone.
	IgnoreRedisACL bool
	// RedisOnly sends every request to Redis, without contact to coordd.
	RedisOnly bool
	// ShutdownDelay is how long a stopping proxy still serves while it reports that it is not ready.
	// ShutdownTimeout is how long it then waits for outstanding replies.
	ShutdownDelay, ShutdownTimeout time.Duration
	// PermitTTL is the TTL of the proxy's session. A dead proxy blocks switches for this long.
	PermitTTL time.Duration
	// PermitWait is how long a request on a moved name waits for a permit.
	PermitWait time.Duration
	Logger     *slog.Logger
}

// Proxy serves the clients of one move.
type Proxy struct {
	Config
	label    string // begins the names of its Redis connections
	users    redisUsers
	dryRuns  dryRuns
	draining atomic.Bool
	gate     gate
	control  *control
	probe    redisProbe
	scripts  scriptCache
	observed *observations
	metrics  *metrics
	pauses   *pause.Monitor
	// nodes knows which coordd node new connections try first.
	nodes *dial.List
	// nodeFailures counts how often a node has failed to serve. It maps names to *atomic.Int64.
	nodeFailures sync.Map

	recordMu sync.Mutex // held while table is replaced
	table    atomic.Pointer[routing.Table]
	copied   atomic.Int64 // the last revision of which Redis had a copy

	mu          sync.Mutex
	connections map[*connection]bool
}

// New checks that Redis is reachable and supported. It does not need coordd. With RecordFromFile,
// it returns ErrNoCopy unless Redis has a copy of the record that is at least as new.
func New(ctx context.Context, config Config) (*Proxy, error) {
	p := &Proxy{
		Config: config, label: config.Record.Label(),
		observed: newObservations(), connections: map[*connection]bool{},
		dryRuns: dryRuns{byKind: map[requestKind]*dryRun{}, added: make(chan struct{}, 1)},
		nodes:   dial.NewList(dial.Default, config.Cluster.Endpoints),
	}
	if p.RedisOnly { // without the move's label, its connections prevent a switch
		p.Record.Prefixes, p.Record.Pending, p.label = nil, nil, "coordd-redis-only:"
	}
	p.table.Store(routing.NewTable(p.Record))
	p.gate.close("coordd has not been reached yet")
	p.metrics = newMetrics(p)
	started := time.Now()
	p.pauses = pause.NewMonitor(func() time.Duration { return time.Since(started) })
	var err error
	p.control, err = newControl(ctx, func() move.Server { return p.ownRedis(move.ControlRole + p.ID) })
	if err != nil {
		return nil, err
	}
	// Without the added prefixes and the users, the proxy could grant what it must not.
	if err = p.control.use(ctx, p.readSettings); busy(err) {
		p.Logger.Warn("waiting for Redis", "error", err)
	}
	for busy(err) {
		syncutil.Sleep(ctx, retryInterval)
		err = cmp.Or(ctx.Err(), p.control.use(ctx, p.readSettings))
	}
	if err != nil {
		p.control.close()
		return nil, err
	}
	p.RecordFromFile = false
	return p, nil
}

func (p *Proxy) servedByCoordd() bool {
	side, _ := p.gate.state()
	return side == move.Coordd
}

// Serve accepts clients until ShutdownDelay after ctx has ended. It then ends blocked commands,
// delivers the outstanding replies and releases the permit.
func (p *Proxy) Serve(ctx context.Context, listener net.Listener) error {
	tasks := []func(context.Context){p.watchPrimary, p.reloadSecrets}
	if !p.RedisOnly {
		tasks = append(tasks, p.keepPermit, p.watchBypass, p.confirmRevisions, p.runDryRuns,
			p.renewFindings)
	}
	return p.serve(ctx, listener, tasks...)
}

// serve runs the tasks until the last client has gone.
func (p *Proxy) serve(
	ctx context.Context, listener net.Listener, tasks ...func(context.Context),
) error {
	var background, clients sync.WaitGroup
	lasting, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer p.control.close()
	defer background.Wait()
	defer stop()
	background.Go(func() { p.pauses.Run(lasting, nil) })
	listener = p.pauses.Listen(listener)
	if p.TLS != nil {
		listener = tls.NewListener(listener, p.TLS)
	}
	for _, task := range tasks {
		background.Go(func() { task(lasting) })
	}
	defer func() {
		done := make(chan struct{})
		go func() {
			clients.Wait()
			close(done)
		}()
		p.stopClients(lasting, done)
	}()
	defer context.AfterFunc(ctx, func() {
		p.draining.Store(true)
		p.Logger.Info("stopping", "delay", p.ShutdownDelay)
		syncutil.Sleep(lasting, p.ShutdownDelay)
		_ = listener.Close()
	})()
	for {
		accepted, err := listener.Accept()
		switch {
		case errors.Is(err, net.ErrClosed) && ctx.Err() != nil:
			return nil
		case errors.Is(err, net.ErrClosed):
			return fmt.Errorf("accept clients: %w", err)
		case err != nil: // as when there are no file descriptors left
			p.Logger.Warn("cannot accept a client", "error", err)
			syncutil.Sleep(lasting, retryInterval)
			continue
		}
		c := newConnection(lasting, p, accepted)
		p.register(c, true)
		clients.Go(func() {
			defer p.register(c, false)
			c.serve()
		})
	}
}

func (p *Proxy) register(c *connection, open bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if open {
		p.connections[c] = true
	} else {
		delete(p.connections, c)
	}
	p.metrics.connections.Set(float64(len(p.connections)))
}

func (p *Proxy) eachConnection(do func(*connection)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for c := range p.connections {
		do(c)
	}
}

// retryInterval is the pause before a failed background task starts again.
const retryInterval = 100 * time.Millisecond
