package proxy

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/move"
)

// Config holds the settings of a proxy.
type Config struct {
	Record move.Record
	// ID names this process to operators. It must be unique and have no spaces.
	ID string
	// Redis has the proxy's own credentials. Clients authenticate with theirs.
	Redis move.Server
	// Cluster has the addresses of coordd and the proxy's own credentials.
	Cluster client.Options
	// CoorddUser and CoorddPassword, if set, replace the clients' credentials at coordd.
	CoorddUser, CoorddPassword string
	// PermitTTL is the TTL of the proxy's session. A dead proxy blocks switches for this long.
	PermitTTL time.Duration
	// PermitWait is how long a request on a moved name waits for a permit.
	PermitWait time.Duration
	Logger     *slog.Logger
}

// Proxy serves the clients of one move.
type Proxy struct {
	Config
	prefixes *prefixSet
	gate     gate
	control  *control
	scripts  scriptCache
	observed *observations
	metrics  *metrics
	// endpoint is the index of the coordd node that new connections try first.
	endpoint atomic.Int64
	// credentials has the users and passwords that coordd has accepted, or is being asked about.
	credentials sync.Map

	mu          sync.Mutex
	connections map[*connection]bool
}

// New checks that Redis is reachable and supported. It does not need coordd.
func New(ctx context.Context, config Config) (*Proxy, error) {
	config.Redis.Name = config.Record.Label() + "control"
	p := &Proxy{
		Config: config, prefixes: newPrefixSet(config.Record.Prefixes),
		observed: newObservations(), connections: map[*connection]bool{},
	}
	p.gate.close("coordd has not been reached yet")
	p.metrics = newMetrics(p)
	var err error
	p.control, err = newControl(ctx, config.Redis)
	return p, err
}

// Serve accepts clients until ctx ends. It then lets outstanding requests finish and releases the
// permit.
func (p *Proxy) Serve(ctx context.Context, listener net.Listener) error {
	var background, clients sync.WaitGroup
	lasting, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer background.Wait()
	defer stop()
	background.Go(func() { p.keepPermit(lasting) })
	background.Go(func() { p.watchPrimary(lasting) })
	background.Go(func() { p.watchBypass(lasting) })

	defer clients.Wait()
	defer p.eachConnection((*connection).stopReading)
	defer context.AfterFunc(ctx, func() { _ = listener.Close() })()
	for {
		accepted, err := listener.Accept()
		switch {
		case ctx.Err() != nil:
			if err == nil {
				accepted.Close()
			}
			return nil
		case errors.Is(err, net.ErrClosed):
			return fmt.Errorf("accept clients: %w", err)
		case err != nil: // as when there are no file descriptors left
			p.Logger.Warn("cannot accept a client", "error", err)
			sleep(ctx, retryInterval)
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

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

// notify wakes the receiver of a channel with capacity 1, unless it is already due to wake.
func notify(wake chan<- struct{}) {
	select {
	case wake <- struct{}{}:
	default:
	}
}
