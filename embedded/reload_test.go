package embedded

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/internal/access"
	"github.com/coordd/coordd/internal/inspection"
)

// fakeNode passes reloaded users to a function.
type fakeNode func(users []access.User)

func (r fakeNode) setUsers(users []access.User) error { r(users); return nil }
func (fakeNode) setGossipKeys([][]byte) error         { return nil }
func (fakeNode) expiries() []inspection.Certificate   { return nil }

// Without a signal, a change is applied within a minute, and an invalid file is logged once.
func TestChangedFilesAreReloadedEveryMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "users")
		write := func(text string) {
			t.Helper()
			if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		write("user app:apple\n")
		config := &Config{UsersFile: file}
		first, err := config.access()
		if err != nil {
			t.Fatal(err)
		}
		live := &liveAccess{}
		live.current.Store(&first)
		var log strings.Builder
		var atRedis []access.User
		node := fakeNode(func(users []access.User) { atRedis = users })
		ctx, cancel := context.WithCancel(t.Context())
		config.Logger = slog.New(slog.NewTextHandler(&log, nil))
		go newReloader(config, live, node).run(ctx)

		waitOneInterval := func() {
			time.Sleep(reloadInterval)
			synctest.Wait()
		}
		waitOneInterval()
		if log.Len() > 0 {
			t.Errorf("files that did not change were read again: %s", &log)
		}
		write("user app:pear\nuser\n")
		for range 3 {
			waitOneInterval()
		}
		if got := strings.Count(log.String(), "\n"); got != 1 ||
			live.load().users[0].Passwords[0] != "apple" {
			t.Errorf("a broken file gave %d log lines, want 1, and the user must stay: %s", got, &log)
		}
		write("user app:orange\n")
		waitOneInterval()
		if len(atRedis) != 1 || atRedis[0].Passwords[0] != "orange" {
			t.Errorf("the Redis port was given %v", atRedis)
		}
		cancel()
	})
}
