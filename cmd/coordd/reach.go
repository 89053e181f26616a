package main

import (
	"context"
	"crypto/tls"
	"strings"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/endpoint"
	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/options"
	"github.com/coordd/coordd/transport/resp/wire"
)

// reach is the flags of every subcommand that talks to a cluster.
type reach struct {
	endpoints options.List
	user      options.Text
	password  options.Text
	useTLS    bool
	authority string
	cert, key string
}

// declare adds the flags to a set.
func (r *reach) declare(set *options.Set) {
	set.Environment = true
	r.endpoints = options.List{Values: endpoint.Default, Check: options.CheckAddress, Placeholder: "HOST:PORT,…"}
	r.password = options.Text{Hidden: true, Placeholder: "PASSWORD"}
	r.user = options.Text{Placeholder: "NAME"}
	set.Var(&r.endpoints, "endpoints", "Redis ports of the cluster; the next is tried when one does not answer")
	set.Var(&r.user, "user", "user name")
	set.Var(&r.password, "password",
		"password; prefer the environment variable, because other users can see arguments")
	set.BoolVar(&r.useTLS, "tls", false, "use TLS with the system's trusted CAs")
	set.StringVar(&r.authority, "tls-ca", "",
		"file with the CA certificates to trust (PEM); implies --tls")
	set.StringVar(&r.cert, "tls-cert", "",
		"file with the client certificate, if the cluster requires one; implies --tls")
	set.StringVar(&r.key, "tls-key", "", "file with the private key of --tls-cert")
	// The usual names would be those of the server's certificate, which a client on the same machine must not take for its own.
	set.Variable("tls-cert", "COORDD_CLIENT_CERT")
	set.Variable("tls-key", "COORDD_CLIENT_KEY")
	set.Group("Connection", "endpoints", "user", "password", "tls", "tls-ca FILE", "tls-cert FILE",
		"tls-key FILE")
}

// dialOptions turns the flags into what package endpoint wants.
func (r *reach) dialOptions(database int) (endpoint.Options, error) {
	if r.user.Value != "" && r.password.Value == "" {
		return endpoint.Options{}, options.Configf("--user %s needs a password: give --password or COORDD_PASSWORD", r.user.Value)
	}
	var config *tls.Config
	if r.useTLS || r.authority != "" || r.cert != "" || r.key != "" {
		var err error
		if config, err = endpoint.ClientTLS(r.authority, r.cert, r.key); err != nil {
			return endpoint.Options{}, options.Configf("%v", err)
		}
	}
	return endpoint.Options{User: r.user.Value, Password: r.password.Value, TLS: config, Database: database}, nil
}

// dial connects to the first endpoint that answers.
func (r *reach) dial(ctx context.Context) (*endpoint.Conn, error) {
	dialOptions, err := r.dialOptions(0)
	if err != nil {
		return nil, err
	}
	return endpoint.DialAny(ctx, r.endpoints.Values, dialOptions)
}

// do sends one command to the first endpoint that answers. An error reply is returned as an error.
func (r *reach) do(ctx context.Context, request ...string) (wire.Value, error) {
	conn, err := r.dial(ctx)
	if err != nil {
		return wire.Value{}, err
	}
	defer func() { _ = conn.Close() }()
	reply, err := conn.Do(ctx, request...)
	if err == nil && reply.Err() != nil {
		err = replyFailure(reply.Err())
	}
	return reply, err
}

// replyFailure turns an error reply into an error with its exit code: without a leader there is no cluster to be had, and having too
// much to do is a bad moment; nothing was done in either. Everything else is a refusal.
func replyFailure(reply error) error {
	switch prefix, _, _ := strings.Cut(reply.Error(), " "); prefix {
	case command.CodeNoLeader.Prefix():
		return cli.Fail(cli.ExitUnreachable, reply)
	case command.CodeBusy.Prefix():
		return cli.Fail(cli.ExitTemporary, reply)
	}
	return cli.Fail(cli.ExitFailure, reply)
}
