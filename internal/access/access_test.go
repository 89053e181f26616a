package access

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/coordd/coordd/fsm/command"
)

var testCatalog = Catalog{{"get", []string{"@read"}}, {"publish", nil}, {"client|id", nil}}

func TestEmptyValuesAllowNothing(t *testing.T) {
	none := []string{}
	users := []command.User{
		{}, NewUser("new"), {Names: none, Channels: none, OwnChannels: true, Commands: none},
		{Commands: []string{"-get"}}, {Commands: []string{"+of-a-newer-build"}},
	}
	for i, p := range append(testCatalog.Compile(users), Permissions{}) {
		for _, name := range []string{"", "*", "get", "publish", "client|id"} {
			if p.Names.Has(name) || p.Names.HasPrefix(name) || p.Channels.HasPattern(name) ||
				p.Commands.HasNested(name) || !p.Restricted() {
				t.Errorf("case %d allows %q: %+v", i, name, p)
			}
		}
	}
	p := testCatalog.Compile([]command.User{Unrestricted("all")})[0]
	if !p.Covers(new(Everything())) {
		t.Errorf("an unrestricted user has %+v", p)
	}
}

func TestPrefixesStayLiteralAsGlobs(t *testing.T) {
	want := Scope{Prefixes: []string{"*", `a\`, "[b]?", "\xff"}, Patterns: []string{"x", "*:y"}}
	if got := ScopeOf(want.Globs()); !reflect.DeepEqual(got, want) || got.Has("other") {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestApplyDoesNotModifyItsInput(t *testing.T) {
	user := command.User{
		Hashes: Hashes(nil, []string{"a", "b"}), Commands: []string{"-get", "+client"},
	}
	before := Digest(user)
	changed, err := testCatalog.Apply(user, bytes.Fields([]byte("<a +get")))
	if err != nil || Digest(user) != before || Digest(changed) == before {
		t.Errorf("got %+v, %v; the input became %+v", changed, err, user)
	}
}
