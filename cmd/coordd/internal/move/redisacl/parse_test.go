package redisacl

import (
	"slices"
	"testing"
)

func TestRolesDatabasesAndUnknownRules(t *testing.T) {
	for _, test := range []struct {
		rules            string
		allows, mayWrite bool
		unknown          string
	}{
		{"sanitize-payload ~* &* +@all", true, true, ""},
		{"allkeys +@all allchannels", true, true, ""}, // as Redis Cloud lists its default user
		{"allkeys allcommands", true, true, ""},
		{"allkeys allcommands nocommands", false, false, ""},
		{"allkeys resetkeys +@all", false, false, ""},
		{"~* &* alldbs +@all", true, true, ""},
		{"~* &* db=1,2 +@all", true, true, ""},
		{"~* &* db=0,12,20 +@all", false, false, ""},
		{"~* &* resetdbs +@all", false, false, ""},
		{"~* &* db=0 +@all (~lock:* resetchannels db=2 -@all +set)", true, true, ""},
		{"~* &* db=2 -@all (~* &* db=0 +@all)", false, false, ""},
		{"resetchannels -@all role=u", false, false, ""},
		{"resetchannels -@all role=u,locker", true, true, ""},
		{"resetchannels resetdbs -@all role=locker", true, true, ""},
		{"resetchannels -@all role=elsewhere", false, false, ""},
		{"resetchannels -@all role=missing", false, true, "role="},
		{"resetchannels -@all group=a", false, true, "group="},
		{"~* &* +@all readonly", true, true, "readonly"},
		{"~* &* db=0-3 +@all", true, true, "db="},
		{"%X~* &* +@all", false, true, "%"},
		{"$secret resetchannels -@all", false, true, "$"},
	} {
		lines := []string{
			"user u on " + test.rules, "role locker ~lock:* resetchannels -@all +set",
			"role u ~* resetchannels -@all +get", "role elsewhere ~* &* db=1 +@all",
		}
		users, err := Parse(lines, 2, noCategories)
		if err != nil || len(users) != 1 || !slices.Equal(Names(lines), []string{"u"}) {
			t.Fatalf("%s: got %v, %v", test.rules, users, err)
		}
		u, prefixes := users["u"], []string{"lock:"}
		if got := u.Allows("set", Write, "lock:a"); got != test.allows || u.Unrestricted() && !got {
			t.Errorf("%s: Allows is %t, and Unrestricted %t", test.rules, got, u.Unrestricted())
		}
		if got := u.MayWrite([]string{"set"}, prefixes); got != test.mayWrite {
			t.Errorf("%s: MayWrite is %t", test.rules, got)
		}
		if names, _ := PossibleWriters(lines, 2, prefixes); test.mayWrite && len(names) != 1 {
			t.Errorf("%s: the possible writers are %v", test.rules, names)
		}
		var want []UnknownRule
		if test.unknown != "" {
			want = []UnknownRule{{test.unknown, "user u"}}
		}
		if got := UnknownRules(lines); !slices.Equal(got, want) || u.HasUnknownRule() != (want != nil) {
			t.Errorf("%s: the unknown rules are %v", test.rules, got)
		}
	}
}

func TestUnknownRulesOutsideUsers(t *testing.T) {
	lines := []string{"group g ~* +@all", "role r -@all new", "user u on nopass -@all role=r", ""}
	users, err := Parse(lines, 0, noCategories)
	if u := users["u"]; err != nil || len(users) != 1 || !u.HasUnknownRule() || u.OnlyMonitors() {
		t.Errorf("got %v, %v", users, err)
	}
	if got := UnknownRules(lines); len(got) != 2 || got[0].Name != "group" || got[1].Name != "new" {
		t.Errorf("the unknown rules are %v", got)
	}
}
