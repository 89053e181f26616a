package serve

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/BurntSushi/toml"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/table"
	"github.com/coordd/coordd/embedded"
	"github.com/coordd/coordd/internal/options"
	"github.com/coordd/coordd/internal/pathcheck"
)

// HealthCommand describes coordd health.
var HealthCommand = options.Command{
	Name:    "health",
	Summary: "check the node on this machine or in this container",
	Usage:   []string{"[flags]"},
	Details: `The exit code is 0 if the node answers, even without a quorum, and 1 if it is frozen
or not running. It needs no password and no shell, so it can be a container's health check.

It finds the HTTP port as coordd serve does, in the environment and in --config. Without either,
it reads ` + packageConfig + ` if that exists.

With --ready, the node must also be able to serve clients. Never let a platform replace nodes
that fail that check: all of them fail it while the cluster has no quorum.

With --ready-file, the check fails until it has found the node ready once. It then creates that
file, and passes without a quorum while the file exists. Keep the file on the node's volume.`,
	Examples: []options.Example{
		{Line: "coordd health", Says: "is the node alive?"},
		{Line: "coordd health --ready", Says: "can it serve?"},
	},
}

const (
	// packageConfig is where the package and coordd init put a node's config file.
	packageConfig      = "/etc/coordd/coordd.toml"
	defaultHTTPAddress = "127.0.0.1:7480"
	// healthTimeout is below the default of 5 s after which ECS ends a check.
	healthTimeout  = 4 * time.Second
	maxReasonBytes = 4 << 10
	maxConfigBytes = 1 << 20
)

// RunHealth runs coordd health.
func RunHealth(ctx context.Context, env *cli.Env, arguments []string) error {
	set := options.New(HealthCommand)
	ready := set.Bool("ready", false, "also fail unless the node can serve clients")
	readyFile := set.String("ready-file", "", "fail until the node has been ready once, and record "+
		"that in this file")
	config := set.String("config", "", "config file of the node")
	address := set.String("http-addr", "", "address of the node's HTTP port; the default is that of "+
		"its settings")
	timeout := options.Duration{Value: healthTimeout, AtLeast: time.Millisecond, AtMost: time.Hour}
	set.Var(&timeout, "timeout", "how long to wait for the answer")
	set.Environment = true
	set.WithoutVariables("ready", "timeout")
	set.Path("config", pathcheck.Credential)
	set.Path("ready-file", pathcheck.Output)
	if err := refuseMisplacedBundle(set, env, arguments); err != nil {
		return err
	}
	done, err := env.ParseFlags(set, arguments)
	if done || err != nil {
		return err
	}
	if *address == "" {
		if *address, err = configuredHTTPAddress(env.Getenv, *config); err != nil {
			return err
		}
	}
	target, err := localAddress(*address)
	if err != nil {
		return err
	}
	awaitsFirstReady := false
	if *readyFile != "" {
		_, err := os.Stat(*readyFile)
		awaitsFirstReady = err != nil
	}
	path := "/livez"
	if *ready || awaitsFirstReady {
		path = "/readyz"
	}
	ctx, cancel := context.WithTimeout(ctx, timeout.Value)
	defer cancel()
	if err := askHealth(ctx, target, path); errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("the node at %s did not answer within %s", target, timeout.Value)
	} else if err != nil {
		return fmt.Errorf("the node at %s: %w", target, err)
	}
	if awaitsFirstReady {
		if err := os.WriteFile(*readyFile, nil, 0o600); err != nil {
			return fmt.Errorf("the node is ready, but --ready-file cannot be written: %w", err)
		}
	}
	_, err = fmt.Fprintln(env.Stdout, "ok")
	return err
}

// configuredHTTPAddress returns the setting http-addr. It ignores all other settings, so that a
// mistake that would prevent the next start does not make a platform end the running node.
func configuredHTTPAddress(getenv func(string) string, file string) (string, error) {
	_, values, err := readBundle(getenv, file)
	if err != nil {
		return "", err
	}
	if _, err := os.Stat(packageConfig); err == nil && values == nil && file == "" {
		file = packageConfig
	}
	if file != "" {
		text, err := options.ReadText(file, maxConfigBytes)
		if err != nil {
			return "", options.Configf("the config file cannot be read, so give --http-addr: %v", err)
		}
		if _, err := toml.Decode(text, &values); err != nil { // the error may quote a key
			return "", options.Configf("%s is not valid TOML; see coordd config check", file)
		}
	}
	if address, _ := values["http-addr"].(string); address != "" {
		return address, nil
	}
	return defaultHTTPAddress, nil
}

// localAddress returns the address at which this machine reaches a listener.
func localAddress(listen string) (string, error) {
	if listen == embedded.Off {
		return "", options.Configf("coordd health needs the node's HTTP port, but http-addr is off")
	}
	host, port, err := net.SplitHostPort(listen)
	if err != nil {
		return "", options.Configf("http-addr must be HOST:PORT")
	}
	// Go's wildcard listeners accept IPv4 too, which a container is more likely to have.
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = "127.0.0.1"
	}
	return net.JoinHostPort(host, port), nil
}

// askHealth requests a path, with TLS if the port has it. It tries TLS first, because a port with
// TLS would log every plain request.
func askHealth(ctx context.Context, address, path string) error {
	response, err := get(ctx, url.URL{Scheme: "https", Host: address, Path: path})
	if _, plain := errors.AsType[tls.RecordHeaderError](err); plain {
		response, err = get(ctx, url.URL{Scheme: "http", Host: address, Path: path})
	}
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode == http.StatusOK {
		return nil
	}
	reason, _ := io.ReadAll(io.LimitReader(response.Body, maxReasonBytes))
	return fmt.Errorf("%s: %s", response.Status, table.Printable(strings.TrimSpace(string(reason))))
}

func get(ctx context.Context, target url.URL) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, target.String(), nil)
	if err != nil {
		return nil, err
	}
	// The request has no secret, and the certificate need not name the local address. An expired one
	// must not make a platform erase the node either.
	config := &tls.Config{InsecureSkipVerify: true, MinVersion: tls.VersionTLS12}
	return (&http.Transport{TLSClientConfig: config, DisableKeepAlives: true}).RoundTrip(request)
}
