package conn

import (
	"context"
	"crypto/tls"
	"net"
	"time"

	"github.com/coordd/coordd/internal/dial"
	"github.com/coordd/coordd/transport/resp/wire"
)

// Config says how to reach the nodes, and connects a [Manager] to its client. Only the credentials,
// Name, TLS, Dialer and Resolver may be left out.
type Config struct {
	// These have the meaning of the client's options with the same names.
	Endpoints          []string
	Username, Password string
	Name               string
	TLS                *tls.Config
	Dialer             func(ctx context.Context, endpoint string) (net.Conn, error)
	DialTimeout        time.Duration
	AttemptTimeout     time.Duration
	IgnoreLeader       bool

	// Resolver finds the addresses of the endpoints. If it is nil, they are used as they are.
	Resolver *dial.Resolver

	Refusals Refusals

	// Go starts a goroutine that the client waits for at its end. It returns false, and starts
	// none, once the Manager's context has ended. It must not call the Manager.
	Go func(func()) bool
	// Pushed handles the pushes of the shared connection.
	Pushed PushHandler
	// Prepare may start calls on a new shared connection, before other callers can use it.
	Prepare func(*Conn)
	// Reconnected reports that the shared connection has moved between two endpoints, and why. If
	// no endpoint was reachable, to is empty, and err says why.
	Reconnected func(from, to string, err error)
	// LeavingCluster is called before the first use of a cluster that replaces the current one.
	LeavingCluster func()
	// ClusterChanged follows it with the two IDs, when the old shared connections are closed.
	ClusterChanged func(from, to string)
}

// PushHandler is called by a connection's reader for each push, and delays all later replies until
// it returns. An error ends the connection.
type PushHandler func(from *Conn, push wire.Value) error

// Refusals interprets error replies. The client provides it, because it declares their type and
// decides what each code means.
type Refusals struct {
	// Error returns the error of a reply, or nil if the reply is no error.
	Error func(reply wire.Value) error
	// CannotServe reports whether a reply asks the client to try another node.
	CannotServe func(reply wire.Value) bool
	// IsLoggedOut reports whether a reply asks for a login.
	IsLoggedOut func(reply wire.Value) bool
	// IsTemporary reports whether err wraps a result of Error whose reason passes.
	IsTemporary func(err error) bool
	// IsFinal reports whether err wraps any other result of Error.
	IsFinal func(err error) bool
}
