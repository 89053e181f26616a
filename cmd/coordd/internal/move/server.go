package move

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/endpoint"
	"github.com/coordd/coordd/internal/dial"
	"github.com/coordd/coordd/transport/resp/wire"
)

// dialTimeout bounds connecting to one address, including the TLS handshake and the greeting.
const dialTimeout = 3 * time.Second

// Server says how to reach Redis or a coordd node.
type Server struct {
	Address        string
	TLS            *tls.Config // nil for plain text
	User, Password string      // both empty for no AUTH
	Database       int
	Name           string // for CLIENT SETNAME; may be empty
}

// ParseURL parses redis://[USER:PASSWORD@]HOST[:PORT][/DATABASE], or rediss:// for TLS. Its errors
// do not repeat the URL, which may contain a password.
func ParseURL(text string) (Server, error) {
	parsed, err := url.Parse(text)
	if err != nil || parsed.Hostname() == "" || parsed.RawQuery != "" ||
		parsed.Scheme != "redis" && parsed.Scheme != "rediss" {
		return Server{}, errors.New(
			"a Redis URL has the form redis://HOST:PORT/DATABASE, or rediss://… for TLS")
	}
	server := Server{Address: net.JoinHostPort(parsed.Hostname(), cmp.Or(parsed.Port(), "6379"))}
	if parsed.Scheme == "rediss" {
		server.TLS = &tls.Config{MinVersion: tls.VersionTLS12}
	}
	server.User = parsed.User.Username()
	server.Password, _ = parsed.User.Password()
	if path := strings.TrimPrefix(parsed.Path, "/"); path != "" {
		if server.Database, err = strconv.Atoi(path); err != nil || server.Database < 0 {
			return Server{}, errors.New("the path of a Redis URL is the number of a database")
		}
	}
	return server, nil
}

// URL returns the server's URL without credentials.
func (s Server) URL() string {
	text := "redis://" + s.Address
	if s.TLS != nil {
		text = "rediss://" + s.Address
	}
	if s.Database != 0 {
		text += "/" + strconv.Itoa(s.Database)
	}
	return text
}

// resolver waits longer than dial.Default before it uses the last answer, because a managed Redis
// fails over by changing the address of its name.
var resolver = &dial.Resolver{Wait: time.Second}

// Open connects without sending anything.
func (s Server) Open(ctx context.Context) (net.Conn, error) {
	target, err := resolver.Resolve(ctx, s.Address)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	return target.Dial(ctx, s.TLS)
}

// Dial connects, authenticates, and selects the protocol and the database. A refusal by the server
// is a wire.ReplyError.
func (s Server) Dial(ctx context.Context, protocol wire.Protocol) (*Conn, error) {
	target, err := resolver.Resolve(ctx, s.Address)
	if err != nil {
		return nil, err
	}
	return s.DialTarget(ctx, protocol, target)
}

// DialTarget is Dial for a target instead of s.Address.
func (s Server) DialTarget(
	ctx context.Context, protocol wire.Protocol, target dial.Target,
) (*Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	raw, err := target.Dial(ctx, s.TLS)
	if err != nil {
		return nil, err
	}
	conn := &Conn{endpoint.NewConn(target.Name, raw, Unlimited)}
	hello := []string{"HELLO", strconv.Itoa(int(protocol))}
	if s.User != "" || s.Password != "" {
		hello = append(hello, "AUTH", cmp.Or(s.User, "default"), s.Password)
	}
	if s.Name != "" {
		hello = append(hello, "SETNAME", s.Name)
	}
	greeting := [][]string{hello}
	if s.Database != 0 {
		greeting = append(greeting, []string{"SELECT", strconv.Itoa(s.Database)})
	}
	replies, err := conn.Pipeline(ctx, greeting...)
	if err == nil && wire.NeedsAuth(replies[0]) {
		err = wire.ReplyError("NOAUTH Authentication required.")
	}
	if err != nil {
		conn.Close()
		if strings.HasPrefix(err.Error(), "ERR unknown command") { // it repeats the password
			err = wire.ReplyError("ERR no HELLO command; a move needs Redis 6 or later")
		}
		return nil, fmt.Errorf("%s: %w", target.Name, err)
	}
	return conn, nil
}

// Refused reports whether a server has rejected the credentials or the user's rights.
func Refused(err error) bool {
	reply, _ := errors.AsType[wire.ReplyError](err)
	code := reply.Code()
	return code == "NOAUTH" || code == "WRONGPASS" || code == "NOPERM"
}
