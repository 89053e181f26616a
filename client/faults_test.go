package client_test

import (
	"bytes"
	"context"
	"errors"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/client"
)

// faultyLinks delays the requests of one client on their way to real nodes.
type faultyLinks struct {
	nodes   atomic.Pointer[served]
	mu      sync.Mutex
	delayed func(endpoint string, request []byte) time.Duration
	refused func(endpoint string) bool
}

// refuse makes new connections to some endpoints fail.
func (l *faultyLinks) refuse(refused func(endpoint string) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.refused = refused
}

const hung = 1000 * time.Hour

func (l *faultyLinks) delay(delayed func(endpoint string, request []byte) time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.delayed = delayed
}

// hang stops all traffic with an endpoint, without closing its connections.
func (l *faultyLinks) hang(endpoint string) {
	l.delay(func(to string, _ []byte) time.Duration {
		if to == endpoint {
			return hung
		}
		return 0
	})
}

// delayCommand delays the writes that contain a command.
func (l *faultyLinks) delayCommand(command string, by time.Duration) {
	l.delay(func(_ string, request []byte) time.Duration {
		if bytes.Contains(request, []byte(command)) {
			return by
		}
		return 0
	})
}

type faultyConn struct {
	net.Conn
	links    *faultyLinks
	endpoint string
	open     context.Context
	cancel   func()
}

func (c *faultyConn) wait(request []byte) {
	c.links.mu.Lock()
	delayed := c.links.delayed
	c.links.mu.Unlock()
	if delayed != nil {
		select {
		case <-time.After(delayed(c.endpoint, request)):
		case <-c.open.Done():
		}
	}
}

func (c *faultyConn) Write(data []byte) (int, error) {
	c.wait(data)
	return c.Conn.Write(data)
}

func (c *faultyConn) Read(buffer []byte) (int, error) {
	n, err := c.Conn.Read(buffer)
	c.wait(nil)
	if c.open.Err() != nil {
		return 0, net.ErrClosed
	}
	return n, err
}

func (c *faultyConn) Close() error {
	defer c.cancel()
	return c.Conn.Close()
}

// faultTest has three real nodes and two clients.
type faultTest struct {
	*served
	links    *faultyLinks
	follower string         // the endpoint that subject starts at
	subject  *client.Client // behind links
	other    *client.Client // at the leader, without faults
}

func withFaults(t *testing.T, test func(t *testing.T, f *faultTest)) {
	t.Helper()
	withFaultsFor(t, lockUser, test)
}

// withFaultsFor gives the subject another user.
func withFaultsFor(t *testing.T, user string, test func(t *testing.T, f *faultTest)) {
	t.Helper()
	withFaultsOn(t, func(t *testing.T) *served { return startServedFor(t, user) }, test)
}

// withFaultsOn lets the caller start the cluster.
func withFaultsOn(t *testing.T, start func(*testing.T) *served, test func(*testing.T, *faultTest)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		f := &faultTest{served: start(t), links: &faultyLinks{}}
		defer f.stop()
		f.links.nodes.Store(f.served)
		f.follower = strconv.Itoa((f.cluster.AwaitLeader(-1) + 1) % 3)
		f.subject, f.other = f.faultyClient(true), f.clientWith(as(operator))
		defer closeClient(t, f.other)
		defer closeClient(t, f.subject)
		test(t, f)
	})
}

func (f *faultTest) faultyClient(ignoreLeader bool) *client.Client {
	return f.clientWith(func(o *client.Options) {
		for o.Endpoints[0] != f.follower {
			o.Endpoints = append(o.Endpoints[1:], o.Endpoints[0])
		}
		o.IgnoreLeader = ignoreLeader
		o.Dialer = f.faultyDial
	})
}

func (f *faultTest) faultyDial(ctx context.Context, endpoint string) (net.Conn, error) {
	f.links.mu.Lock()
	refused := f.links.refused
	f.links.mu.Unlock()
	if refused != nil && refused(endpoint) {
		return nil, errors.New("connection refused")
	}
	conn, err := f.links.nodes.Load().dial(ctx, endpoint)
	if err != nil {
		return nil, err
	}
	open, cancel := context.WithCancel(context.Background())
	return &faultyConn{conn, f.links, endpoint, open, cancel}, nil
}

// wantState checks the state of a lock that has no waiters.
func (f *faultTest) wantState(name, want string) {
	f.t.Helper()
	if info := result(f.other.Info(f.t.Context(), name)); info.State != want || info.Queued != 0 {
		f.t.Errorf("%s is %s with %d waiters, want %s", name, info.State, info.Queued, want)
	}
}

func result[T any](value T, err error) T {
	must(err)
	return value
}

func timeout(t *testing.T, after time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), after)
	t.Cleanup(cancel)
	return ctx
}
