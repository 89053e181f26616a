package resp

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/internal/access"
)

// openWithTenants starts a server with an operator, and the users a and b, who are limited to the
// names a: and b:. The user a may use every channel. login returns a new client of a user.
func openWithTenants(t *testing.T) (d *door, login func(user string) *guest) {
	t.Helper()
	d = openDoor(t, func(config *setup) {
		config.Users = []access.User{
			{Name: "ops", Passwords: []string{"x"}, Operator: true},
			{Name: "a", Passwords: []string{"x"}, Names: []string{"a:"}, Channels: []string{""}},
			{Name: "b", Passwords: []string{"x"}, Names: []string{"b:"}},
		}
	})
	return d, func(user string) *guest {
		client := d.dial()
		client.want("AUTH "+user+" x", "+OK")
		return client
	}
}

// wantShown checks that the reply to a request contains one text and not another.
func (g *guest) wantShown(line, shown, hidden string) {
	g.t.Helper()
	got := show(g.do(line))
	if !strings.Contains(got, shown) || strings.Contains(got, hidden) {
		g.t.Errorf("%s\n   got %s\n  want %s, without %s", line, got, shown, hidden)
	}
}

func TestLimitedUserDoesNotSeeForeignSessions(t *testing.T) {
	t.Parallel()
	_, login := openWithTenants(t)
	ops, a, b := login("ops"), login("a"), login("b")
	foreign := textField(t, b.do("SESSION.OPEN NAME payroll-1 META payroll-meta"), "session")
	own := textField(t, a.do("SESSION.OPEN NAME shop-1 META shop-meta"), "session")
	ops.wantPrefix("SESSION.KILL "+foreign+" REASON payroll-hangs", "[")
	for _, option := range []string{"", " ORIGINS"} {
		a.wantShown("SESSION.LIST"+option, "shop-meta", `"`+foreign+`" "client"`)
		a.wantShown("SESSION.LIST ALL"+option, "shop-1", "payroll")
		a.wantShown("SESSION.INFO "+own+option, "shop-meta", "payroll")
		a.wantShown("SESSION.INFO "+foreign+option, foreign, "payroll")
		b.wantShown("SESSION.INFO "+foreign+option, "payroll-hangs", "shop")
		ops.wantShown("SESSION.LIST"+option, "payroll-meta", "NOPERM")
	}
	// The reply must not depend on whether a hidden name matches.
	hit, miss := a.do("SESSION.LIST COUNT 1 MATCH pay*"), a.do("SESSION.LIST COUNT 1 MATCH no*")
	if show(hit) != show(miss) {
		t.Errorf("a hidden match gives %s, and no match gives %s", show(hit), show(miss))
	}
}

// No node knows the user of a session whose node has restarted, until it is renewed.
func TestSessionOfUnknownUserIsListedWithoutTexts(t *testing.T) {
	t.Parallel()
	d, login := openWithTenants(t)
	open := command.SessionOpen{TTLMilliseconds: 60_000, ClientName: "pay", Metadata: []byte("pay")}
	replies, err := d.node.Execute(t.Context(), d.node.OpenLane(), []command.Op{open})
	if err != nil {
		t.Fatal(err)
	}
	id, _ := replies[0].Lookup("session")
	row := fmt.Sprintf(`"session" "%s" "client" ""`, id.Text)
	a := login("a")
	a.wantShown("SESSION.LIST", row, "pay")
	a.wantShown("SESSION.INFO "+string(id.Text), row, "pay")
	a.wantShown("SESSION.LIST MATCH pay*", `"sessions" []`, row)
}

func TestFilteredSessionPagesAreFullAndComplete(t *testing.T) {
	t.Parallel()
	_, login := openWithTenants(t)
	a, b := login("a"), login("b")
	var want, got []string
	for _, foreign := range []int{0, 3, 0, command.MaxListCount + 1, 1} {
		b.send(strings.Repeat(request("SESSION.OPEN"), foreign))
		for range foreign {
			b.next()
		}
		want = append(want, textField(t, a.do("SESSION.OPEN"), "session"))
	}
	for line := "SESSION.LIST COUNT 2"; len(got) <= len(want); {
		page := a.do(line)
		sessions, _ := page.Lookup("sessions")
		for _, session := range sessions.Elements {
			got = append(got, textField(t, session, "session"))
		}
		cursor := textField(t, page, "cursor")
		if cursor == "" {
			break
		}
		if len(sessions.Elements) != 2 {
			t.Fatalf("%s returned %d sessions and a cursor", line, len(sessions.Elements))
		}
		line = "SESSION.LIST COUNT 2 CURSOR " + cursor
	}
	if !slices.Equal(got, want) {
		t.Errorf("got the sessions %v, want %v", got, want)
	}
}

func TestLimitedUserDoesNotSeeWhyASessionWasKilled(t *testing.T) {
	t.Parallel()
	_, login := openWithTenants(t)
	ops, live, late := login("ops"), login("a"), login("a")
	live.do("HELLO 3")
	live.do("EVENTS.SUBSCRIBE $")
	session := textField(t, login("b").do("SESSION.OPEN"), "session")
	ops.wantPrefix("SESSION.KILL "+session+" REASON payroll-hangs", "[")
	ops.wantShown("EVENTS.READ 0-0", "payroll-hangs", "NOPERM")
	late.wantShown("EVENTS.READ 0-0", "session_killed", "payroll")
	late.do("HELLO 3")
	late.do("EVENTS.SUBSCRIBE 0-0")
	for _, follower := range []*guest{live, late} {
		got := show(follower.next())
		if !strings.Contains(got, "session_killed") || !strings.Contains(got, `"actor" "" "why" ""`) {
			t.Errorf("got the event %s", got)
		}
	}
}

func TestClientListOmitsForeignConnections(t *testing.T) {
	t.Parallel()
	_, login := openWithTenants(t)
	login("a").want("CLIENT SETNAME shop", "+OK")
	b := login("b")
	b.want("CLIENT SETNAME payroll", "+OK")
	a := login("a")
	a.wantShown("CLIENT LIST", "name=shop", "user=b")
	a.want(fmt.Sprintf("CLIENT LIST ID %d", b.do("CLIENT ID").Integer), `""`)
	login("ops").wantShown("CLIENT LIST", "name=payroll", "NOPERM")
}

func TestKeyspaceEventsOmitForbiddenKeys(t *testing.T) {
	t.Parallel()
	_, login := openWithTenants(t)
	ops, a := login("ops"), login("a")
	ops.want("CONFIG SET notify-keyspace-events KEA", "+OK")
	a.do("PSUBSCRIBE __key*")
	a.do("PING")
	ops.want("SET b:1 v", "+OK")
	ops.want("SET a:1 v", "+OK")
	for _, want := range []string{`"__keyspace@0__:a:1" "set"]`, `"__keyevent@0__:set" "a:1"]`} {
		if got := show(a.next()); !strings.HasSuffix(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestNumSubHidesForbiddenChannels(t *testing.T) {
	t.Parallel()
	_, login := openWithTenants(t)
	listener := login("ops")
	listener.do("SUBSCRIBE a:1")
	listener.do("SUBSCRIBE b:1")
	listener.do("PING")
	login("b").want("PUBSUB NUMSUB a:1 b:1", `["a:1" :0 "b:1" :1]`)
}

func TestMoveInfoOmitsForeignMoves(t *testing.T) {
	t.Parallel()
	_, login := openWithTenants(t)
	ops, a := login("ops"), login("a")
	ops.wantPrefix("MOVE.CREATE shop redis://shop 0 a:locks: other:", "[")
	ops.wantPrefix("MOVE.CREATE payroll redis://payroll 0 b:", "[")
	a.wantShown("MOVE.INFO", `["a:locks:" "other:"]`, "payroll")
	a.wantShown("MOVE.INFO shop", "redis://shop", "payroll")
	a.want("MOVE.INFO payroll", "nil")
}
