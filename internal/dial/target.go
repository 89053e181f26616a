package dial

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"strings"
	"time"
)

// fallbackDelay is how long an address may be silent before the next is tried too, as in RFC 8305.
const fallbackDelay = 250 * time.Millisecond

// ErrSlow marks a failure to connect for which a longer timeout may help.
var ErrSlow = errors.New("the cluster is slow: it accepts connections but does not answer in time")

// IsTLSFailure reports whether one side has rejected the other's TLS settings.
func IsTLSFailure(err error) bool {
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	_, plain := errors.AsType[tls.RecordHeaderError](err)
	op, _ := errors.AsType[*net.OpError](err)
	return untrusted || plain || op != nil && op.Op == "remote error"
}

// Target is an endpoint with resolved addresses.
type Target struct {
	// Endpoint is the configured host:port. Certificates are verified against its host.
	Endpoint string
	// Name identifies the target in a List and in messages. It is Endpoint, followed by an IP
	// address if the endpoint has several targets.
	Name string

	ips []string
}

// Func opens a connection to host:port.
type Func func(ctx context.Context, address string) (net.Conn, error)

// split returns a target for each address. An IPv4 and an IPv6 address share a target, because
// they usually belong to one machine, and only one of the two families may work.
func (t Target) split() []Target {
	var preferred, other []string
	for _, ip := range t.ips {
		if strings.Contains(ip, ":") == strings.Contains(t.ips[0], ":") {
			preferred = append(preferred, ip)
		} else {
			other = append(other, ip)
		}
	}
	targets := make([]Target, max(len(preferred), len(other)))
	for i := range targets {
		one := Target{Endpoint: t.Endpoint, Name: t.Name}
		for _, family := range [][]string{preferred, other} {
			if i < len(family) {
				one.ips = append(one.ips, family[i])
			}
		}
		if len(targets) > 1 {
			one.Name += " (" + one.ips[0] + ")"
		}
		targets[i] = one
	}
	return targets
}

// Dial opens a TCP connection to the target, with TLS unless config is nil.
func (t Target) Dial(ctx context.Context, config *tls.Config) (net.Conn, error) {
	conn, err := t.Connect(ctx, func(ctx context.Context, address string) (net.Conn, error) {
		return (&net.Dialer{ControlContext: noteSocket}).DialContext(ctx, "tcp", address)
	})
	if err != nil {
		return nil, err
	}
	return t.Secure(ctx, conn, config)
}

// Secure runs the TLS handshake on a connection to the target, unless config is nil. It closes the
// connection on an error.
func (t Target) Secure(ctx context.Context, conn net.Conn, config *tls.Config) (net.Conn, error) {
	if config == nil {
		return conn, nil
	}
	if config.ServerName == "" {
		config = config.Clone()
		config.ServerName = hostOf(t.Endpoint)
	}
	secured := tls.Client(conn, config)
	if err := secured.HandshakeContext(ctx); err != nil {
		_ = conn.Close()
		return nil, err
	}
	return secured, nil
}

// Connect returns the first connection that open makes to an address of the target. If all fail,
// it returns the error of the first address.
func (t Target) Connect(ctx context.Context, open Func) (net.Conn, error) {
	_, port, _ := net.SplitHostPort(t.Endpoint)
	switch len(t.ips) {
	case 0:
		return open(ctx, t.Endpoint)
	case 1:
		return open(ctx, net.JoinHostPort(t.ips[0], port))
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	returned := make(chan struct{})
	defer close(returned)
	type result struct {
		index int
		conn  net.Conn
		err   error
	}
	results := make(chan result)
	attempt := func(index int) {
		conn, err := open(ctx, net.JoinHostPort(t.ips[index], port))
		select {
		case results <- result{index, conn, err}:
		case <-returned:
			if err == nil {
				_ = conn.Close()
			}
		}
	}
	var first error
	for started, failed := 0, 0; failed < len(t.ips); {
		var fallback <-chan time.Time
		if started < len(t.ips) {
			go attempt(started)
			started++
			fallback = time.After(fallbackDelay)
		}
		select {
		case <-fallback:
		case r := <-results:
			if r.err == nil {
				return r.conn, nil
			}
			failed++
			if r.index == 0 {
				first = r.err
			}
		}
	}
	return nil, first
}
