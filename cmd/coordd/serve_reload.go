package main

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net/http"
	"os"
	"os/signal"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/coordd/coordd/transport/resp"
)

// accessInForce is the access that the Redis and HTTP ports go by. A reload replaces it while they
// serve. nil lets everyone in, without TLS.
type accessInForce struct{ current atomic.Pointer[access] }

func (a *accessInForce) now() access {
	if a == nil {
		return access{}
	}
	return *a.current.Load()
}

// admits judges a request to the HTTP port.
func (a *accessInForce) admits(r *http.Request) bool { return a.now().admits(r) }

// redisTLS is for the Redis port; nil without TLS.
func (a *accessInForce) redisTLS() *tls.Config {
	return following(func() *tls.Config { return a.now().redisTLS })
}

// httpTLS is for the HTTP port; nil without TLS.
func (a *accessInForce) httpTLS() *tls.Config {
	return following(func() *tls.Config { return a.now().httpTLS })
}

// following makes each handshake go by the configuration that is in force then.
func following(now func() *tls.Config) *tls.Config {
	if now() == nil {
		return nil
	}
	return &tls.Config{
		MinVersion:         tls.VersionTLS12,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return now(), nil },
	}
}

// heedHangups keeps SIGHUP from ending the process, until its end.
func heedHangups() <-chan os.Signal {
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	return hangups
}

// reloadInterval is how often the files are looked at without a signal.
const reloadInterval = time.Minute

// reloadable is what takes new settings while it runs.
type reloadable interface {
	setUsers(users []resp.User) error // at the Redis port
	setGossipKeys(keys [][]byte) error
}

// reloader reads users, certificates and gossip keys again, wherever they stand.
type reloader struct {
	mu       sync.Mutex                  // one reload or edit at a time
	flags    *serveFlags                 // those that are in force
	read     func() (*serveFlags, error) // the flags as they are now
	inForce  *accessInForce
	node     reloadable
	logger   *slog.Logger
	expiries *expiries
	seen     []os.FileInfo // the files as they were when they were last read; nil: missing
}

func newReloader(
	flags *serveFlags,
	read func() (*serveFlags, error),
	inForce *accessInForce,
	node reloadable,
	logger *slog.Logger,
) *reloader {
	r := &reloader{flags: flags, read: read, inForce: inForce, node: node, logger: logger}
	r.expiries = newExpiries(logger)
	r.seen = r.look()
	return r
}

// run reloads at each signal, and when a file has changed, until ctx ends.
func (r *reloader) run(ctx context.Context, hangups <-chan os.Signal) {
	ticker := time.NewTicker(reloadInterval)
	defer ticker.Stop()
	for asked := false; ; {
		r.mu.Lock()
		if asked || !slices.EqualFunc(r.seen, r.look(), sameContent) {
			_ = r.reload() // it is logged
		}
		r.expiries.look(r.flags.certificates())
		r.mu.Unlock()
		select {
		case <-ctx.Done():
			return
		case <-hangups:
			asked = true
		case <-ticker.C:
			asked = false
		}
	}
}

// look gives the state of each file.
func (r *reloader) look() []os.FileInfo {
	var files []os.FileInfo
	for _, path := range []string{
		r.flags.config, r.flags.usersFile, r.flags.tlsCert, r.flags.tlsKey, r.flags.tlsClientCA,
	} {
		info, err := os.Stat(path)
		if err != nil {
			info = nil
		}
		files = append(files, info)
	}
	return files
}

func sameContent(a, b os.FileInfo) bool {
	if a == nil || b == nil {
		return a == b
	}
	return os.SameFile(a, b) && a.ModTime().Equal(b.ModTime()) && a.Size() == b.Size() &&
		a.Mode() == b.Mode()
}

// reload puts the files in force, all of them or, when one is at fault, none.
// It logs its error too. mu is held.
func (r *reloader) reload() error {
	r.seen = r.look() // before they are read, so that a later change is noticed
	flags, next, err := r.prepare()
	if err == nil {
		err = r.node.setGossipKeys(flags.gossipKeys)
	}
	if err == nil {
		err = r.node.setUsers(next.users)
	}
	if err != nil {
		r.logger.Error("users, certificates and keys stay as they were, because a file is at fault",
			"error", err)
		return err
	}
	r.inForce.current.Store(&next)
	r.flags = flags
	flags.warn(r.logger)
	r.seen = r.look() // the settings may name other files now
	r.logger.Info("users, certificates and keys were read again", "users", len(next.users))
	return nil
}

var errNoUserLeft = errors.New("no user is left, which would let everyone in")

// prepare reads everything and finds what cannot be put in force.
func (r *reloader) prepare() (flags *serveFlags, next access, err error) {
	if flags, err = r.read(); err != nil {
		return nil, next, err
	}
	if next, err = flags.access(); err != nil {
		return nil, next, err
	}
	now := r.inForce.now()
	switch {
	case len(next.users) == 0 && len(now.users) > 0:
		err = errNoUserLeft
	case (next.redisTLS == nil) != (now.redisTLS == nil):
		err = errors.New("TLS begins and ends when a node starts")
	}
	return flags, next, err
}
