package native

import (
	"context"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/access"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/transporttest"
)

func TestMaySeeComparesPatternsToo(t *testing.T) {
	s := newService(t, transporttest.NewFrozenNode(),
		userWith("viewer", "a:*", "*{a:*}*"), userWith("same", "a:*", "*{a:*}*"),
		userWith("narrower", "a:*", "a:?"), userWith("wider", "a:*", "*{b:*}*"))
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

type settingsSurveyor struct{ transport.Node }

func (settingsSurveyor) Survey(context.Context) []transport.Health {
	return []transport.Health{{Status: &transport.Status{Settings: map[string]string{"a": "b"}}}}
}

func TestSettingsNeedPermissionToChangeUsers(t *testing.T) {
	var users []command.User
	for _, user := range []access.User{
		{Name: "ops", Operator: true}, {Name: "app"}, {Name: "metrics", Reader: true},
		{Name: "limited", Operator: true, Commands: []string{"coordd.nodes"}},
	} {
		users = append(users, user.Explicit())
	}
	s := newService(t, settingsSurveyor{transporttest.NewFrozenNode()}, users...)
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
