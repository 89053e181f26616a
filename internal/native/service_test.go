package native

import (
	"log/slog"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/access"
	"github.com/coordd/coordd/transport"
)

// newService returns a silent service whose users have the form of the log.
func newService(t testing.TB, node transport.Node, users ...command.User) *Service {
	t.Helper()
	s, err := New(Config{
		Node: node, Logger: slog.New(slog.DiscardHandler),
		Catalog: access.Catalog{{Name: "coordd.nodes"}, {Name: "acl|setuser"}},
	})
	if err != nil {
		t.Fatal(err)
	}
	s.enforce(users, false)
	return s
}

// userWith returns a user that may run all commands on the names that match the patterns.
func userWith(name string, patterns ...string) command.User {
	user := access.Unrestricted(name)
	user.Names = patterns
	return user
}
