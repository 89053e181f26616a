package serve

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"os"
	"os/signal"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/coordd/coordd/internal/usersfile"
	"github.com/coordd/coordd/transport/resp"
)

// liveAccess holds the current access of the Redis and HTTP ports, which a reload replaces. A nil
// *liveAccess means no authentication and no TLS.
type liveAccess struct{ current atomic.Pointer[access] }

func (a *liveAccess) load() access {
	if a == nil {
		return access{}
	}
	return *a.current.Load()
}

// redisTLS is for the Redis port; nil without TLS.
func (a *liveAccess) redisTLS() *tls.Config {
	return dynamicTLS(func() *tls.Config { return a.load().redisTLS })
}

// httpTLS is for the HTTP port; nil without TLS.
func (a *liveAccess) httpTLS() *tls.Config {
	return dynamicTLS(func() *tls.Config { return a.load().httpTLS })
}

// dynamicTLS returns a configuration that calls load for each handshake, or nil without TLS.
func dynamicTLS(load func() *tls.Config) *tls.Config {
	if load() == nil {
		return nil
	}
	return &tls.Config{
		MinVersion:         tls.VersionTLS12,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return load(), nil },
	}
}

// notifyHangups catches SIGHUP for the life of the process.
func notifyHangups() <-chan os.Signal {
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	return hangups
}

// reloadInterval is how often the files are checked for changes.
const reloadInterval = time.Minute

// reloadable accepts new settings while it runs.
type reloadable interface {
	setUsers(users []resp.User) error // at the Redis port
	setGossipKeys(keys [][]byte) error
}

// reloader reloads users, certificates and gossip keys.
type reloader struct {
	mu           sync.Mutex                  // one reload or edit at a time
	flags        *serveFlags                 // in effect
	read         func() (*serveFlags, error) // reads the current settings
	live         *liveAccess
	node         reloadable
	logger       *slog.Logger
	expiryWarner *expiryWarner
	seen         []os.FileInfo // the files when they were last read; nil if missing
}

func newReloader(
	flags *serveFlags,
	read func() (*serveFlags, error),
	live *liveAccess,
	node reloadable,
	logger *slog.Logger,
) *reloader {
	r := &reloader{flags: flags, read: read, live: live, node: node, logger: logger}
	r.expiryWarner = newExpiryWarner(logger)
	r.seen = r.stat()
	return r
}

// run reloads at each signal, and when a file has changed, until ctx ends.
func (r *reloader) run(ctx context.Context, hangups <-chan os.Signal) {
	ticker := time.NewTicker(reloadInterval)
	defer ticker.Stop()
	for signalled := false; ; {
		r.mu.Lock()
		if signalled || !slices.EqualFunc(r.seen, r.stat(), sameFile) {
			_ = r.reload() // it is logged
		}
		r.expiryWarner.check(r.flags.certificates())
		r.mu.Unlock()
		select {
		case <-ctx.Done():
			return
		case <-hangups:
			signalled = true
		case <-ticker.C:
			signalled = false
		}
	}
}

// stat returns the metadata of each file.
func (r *reloader) stat() []os.FileInfo {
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

func sameFile(a, b os.FileInfo) bool {
	if a == nil || b == nil {
		return a == b
	}
	return os.SameFile(a, b) && a.ModTime().Equal(b.ModTime()) && a.Size() == b.Size() &&
		a.Mode() == b.Mode()
}

// reload applies all files, or none if one is invalid. It also logs its error. mu must be held.
func (r *reloader) reload() error {
	r.seen = r.stat() // before they are read, so that a later change is noticed
	flags, next, err := r.prepare()
	if err == nil {
		err = r.node.setGossipKeys(flags.gossipKeys)
	}
	if err == nil {
		err = r.node.setUsers(next.users)
	}
	if err != nil {
		r.logger.Error("reload failed; keeping the previous users, certificates and keys",
			"error", err)
		return err
	}
	r.live.current.Store(&next)
	r.flags = flags
	flags.warn(r.logger)
	r.seen = r.stat() // the settings may name other files now
	r.logger.Info("reloaded users, certificates and keys", "users", len(next.users))
	return nil
}

// prepare reads all settings and rejects changes that a running node cannot apply.
func (r *reloader) prepare() (flags *serveFlags, next access, err error) {
	if flags, err = r.read(); err != nil {
		return nil, next, err
	}
	if next, err = flags.access(); err != nil {
		return nil, next, err
	}
	current := r.live.load()
	switch {
	case len(next.users) == 0 && len(current.users) > 0:
		err = usersfile.ErrNoUserLeft
	case (next.redisTLS == nil) != (current.redisTLS == nil):
		err = errors.New("enabling or disabling TLS requires a restart")
	}
	return flags, next, err
}

// usersStore lets ACL LOAD read the users file. Below machine version 8, where the log cannot hold
// users, it also lets the other ACL commands edit that file.
type usersStore struct{ *reloader }

// Load implements resp.UserStore.
func (s usersStore) Load() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.reload()
}

// Update implements resp.UserStore.
func (s usersStore) Update(name string, change func(*resp.User) error) error {
	return s.edit(func(sources usersfile.Sources) error { return sources.Update(name, change) })
}

// Delete implements resp.UserStore.
func (s usersStore) Delete(names []string) (deleted int, err error) {
	err = s.edit(func(sources usersfile.Sources) (err error) {
		deleted, err = sources.Delete(names)
		return err
	})
	return deleted, err
}

// edit changes the users file and reloads it. It does nothing if a reload would fail anyway.
func (s usersStore) edit(change func(usersfile.Sources) error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	flags, _, err := s.prepare()
	if err != nil {
		return err
	}
	if err := change(flags.userSources()); err != nil {
		return err
	}
	return s.reload()
}
