package native

import (
	"log/slog"
	"testing"

	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/transporttest"
)

func TestMaySeeComparesPatternsToo(t *testing.T) {
	user := func(name string, patterns ...string) User {
		return User{Name: name, Rights: Rights{Names: []string{"a:"}, NamePatterns: patterns}}
	}
	s := New(transporttest.NewFrozenNode(), []User{
		user("viewer", "*{a:*}*"), user("same", "*{a:*}*"), user("narrower", "a:?"),
		user("wider", "*{b:*}*"),
	}, slog.New(slog.DiscardHandler))
	for name, want := range map[string]bool{
		"viewer": true, "same": true, "narrower": true, "wider": false, "removed": false,
	} {
		if got := s.MaySee(s.Account("viewer"), name); got != want {
			t.Errorf("MaySee(viewer, %s) = %v, want %v", name, got, want)
		}
	}
}

func TestNodesReportDifferingUsers(t *testing.T) {
	status := &transport.Status{UsersDifferFrom: []string{"n2"}}
	got := rowsIn(healthReply(transport.Health{Status: status}, false), "users_differ_from")
	if len(got) != 1 || string(got[0].Text) != "n2" {
		t.Errorf("users_differ_from = %v, want n2", got)
	}
}
