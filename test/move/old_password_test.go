//go:build integration

package move

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/coordd/coordd/internal/testkit/localcluster"
)

func TestTakeTestsEveryUserThatCanWriteMovedNames(t *testing.T) {
	f := newFixture(t, localcluster.Plan{},
		"--requirepass", "admin", "--user", "shop", "on", ">new", "~*", "&*", "+@all")
	f.Flags = []string{"--redis-user", "shop", "--redis-password", "new"}
	f.run("create", "--redis", f.redis.URL(), "--prefix", "lock:")
	f.startProxy("--ignore-redis-acl")
	setUsers := func(rules ...string) {
		admin := dial(t, f.redis.Address)
		defer admin.Close()
		admin.expect("AUTH shop new", "OK")
		for _, rule := range rules {
			admin.expect("ACL SETUSER "+rule, "OK")
		}
	}
	file := filepath.Join(t.TempDir(), "old")
	refuses := func(users string, flags ...string) {
		t.Helper()
		f.fails(75, "still works in Redis for the "+users+", so", "take",
			append(flags, "--old-password-file", file)...)
	}
	takes := func(want string, flags ...string) {
		t.Helper()
		output := f.switchTo("take", append(flags, "--old-password-file", file)...)
		if !strings.Contains(output, want) {
			t.Errorf("want %q in:\n%s", want, output)
		}
		f.switchTo("back")
	}

	setUsers("shop >old")
	for _, saved := range []string{"\ufeffold\r\n", "\xff\xfeo\x00l\x00d\x00", "old \r\n", "old\n"} {
		if err := os.WriteFile(file, []byte(saved), 0o600); err != nil {
			t.Fatal(err)
		}
		refuses("user shop")
	}

	setUsers("shop <old",
		"monitor on nopass ~* +@read +@scripting +info", "reader on nopass ~* +@all -@write",
		"viewer on nopass %R~* +@all", "cache on >old ~cache:* ~lock ~locks:* +@all",
		"split on >old ~lock:* +get (~cache:* +set)",
		"a on >old ~lock:job +set", "b on >old ~*:job +@hash", "c on >old %W~l[aeo]c?:1* +@all",
		"d on >old (~lock:* +set)", "e on >old ~* +set|lock:job", "f on nopass ~* +@all")
	refuses("users a, b, c, d, e, f")
	refuses("user cache", "--old-user", "cache")
	refuses("user cache", "--old-user", "cache", "--old-user", "shop")
	refuses("user cache", "--old-user", "shop,cache")
	refuses("users a, b, c, d, e, f", "--old-user", "typo")
	takes("for the user shop\n", "--old-user", "shop")

	setUsers("a <old", "b off", "c reset", "d reset", "e reset")
	takes("for the users a, b, default, shop\n", "--allow", "user=f")
	setUsers("f reset", "default nopass")
	refuses("user default", "--allow", "user=default")
	setUsers("default -@write")
	takes("for the users a, b, shop\n")

	setUsers("default off", "shop -acl|list >old")
	refuses("user shop")
	setUsers("shop <old")
	f.fails(75, "cannot be tested", "take", "--old-password-file", file)
	takes("are unverified", "--old-user", "shop")
}
