package movecmd

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/endpoint"
	"github.com/coordd/coordd/cmd/coordd/internal/move"
	"github.com/coordd/coordd/cmd/coordd/internal/move/proxy"
	"github.com/coordd/coordd/cmd/coordd/internal/move/redisacl"
	"github.com/coordd/coordd/cmd/coordd/internal/remote"
	"github.com/coordd/coordd/internal/options"
	"github.com/coordd/coordd/internal/pathcheck"
	"github.com/coordd/coordd/transport/resp/wire"
)

// ProxyCommand describes coordd proxy.
var ProxyCommand = options.Command{
	Name:    "proxy",
	Summary: "stand in front of Redis while its locks move to coordd",
	Usage:   []string{"NAME [--listen HOST:PORT] [flags]"},
	Details: `The proxy sends requests on the names of the move NAME to the service that serves them,
and everything else to Redis. Run one beside each program, or several behind a load balancer.
Requests on other names do not depend on coordd. With --record-file, neither does a restart, as long
as Redis has the proxies' copy of the move's record.

Beyond loopback, --listen needs TLS, and Redis's passwords or client certificates. --insecure waives
both. --listen-http is exempt.

Clients authenticate with their Redis credentials, which the proxy also presents to coordd unless
--coordd-user is given. --user and --redis-user are the proxy's own users. Password files and
certificates are read again when they change.

After SIGTERM, /readyz fails while the proxy serves for --shutdown-delay. It then ends blocked
commands, delivers all outstanding replies, and exits.`,
	Examples: []options.Example{
		{Line: "coordd proxy shop --listen 127.0.0.1:6379", Says: "serve programs on this machine"},
	},
}

// proxyFlags is the command line of "coordd proxy".
type proxyFlags struct {
	where                      remote.Flags
	redis                      redisFlags
	log                        cli.LogFlags
	listen, httpAddr           options.Address
	cert, key, recordFile      string
	coorddUser, coorddPassword options.Text
	permitTTL, permitWait      options.Duration

	shutdownDelay, shutdownTimeout                      options.Duration
	clientAuthority                                     string
	passwordFile, redisPasswordFile, coorddPasswordFile string
	shareRedisCert, ignoreRedisACL, redisOnly, insecure bool
}

func (f *proxyFlags) declare(set *options.Set) {
	f.where.Declare(set)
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
	set.BoolVar(&f.insecure, "insecure", false,
		"listen beyond loopback without TLS or authentication, in a trusted network")
	set.StringVar(&f.recordFile, "record-file", "",
		"file in which to keep the move's prefixes, so that the proxy can start without coordd; "+
			"it may be a read-only copy of coordd move status NAME --json")
	set.Var(&f.coorddUser, "coordd-user",
		"user at coordd for all clients that Redis has accepted, instead of their own")
	set.Var(&f.coorddPassword, "coordd-password", "password of that user")
	set.Variable("coordd-user", "COORDD_PROXY_USER")
	set.Variable("coordd-password", "COORDD_PROXY_PASSWORD")
	set.Var(&f.permitTTL, "permit-ttl",
		"how long the proxy serves moved names without contact to coordd, and delays a switch if it dies")
	set.Var(&f.permitWait, "permit-wait",
		"how long a request on a moved name waits for a switch or for coordd before it gets LOADING")
	f.shutdownDelay = options.Duration{AtMost: time.Hour, AllowNothing: true}
	f.shutdownTimeout = options.Duration{
		Value: 15 * time.Second, AtLeast: time.Second, AtMost: time.Hour,
	}
	set.Var(&f.shutdownDelay, "shutdown-delay",
		"how long a stopping proxy reports that it is not ready before it closes its port")
	set.Var(&f.shutdownTimeout, "shutdown-timeout", "how long it then waits for outstanding replies")
	set.StringVar(&f.clientAuthority, "listen-tls-client-ca", "",
		"file with CA certificates (PEM); clients must present a certificate from one of them")
	set.BoolVar(&f.shareRedisCert, "share-redis-cert", false,
		"present --redis-tls-cert to Redis also for clients that have shown no certificate")
	set.StringVar(&f.passwordFile, "password-file", "", "file with the password of --user")
	set.StringVar(&f.redisPasswordFile, "redis-password-file", "",
		"file with the password or IAM token of --redis-user")
	set.StringVar(&f.coorddPasswordFile, "coordd-password-file", "",
		"file with the password of --coordd-user")
	set.Path("record-file", pathcheck.Output)
	set.Variable("coordd-password-file", "COORDD_PROXY_PASSWORD_FILE")
	set.BoolVar(&f.ignoreRedisACL, "ignore-redis-acl", false,
		"do not apply the permissions of Redis users to the names that coordd serves")
	set.BoolVar(&f.redisOnly, "redis-only", false, "send all requests to Redis, after coordd is "+
		"lost; unsafe until all other proxies have stopped and their locks have expired")
	set.Group("Clients", "listen", "listen-tls-cert FILE", "listen-tls-key FILE",
		"listen-tls-client-ca FILE", "insecure", "share-redis-cert", "ignore-redis-acl",
		"coordd-user", "coordd-password", "coordd-password-file FILE")
	set.Group("Password files of the proxy", "password-file FILE", "redis-password-file FILE")
	set.Group("Outages and restarts", "record-file FILE", "permit-ttl", "permit-wait", "redis-only",
		"shutdown-delay", "shutdown-timeout")
}

// RunProxy runs coordd proxy.
func RunProxy(ctx context.Context, env *cli.Env, arguments []string) error {
	set, flags := options.New(ProxyCommand), new(proxyFlags)
	flags.declare(set)
	words, done, err := env.Parse(set, arguments)
	switch {
	case done || err != nil:
		return err
	case len(words) != 1 || words[0] == "":
		return options.Usagef("coordd proxy needs the name of one move; see coordd proxy --help")
	case flags.coorddUser.Value != "" && flags.coorddPassword.Value+flags.coorddPasswordFile == "":
		return options.Configf("--coordd-user needs --coordd-password or COORDD_PROXY_PASSWORD")
	}
	serverTLS, err := flags.serverTLS()
	if err != nil {
		return err
	}
	p, err := flags.newProxy(ctx, env, words[0], true)
	if errors.Is(err, proxy.ErrNoCopy) { // the cluster may only have been slow
		noCopy := err
		if p, err = flags.newProxy(ctx, env, words[0], false); err != nil {
			err = fmt.Errorf("%w; --record-file may be outdated, and %w. Start coordd, or see "+
				"--redis-only if it is lost", err, noCopy)
		}
	}
	if err != nil {
		return err
	}
	p.TLS = serverTLS
	listener, err := net.Listen("tcp", string(flags.listen))
	if err != nil {
		return cli.Fail(cli.ExitCannotCreate, fmt.Errorf("--listen: %w", err))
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
	fmt.Fprintf(env.Stdout, "proxy for %s is listening on %s\n", p.Record.Name, listener.Addr())
	defer context.AfterFunc(ctx, func() {
		cli.ExtendStopTimeout(p.ShutdownDelay + p.ShutdownTimeout)
	})()
	return p.Serve(ctx, listener)
}

// newProxy returns a proxy that does not listen yet. Without useFile, it needs coordd.
func (f *proxyFlags) newProxy(
	ctx context.Context, env *cli.Env, name string, useFile bool,
) (*proxy.Proxy, error) {
	config, err := f.config(ctx, env, name, useFile)
	if err == nil {
		err = f.checkAuthentication(ctx, config.ClientRedis, config.Redis)
	}
	if err != nil {
		return nil, err
	}
	return proxy.New(ctx, config)
}

func (f *proxyFlags) config(
	ctx context.Context, env *cli.Env, name string, useFile bool,
) (config proxy.Config, err error) {
	password, err := proxy.NewSecret(f.where.Password.Value, f.passwordFile)
	redisPassword, redisErr := proxy.NewSecret("", f.redisPasswordFile)
	coorddPassword, coorddErr := proxy.NewSecret(f.coorddPassword.Value, f.coorddPasswordFile)
	if err := cmp.Or(err, redisErr, coorddErr); err != nil {
		return config, options.Configf("a password file cannot be used: %v", err)
	}
	f.where.Password.Value = password.Get()
	own, err := f.where.DialOptions(0)
	if err != nil {
		return config, err
	}
	if password.Get() == "" { // it may come from a URL
		password, _ = proxy.NewSecret(own.Password, "") // only a file can fail
	}
	host, _ := os.Hostname()
	config = proxy.Config{
		// Containers repeat both the host name and the process ID.
		ID: fmt.Sprintf("%.100s-%.4s", strings.Join(strings.Fields(host), "-"),
			strings.ToLower(rand.Text())),
		Cluster: client.Options{
			Endpoints: f.where.Endpoints.Values, Username: own.User, Password: own.Password,
			TLS: own.TLS, Name: "coordd-proxy",
		},
		CoorddUser: f.coorddUser.Value, CoorddPassword: coorddPassword,
		ClusterPassword: password, RedisPassword: redisPassword,
		IgnoreRedisACL: f.ignoreRedisACL, RedisOnly: f.redisOnly,
		ShutdownDelay: f.shutdownDelay.Value, ShutdownTimeout: f.shutdownTimeout.Value,
		PermitTTL: f.permitTTL.Value, PermitWait: f.permitWait.Value,
	}
	if config.Logger, err = f.log.Logger(env); err != nil {
		return config, err
	}
	config.Logger = config.Logger.With("move", name, "proxy", config.ID)
	config.Record, config.RecordFromFile, err = f.record(ctx, name, config.Cluster, useFile)
	if err != nil {
		return config, err
	}
	logger := config.Logger
	if f.recordFile != "" && !f.redisOnly {
		config.SaveRecord = func(record move.Record) {
			if err := proxy.SaveRecord(f.recordFile, record); err != nil {
				logger.Warn("--record-file is outdated and cannot be written", "error", err)
			}
		}
		config.SaveRecord(config.Record)
	}
	if config.Redis, err = f.redis.serverOf(config.Record); err != nil {
		return config, err
	}
	config.ClientRedis, err = f.clientRedis(ctx, config.Redis)
	return config, err
}

// clientRedis returns how the connections of clients reach Redis. They get the proxy's certificate
// only if they have shown one themselves, or the operator has said so.
func (f *proxyFlags) clientRedis(ctx context.Context, own move.Server) (move.Server, error) {
	server := move.Server{Address: own.Address, TLS: own.TLS}
	if f.redis.cert == "" || f.clientAuthority != "" || f.shareRedisCert {
		return server, nil
	}
	answers := func(s move.Server) bool {
		conn, err := s.Dial(ctx, wire.RESP2)
		if err == nil {
			_ = conn.Close()
		}
		return err == nil || move.Refused(err)
	}
	anonymous := move.Server{Address: own.Address, TLS: own.TLS.Clone()}
	anonymous.TLS.GetClientCertificate = nil
	if answers(server) && !answers(anonymous) {
		return server, options.Configf("Redis requires client certificates, but the proxy would admit " +
			"clients without one; give --listen-tls-client-ca, or --share-redis-cert if only trusted " +
			"programs can reach the proxy")
	}
	return anonymous, nil
}

// record reads the move from the cluster, or from --record-file if the cluster is unreachable.
func (f *proxyFlags) record(
	ctx context.Context, name string, settings client.Options, useFile bool,
) (record move.Record, fromFile bool, err error) {
	record, fileErr := proxy.LoadRecord(f.recordFile, name)
	switch {
	case f.redisOnly && fileErr != nil && f.redis.url.Value == "":
		return record, false, options.Configf("--redis-only needs --redis or a valid --record-file")
	case f.redisOnly:
		return move.Record{Name: name, Redis: record.Redis}, false, nil
	case fileErr == nil && useFile:
		return proxy.StartRecord(ctx, settings, record)
	}
	cluster, err := f.where.Connect(ctx, "coordd-proxy")
	if err == nil {
		defer func() { _ = cluster.Close() }()
		record, err = move.Read(ctx, cluster, name)
		err = remote.ClusterFailure(err)
	}
	if f.recordFile == "" || fileErr == nil {
		return record, false, err
	}
	if err != nil {
		return record, false, fmt.Errorf("%w; --record-file cannot be used either: %w", err, fileErr)
	}
	if err := proxy.SaveRecord(f.recordFile, record); err != nil {
		return record, false, cli.Fail(cli.ExitCannotCreate, fmt.Errorf("--record-file: %w", err))
	}
	return record, false, nil
}

// serverTLS returns nil if clients connect without TLS.
func (f *proxyFlags) serverTLS() (*tls.Config, error) {
	var config *tls.Config
	if f.cert != "" || f.key != "" || f.clientAuthority != "" {
		trusted, err := endpoint.ClientTLS(f.clientAuthority, "", "")
		if err != nil {
			return nil, options.Configf("--listen-tls-client-ca: %v", err)
		}
		if config, err = proxy.ServerTLS(f.cert, f.key, trusted.RootCAs); err != nil {
			return nil, options.Configf("--listen-tls-cert and --listen-tls-key: %v", err)
		}
	}
	if config == nil && f.needsProtection() {
		return nil, options.Configf("--listen %s is reachable beyond loopback, so the clients' "+
			"passwords and data would travel unencrypted; give --listen-tls-cert and --listen-tls-key, "+
			"or --insecure (COORDD_INSECURE=true) in a trusted network", f.listen)
	}
	return config, nil
}

// needsProtection reports whether other machines can reach the proxy, and are not trusted.
func (f *proxyFlags) needsProtection() bool {
	host, _, _ := net.SplitHostPort(string(f.listen)) // an invalid address has no loopback host
	return !f.insecure && !strings.EqualFold(host, "localhost") && !net.ParseIP(host).IsLoopback()
}

// checkAuthentication refuses to admit every client from the network. The proxy leaves logins to
// Redis, and would carry clients past the firewall that protects a Redis without a password.
func (f *proxyFlags) checkAuthentication(ctx context.Context, redis, own move.Server) error {
	if !f.needsProtection() || f.clientAuthority != "" || f.shareRedisCert {
		return nil
	}
	conn, err := redis.Dial(ctx, wire.RESP2)
	if err == nil {
		_, err = conn.Do(ctx, "PING")
		_ = conn.Close()
	}
	switch {
	case move.Refused(err):
		return nil
	case err != nil:
		return fmt.Errorf("check whether Redis requires a password: %w", err)
	case !f.ignoreRedisACL && defaultUserOnlyMonitors(ctx, own):
		return nil // the proxy applies these permissions to the moved names too
	}
	return options.Configf("--listen %s is reachable beyond loopback, and Redis needs no password, "+
		"so the proxy would admit every client; give Redis a password, or the proxy "+
		"--listen-tls-client-ca, or --insecure (COORDD_INSECURE=true) in a trusted network", f.listen)
}

// defaultUserOnlyMonitors reports false if Redis does not show its users, because the proxy could
// then not apply their permissions.
func defaultUserOnlyMonitors(ctx context.Context, redis move.Server) bool {
	conn, err := redis.Dial(ctx, wire.RESP2)
	if err != nil {
		return false
	}
	defer func() { _ = conn.Close() }()
	list, err := conn.Do(ctx, "ACL", "LIST")
	if err != nil {
		return false
	}
	category := func(name string) ([]string, error) {
		reply, err := conn.Do(ctx, "ACL", "CAT", name)
		return move.Texts(reply), err
	}
	users, err := redisacl.Parse(move.Texts(list), redis.Database, category)
	return err == nil && users["default"].OnlyMonitors()
}
