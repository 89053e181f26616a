package native

import (
	"context"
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

type settingsSurveyor struct{}

func (settingsSurveyor) Survey(context.Context) []transport.Health {
	return []transport.Health{{Status: &transport.Status{Settings: map[string]string{"a": "b"}}}}
}

func TestSettingsNeedPermissionToChangeUsers(t *testing.T) {
	users := []User{
		{Name: "ops", Operator: true}, {Name: "app"}, {Name: "metrics", Reader: true},
		{Name: "limited", Operator: true, Rights: Rights{Commands: []string{"coordd.nodes"}}},
	}
	s := New(transporttest.NewFrozenNode(), users, slog.New(slog.DiscardHandler))
	s.surveyor = settingsSurveyor{}
	for _, user := range users {
		call, refusal := s.Read("COORDD.NODES", Caller{Account: s.Account(user.Name)}, 0,
			words("COORDD.NODES SETTINGS"))
		if refusal != nil {
			t.Fatalf("%s is refused: %v", user.Name, refusal)
		}
		row := call.Wait.wait(t.Context(), s, 0, nil).Elements[0]
		if _, shown := row.Lookup("settings"); shown != (user.Name == "ops") {
			t.Errorf("%s gets the settings: %v", user.Name, shown)
		}
	}
}
