//go:build integration

package mover

import (
	"strings"
	"testing"
)

// newPasswordFixture tests the password "old", which no user accepts until the test says so.
func newPasswordFixture(t *testing.T, users ...string) *fixture {
	f := newFixture(t)
	f.old = OldAccess{Passwords: []string{"old"}}
	f.setUsers("default resetpass >admin")
	f.setUsers(users...)
	return f
}

func (f *fixture) setUsers(rules ...string) {
	for _, rule := range rules {
		f.redis(append([]string{"ACL", "SETUSER"}, strings.Fields(rule)...)...)
	}
}

func (f *fixture) refusesFor(users string) {
	f.t.Helper()
	f.refuses("still works in Redis for the " + users + ", so")
}

func TestS39_TakeTestsEachWriter(t *testing.T) {
	f := newPasswordFixture(t, "shop on >old ~lock:* +set", "cache on >old ~cache:* +set")
	f.Allow = []string{"user=cache"}
	f.refusesFor("user shop")
	f.Allow = []string{"user=shop"}
	f.takes("--allow exempts it")
}

func TestS39_TakeTestsWritersOfAddedPrefixes(t *testing.T) {
	f := newPasswordFixture(t, "cron on >old ~cron:* +set")
	f.takes()
	f.addPrefix("cron:")
	f.refusesFor("user cron")
}

func TestS39_TakeTestsEachReadingOfThePassword(t *testing.T) {
	f := newPasswordFixture(t, "shop on >old ~* +set")
	f.old.Passwords = []string{"old ", "old"}
	f.refusesFor("user shop")
}

func TestS39_TakeTestsDefaultAndOwnUserWithoutAList(t *testing.T) {
	f := newPasswordFixture(t, "default >old", "mover >old -acl|list")
	f.refusesFor("users default, mover")
}

func TestS39_TakeNeedsNamedUsersWithoutAList(t *testing.T) {
	f := newPasswordFixture(t, "shop on >old ~* +@all")
	for _, rule := range []string{"mover -acl|cat", "mover +acl|cat -acl|list"} {
		f.setUsers(rule)
		f.refuses("the other users cannot be tested")
	}
	f.setUsers("shop <old")
	f.old.Users = []string{"shop"}
	f.takes()
}

func TestS39_AllowDoesNotExemptTheDefaultUser(t *testing.T) {
	f := newPasswordFixture(t, "default nopass")
	f.Allow = []string{"user=default"}
	f.refusesFor("user default")
}

// Only WRONGPASS and NOAUTH show that the password is retired.
func TestS39_FailedLoginIsNoRefusalOfThePassword(t *testing.T) {
	f := newPasswordFixture(t, "shop on >old ~* +@all")
	for _, request := range [][]string{
		nil,             // the connection breaks
		{"HELLO", "99"}, // Redis answers with another error
	} {
		f.toRedis.replace("AUTH shop", request...)
		f.refuses("cannot check the old password for the user shop")
	}
}

func TestS39_TemporaryErrorDoesNotSkipTheListOfUsers(t *testing.T) {
	f := newPasswordFixture(t, "shop on >old ~* +@all")
	for _, f.old.Users = range [][]string{nil, {"typo"}} {
		for _, command := range []string{"ACL LIST", "ACL CAT"} {
			f.toRedis.replace(command, errorReply("BUSY a script is running")...)
			f.refuses("cannot list the users of Redis")
		}
	}
}

func TestS39_TakeTestsEachNamedUser(t *testing.T) {
	f := newPasswordFixture(t, "shop on >old ~* +get", "cron on >new ~* +@all", "a,b on >old")
	f.Allow = []string{"user=shop"}
	for _, f.old.Users = range [][]string{{"shop", "cron"}, {"cron", "shop"}, {"cron, shop,"}} {
		f.refusesFor("user shop")
	}
	f.old.Users = []string{"a,b"}
	f.refusesFor("user a,b")

	f.setUsers("shop <old", "other on >old ~* +@all")
	f.old.Users = []string{"shop,cron", "shop"}
	f.takes("refuses the old password for the users cron, shop\n")
}

func TestS39_UnknownOldUserDoesNotReplaceTheWriters(t *testing.T) {
	f := newPasswordFixture(t, "shop on >old ~lock:* +set", "cron on >new ~* +@all")
	for _, f.old.Users = range [][]string{{"Shop"}, {"cron,typo"}, {"typo", "cron"}, {","}} {
		f.refusesFor("user shop")
	}
	f.old.Users = []string{"typo"}
	f.setUsers("mover -acl|cat")
	f.refusesFor("user shop")
}

func TestDeletedOldUserPasses(t *testing.T) {
	f := newPasswordFixture(t, "default nopass -@write", "cache on >old ~cache:* +@all")
	f.old.Users = []string{"shop"}
	f.takes("Redis does not have the user shop", "for the users mover, shop\n")
}

func TestDeletedOldUserPassesWithoutCategories(t *testing.T) {
	f := newPasswordFixture(t, "mover -acl|cat", "default nopass resetkeys",
		"cache on >old ~cache:* +@write")
	f.old.Users = []string{"shop"}
	f.takes("Redis refuses ACL CAT", "for the users mover, shop\n")
}

func TestS39_NamedUsersAreTestedWithoutAList(t *testing.T) {
	f := newPasswordFixture(t, "mover -acl|list", "shop on >old", "a,b on >old")
	f.old.Users = []string{"cron,shop", "a,b"}
	f.refusesFor("users a,b, shop")
	f.old.Users = []string{"typo"}
	f.takes("are unverified")
}
