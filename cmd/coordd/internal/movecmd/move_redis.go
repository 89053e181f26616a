package movecmd

import (
	"cmp"
	"fmt"

	"github.com/coordd/coordd/cmd/coordd/internal/endpoint"
	"github.com/coordd/coordd/cmd/coordd/internal/move"
	"github.com/coordd/coordd/internal/options"
)

// redisFlags say how "coordd move" and "coordd proxy" reach Redis.
type redisFlags struct {
	url, user, password  options.Text
	authority, cert, key string
}

func (f *redisFlags) declare(set *options.Set, urlUsage string) {
	f.url = options.Text{Placeholder: "URL", Hidden: true}
	f.user = options.Text{Placeholder: "NAME"}
	f.password = options.Text{Placeholder: "PASSWORD", Hidden: true}
	set.Var(&f.url, "redis", urlUsage)
	set.Var(&f.user, "redis-user", "user name at Redis")
	set.Var(&f.password, "redis-password",
		"password at Redis; prefer the environment variable, because other users can see arguments")
	set.StringVar(&f.authority, "redis-tls-ca", "",
		"file with the CA certificates to trust for rediss:// (PEM); the system's by default")
	set.StringVar(&f.cert, "redis-tls-cert", "", "file with a client certificate for Redis")
	set.StringVar(&f.key, "redis-tls-key", "", "file with the key of that certificate")
	set.WithoutVariables("redis")
	set.Group("Connection to Redis", "redis", "redis-user", "redis-password",
		"redis-tls-ca FILE", "redis-tls-cert FILE", "redis-tls-key FILE")
}

// server combines a URL with the flags.
func (f *redisFlags) server(url string) (move.Server, error) {
	server, err := move.ParseURL(url)
	if err != nil {
		return server, options.Usagef("%v", err)
	}
	server.User = cmp.Or(server.User, f.user.Value)
	server.Password = cmp.Or(server.Password, f.password.Value)
	if server.TLS == nil && f.authority+f.cert+f.key != "" {
		return server, options.Configf("the --redis-tls flags need a URL that begins with rediss://")
	}
	if server.TLS != nil {
		if server.TLS, err = endpoint.ClientTLS(f.authority, f.cert, f.key); err != nil {
			return server, options.Configf("%v", fmt.Errorf("TLS for Redis: %w", err))
		}
	}
	return server, nil
}

// serverOf returns the Redis of a move. --redis may give another route to it.
func (f *redisFlags) serverOf(record move.Record) (move.Server, error) {
	server, err := f.server(cmp.Or(f.url.Value, record.Redis))
	server.Database = record.Database
	return server, err
}
