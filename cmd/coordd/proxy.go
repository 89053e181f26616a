package main

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/move"
	"github.com/coordd/coordd/cmd/coordd/internal/move/proxy"
	"github.com/coordd/coordd/internal/options"
)

var proxyCommand = options.Command{
	Name:    "proxy",
	Summary: "stand in front of Redis while its locks move to coordd",
	Usage:   []string{"NAME [--listen HOST:PORT] [flags]"},
	Details: `The proxy sends requests on the names of the move NAME to the service that serves them,
and everything else to Redis. Run one beside each program, or several behind a load balancer.
Requests on other names do not depend on coordd. With --record-file, neither does a restart.

Clients authenticate with their Redis credentials, which the proxy also presents to coordd unless
--coordd-user is given. --user and --redis-user are the proxy's own users.`,
	Examples: []options.Example{
		{Line: "coordd proxy shop --listen 127.0.0.1:6379", Says: "serve programs on this machine"},
	},
}

// proxyFlags is the command line of "coordd proxy".
type proxyFlags struct {
	where                      reach
	redis                      redisFlags
	log                        cli.LogFlags
	listen, httpAddr           options.Address
	cert, key, recordFile      string
	coorddUser, coorddPassword options.Text
	permitTTL, permitWait      options.Duration
}

func (f *proxyFlags) declare(set *options.Set) {
	f.where.declare(set)
	f.redis.declare(set, "another address of the move's Redis primary")
	f.log.Declare(set, "info")
	f.listen = "127.0.0.1:6379"
	f.coorddUser = options.Text{Placeholder: "NAME"}
	f.coorddPassword = options.Text{Placeholder: "PASSWORD", Hidden: true}
	f.permitTTL = options.Duration{Value: 5 * time.Second, AtLeast: time.Second, AtMost: time.Minute}
	f.permitWait = options.Duration{
		Value: 2 * time.Second, AtLeast: 100 * time.Millisecond, AtMost: time.Minute,
	}
	set.Var(&f.listen, "listen", "address for Redis clients")
	set.Var(&f.httpAddr, "listen-http", "address for /livez, /readyz and /metrics; none by default")
	set.StringVar(&f.cert, "listen-tls-cert", "",
		"file with the certificate that clients see (PEM); it is read again when it changes")
	set.StringVar(&f.key, "listen-tls-key", "", "file with the key of that certificate")
	set.StringVar(&f.recordFile, "record-file", "",
		"file in which to keep the move's prefixes, so that the proxy can start without coordd")
	set.Var(&f.coorddUser, "coordd-user",
		"user at coordd for all clients that Redis has accepted, instead of their own")
	set.Var(&f.coorddPassword, "coordd-password", "password of that user")
	set.Variable("coordd-user", "COORDD_PROXY_USER")
	set.Variable("coordd-password", "COORDD_PROXY_PASSWORD")
	set.Var(&f.permitTTL, "permit-ttl",
		"how long the proxy serves moved names without contact to coordd, and delays a switch if it dies")
	set.Var(&f.permitWait, "permit-wait",
		"how long a request on a moved name waits for a switch or for coordd before it gets LOADING")
}

func runProxy(ctx context.Context, env *cli.Env, arguments []string) error {
	set, flags := options.New(proxyCommand), new(proxyFlags)
	flags.declare(set)
	words, done, err := env.Parse(set, arguments)
	switch {
	case done || err != nil:
		return err
	case len(words) != 1 || words[0] == "":
		return options.Usagef("coordd proxy needs the name of one move; see coordd proxy --help")
	case flags.coorddUser.Value != "" && flags.coorddPassword.Value == "":
		return options.Configf("--coordd-user needs --coordd-password or COORDD_PROXY_PASSWORD")
	}
	config, err := flags.config(ctx, env, words[0])
	if err != nil {
		return err
	}
	p, err := proxy.New(ctx, config)
	if err != nil {
		return err
	}
	listener, err := flags.listener()
	if err != nil {
		return err
	}
	defer func() { _ = listener.Close() }()
	if flags.httpAddr != "" {
		web, err := net.Listen("tcp", string(flags.httpAddr))
		if err != nil {
			return cli.Fail(cli.ExitCannotCreate, fmt.Errorf("--listen-http: %w", err))
		}
		server := &http.Server{Handler: p.Handler(), ReadHeaderTimeout: 10 * time.Second}
		defer func() { _ = server.Close() }()
		go func() { _ = server.Serve(web) }()
	}
	fmt.Fprintf(env.Stdout, "proxy for %s is listening on %s\n", config.Record.Name, listener.Addr())
	return p.Serve(ctx, listener)
}

func (f *proxyFlags) config(
	ctx context.Context, env *cli.Env, name string,
) (config proxy.Config, err error) {
	own, err := f.where.dialOptions(0)
	if err != nil {
		return config, err
	}
	host, _ := os.Hostname()
	config = proxy.Config{
		// Containers repeat both the host name and the process ID.
		ID: fmt.Sprintf("%.100s-%.4s", strings.Join(strings.Fields(host), "-"),
			strings.ToLower(rand.Text())),
		Cluster: client.Options{
			Endpoints: f.where.endpoints.Values, Username: own.User, Password: own.Password,
			TLS: own.TLS, Name: "coordd-proxy",
		},
		CoorddUser: f.coorddUser.Value, CoorddPassword: f.coorddPassword.Value,
		PermitTTL: f.permitTTL.Value, PermitWait: f.permitWait.Value,
	}
	if config.Logger, err = f.log.Logger(env.Stderr); err != nil {
		return config, err
	}
	config.Logger = config.Logger.With("move", name, "proxy", config.ID)
	if config.Record, err = f.record(ctx, name, config.Logger); err != nil {
		return config, err
	}
	config.Redis, err = f.redis.serverOf(config.Record)
	return config, err
}

// record reads the move from the cluster, or from --record-file if the cluster is unreachable. An
// outdated file is safe, because the proxy compares it with the cluster before it takes a permit.
func (f *proxyFlags) record(
	ctx context.Context, name string, logger *slog.Logger,
) (record move.Record, err error) {
	cluster, err := f.where.connect(ctx, "coordd-proxy")
	if err == nil {
		defer func() { _ = cluster.Close() }()
		record, err = move.Read(ctx, cluster, name)
		err = clusterFailure(err)
	}
	switch {
	case f.recordFile == "":
		return record, err
	case err == nil:
		return record, cli.Fail(cli.ExitCannotCreate, saveRecord(f.recordFile, record))
	case cli.ExitCode(err) != cli.ExitUnreachable:
		return record, err
	}
	saved, fileErr := os.ReadFile(f.recordFile)
	if fileErr == nil {
		fileErr = json.Unmarshal(saved, &record)
	}
	if fileErr == nil && (record.Name != name || slices.Contains(record.Prefixes, "")) {
		fileErr = errors.New("it does not describe this move")
	}
	if fileErr != nil {
		return record, fmt.Errorf("%w; --record-file cannot be used either: %w", err, fileErr)
	}
	logger.Warn("coordd is unreachable; starting with the saved record", "error", err)
	return record, nil
}

func saveRecord(path string, record move.Record) error {
	content, err := json.Marshal(record)
	if err == nil {
		err = os.WriteFile(path+".new", content, 0o600)
	}
	if err == nil {
		err = os.Rename(path+".new", path)
	}
	if err != nil {
		return fmt.Errorf("--record-file: %w", err)
	}
	return nil
}

func (f *proxyFlags) listener() (net.Listener, error) {
	var config *tls.Config
	if f.cert != "" || f.key != "" {
		var err error
		if config, err = proxy.ServerTLS(f.cert, f.key); err != nil {
			return nil, options.Configf("--listen-tls-cert and --listen-tls-key: %v", err)
		}
	}
	listener, err := net.Listen("tcp", string(f.listen))
	if err != nil {
		return nil, cli.Fail(cli.ExitCannotCreate, fmt.Errorf("--listen: %w", err))
	}
	if config != nil {
		listener = tls.NewListener(listener, config)
	}
	return listener, nil
}
