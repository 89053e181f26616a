package usersfile

import (
	"crypto/sha256"
	"slices"
	"strings"

	"github.com/coordd/coordd/internal/access"
)

const redisRuleAdvice = "it has the rules of a Redis ACL file, which belong into coordd users or " +
	"ACL SETUSER"

// isRedisRule reports whether a line is one of Redis' users.acl, such as "user app on >pw ~app:*".
func isRedisRule(line string) bool {
	name, _, _ := strings.Cut(line, ":")
	words := strings.Fields(name)
	if len(words) < 3 || words[0] != "user" {
		return false
	}
	return slices.ContainsFunc(words[2:], func(word string) bool {
		return strings.IndexAny(word, ">~") == 0 || word == "nopass" ||
			word[0] == '#' && len(word) == 1+2*sha256.Size
	})
}

// unusableUser stands for a line of users.acl that has a colon, and so passes as NAME:PASSWORD.
// That name would show the password in every list of users. Leaving the line out could leave no
// user at all, and then clients would need no password.
func unusableUser(line string) access.User {
	name := strings.Fields(line)[1] + " (unusable Redis ACL rule)"
	return access.User{Name: name, Hashes: [][sha256.Size]byte{{}}}
}
