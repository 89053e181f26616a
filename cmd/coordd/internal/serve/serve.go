package serve

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/internal/options"
	"github.com/coordd/coordd/internal/resources"
)

// Command describes coordd serve.
var Command = options.Command{
	Name:    "serve",
	Summary: "run one node",
	Usage:   []string{"--data-dir DIR [flags]"},
	Details: `Runs until SIGINT or SIGTERM, then transfers leadership, finishes requests and stops.
Reloads users, certificates and gossip keys on SIGHUP, and within a minute of a change.
Flags override environment variables, which override the config file.
Listening beyond loopback requires users, certificates or --insecure.`,
	Examples: []options.Example{
		{Line: "coordd serve --data-dir ./n1 --bootstrap-expect 1",
			Says: "a single-node cluster, for testing"},
		{Line: "coordd serve --config /etc/coordd/coordd.toml", Says: "all settings from a file"},
		{Line: "coordd serve --data-dir ./n4 --join 127.0.0.1:7680",
			Says: "a node that waits for coordd members add"},
	},
}

// Run runs coordd serve until ctx ends or the node fails.
func Run(ctx context.Context, env *cli.Env, arguments []string) error {
	hangups := notifyHangups()
	set := options.New(Command)
	flags := declareServe(set)
	if done, err := env.ParseFlags(set, arguments); done || err != nil {
		return err
	}
	if err := flags.complete(set); err != nil {
		return err
	}
	logger, err := flags.logs.Logger(env.Stderr)
	if err != nil {
		return err
	}
	if !flags.awaitNames(ctx, logger) {
		return nil
	}
	p, err := flags.plan(logger)
	if err != nil {
		return err
	}
	p.limitResources(flags.maxStateMemory.Value, 1)
	resources.TuneGC(p.node.MaxStateMemory, p.maxStateBytes)
	node, err := start(p)
	if err != nil {
		return err
	}
	reread := func() (*serveFlags, error) { return readServeFlags(env, arguments) }
	reloads := newReloader(flags, reread, p.access, node, logger)
	node.redis.SetUserStore(usersStore{reloads})
	go reloads.run(ctx, hangups)
	report := &serveReport{env, flags.asJSON}
	report.listening(p, node)
	return waitAndStop(ctx, node, report, flags.shutdownDelay.Value)
}

// complete applies the config file and validates the combined settings.
func (f *serveFlags) complete(set *options.Set) error {
	if f.config != "" {
		if err := set.ApplyFile(f.config); err != nil {
			return err
		}
	}
	f.warnings = append(set.MisspeltVariables(os.Environ()), set.Warnings...)
	return f.check()
}

// readServeFlags reads the settings again, for a reload.
func readServeFlags(env *cli.Env, arguments []string) (*serveFlags, error) {
	set := options.New(Command)
	flags := declareServe(set)
	if _, err := set.Parse(arguments, env.Getenv); err != nil {
		return nil, err
	}
	return flags, flags.complete(set)
}

// plan reads the files that the flags name and binds the client ports.
func (f *serveFlags) plan(logger *slog.Logger) (plan, error) {
	access, err := f.access()
	if err != nil {
		return plan{}, err
	}
	if err := f.checkExposure(access); err != nil {
		return plan{}, err
	}
	f.warn(logger)
	if err := probe("--peer-addr", f.peerAddr.Value, false); err != nil {
		return plan{}, err
	}
	if f.gossipAddr.Value != off {
		if err := probe("--gossip-addr", f.gossipAddr.Value, true); err != nil {
			return plan{}, err
		}
	}
	p := plan{
		access: &liveAccess{}, certificates: f.certificates, sameOwner: f.sameOwners(),
		logger: logger, allowFlush: f.allowFlush, replicaRole: f.replicaRole,
		maxStateBytes: int64(min(uint64(f.maxStateBytes), math.MaxInt64)),
		allowedHosts:  f.browserHosts(), sentinelAuth: f.sentinelAuth,
	}
	p.access.current.Store(&access)
	if p.redis, err = listen("--redis-addr", f.redisAddr.Value); err != nil {
		return plan{}, err
	}
	if f.redlockAddr.Value != off {
		if p.redlock, err = listen("--redlock-endpoints", f.redlockAddr.Value); err != nil {
			p.close()
			return plan{}, err
		}
	}
	httpAddress := ""
	if f.httpAddr.Value != off {
		if p.http, err = listen("--http-addr", f.httpAddr.Value); err != nil {
			p.close()
			return plan{}, err
		}
		httpAddress = p.http.Addr().String()
	}
	if p.node, err = f.nodeConfig(p.redis.Addr().String(), httpAddress); err != nil {
		p.close()
		return plan{}, err
	}
	return p, nil
}

// waitAndStop waits for readiness, and then for a signal or a failure. A signal stops the node
// gracefully. A failed node might never finish stopping, so the process just exits.
func waitAndStop(
	ctx context.Context, node *instance, report *serveReport, delay time.Duration,
) error {
	err := node.waitReady(ctx, report.waiting)
	if err == nil {
		report.ready(node)
		select {
		case <-ctx.Done():
		case err = <-node.failed:
		}
	}
	if err != nil && !errors.Is(err, context.Canceled) {
		return err
	}
	report.stopping()
	if err := node.drain(delay); err != nil {
		return err
	}
	graceful, cancel := context.WithTimeout(context.Background(), StopTimeout)
	defer cancel()
	if err := node.stop(graceful); err != nil {
		return fmt.Errorf("the node did not stop cleanly; no acknowledged write is lost: %w", err)
	}
	return nil
}

// serveReport prints the node's progress to stdout.
type serveReport struct {
	env    *cli.Env
	asJSON bool
}

// listeningLine is the first line of --json.
type listeningLine struct {
	Event   string `json:"event"`
	NodeID  string `json:"node_id"`
	Redis   string `json:"redis_address"`
	HTTP    string `json:"http_address,omitempty"`
	Peer    string `json:"peer_address"`
	Gossip  string `json:"gossip_address,omitempty"`
	DataDir string `json:"data_dir"`
}

func (r *serveReport) listening(p plan, node *instance) {
	line := listeningLine{
		Event: "listening", NodeID: node.node.Status().NodeID, Redis: node.redisAddress,
		HTTP: node.httpAddress, Peer: node.node.PeerAddr(), Gossip: node.node.GossipAddr(),
		DataDir: p.node.DataDir,
	}
	if r.asJSON {
		r.json(line)
		return
	}
	fmt.Fprintf(r.env.Stdout, "coordd node %s, data in %s\n", line.NodeID, line.DataDir)
	for _, row := range [][2]string{
		{"redis", line.Redis}, {"http", line.HTTP}, {"peer", line.Peer}, {"gossip", line.Gossip},
	} {
		fmt.Fprintf(r.env.Stdout, "  %-7s %s\n", row[0], cmp.Or(row[1], off))
	}
	if p.http != nil {
		scheme := "http"
		if p.access.httpTLS() != nil {
			scheme = "https"
		}
		// Use the advertised address, because a wildcard address cannot be dialed.
		fmt.Fprintf(r.env.Stdout, "  %-7s %s://%s/\n", "console", scheme, p.node.HTTPAdvertise)
	}
}

func (r *serveReport) waiting(reason string) {
	if !r.asJSON {
		fmt.Fprintf(r.env.Stdout, "not ready yet: %s\n", reason)
	}
}

func (r *serveReport) ready(node *instance) {
	status := node.Status()
	if r.asJSON {
		r.json(map[string]string{
			"event": "ready", "node_id": status.NodeID, "cluster_id": status.ClusterID,
		})
		return
	}
	fmt.Fprintf(r.env.Stdout, "ready: cluster %s, leader %s\n", status.ClusterName, status.LeaderID)
}

func (r *serveReport) stopping() {
	if !r.asJSON {
		fmt.Fprintln(r.env.Stdout, "stopping")
	}
}

// json writes one line. A closed stdout must not stop the node.
func (r *serveReport) json(line any) {
	_ = json.NewEncoder(r.env.Stdout).Encode(line)
}
