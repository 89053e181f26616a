package access

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/coordd/coordd/fsm/command"
)

// Limits of one user.
const (
	MaxPatterns = 256 // of names and channels together; they are logged with each of its scripts
	MaxQuota    = 1_000_000_000

	maxUserNameBytes = 256
	maxUserPasswords = 16
)

// NewUser returns a disabled user that may do nothing, as a new one in Redis.
func NewUser(name string) command.User {
	return command.User{Name: name, Disabled: true, Commands: []string{"-@all"}}
}

// Unrestricted returns a user that may use every name and every command of its role. It has no
// password yet.
func Unrestricted(name string) command.User {
	return command.User{Name: name, Names: []string{anyName}, Commands: []string{"+@all"}}
}

// Hashes returns the given hashes followed by those of the passwords.
func Hashes(hashes [][sha256.Size]byte, passwords []string) [][sha256.Size]byte {
	hashes = slices.Clone(hashes)
	for _, password := range passwords {
		hashes = append(hashes, sha256.Sum256([]byte(password)))
	}
	return hashes
}

// Quotas returns the limits that a user has, by the names of their rules.
func Quotas(user *command.User) map[string]uint32 {
	limits := map[string]uint32{}
	for name, field := range quotaRules {
		if limit := *field(user); limit > 0 {
			limits[name] = limit
		}
	}
	return limits
}

// clone returns a copy that shares no memory with user.
func clone(user command.User) command.User {
	user.Hashes, user.Withdrawn = slices.Clone(user.Hashes), slices.Clone(user.Withdrawn)
	user.Names, user.Channels = slices.Clone(user.Names), slices.Clone(user.Channels)
	user.Commands = slices.Clone(user.Commands)
	return user
}

// Digest is equal for users that differ only in the order of passwords and patterns. Nodes of
// different releases compare digests, so the result must not change.
func Digest(user command.User) string {
	u := clone(user)
	slices.SortFunc(u.Hashes, func(a, b [sha256.Size]byte) int { return slices.Compare(a[:], b[:]) })
	slices.Sort(u.Names)
	slices.Sort(u.Channels)
	digest := sha256.Sum256(fmt.Appendf(nil, "%#v", u))
	return fmt.Sprintf("%x", digest[:12])
}

// CheckStorable returns an error if a user must not be stored in the log.
func CheckStorable(u *command.User) error {
	patterns := slices.Concat(u.Names, u.Channels)
	globs := ScopeOf(patterns).Patterns
	switch {
	case u.Name == "" || len(u.Name) > maxUserNameBytes || strings.Contains(u.Name, ":"):
		return fmt.Errorf("a user name has 1 to %d bytes and no colon", maxUserNameBytes)
	case !isOneWord(u.Name) || !isOneWord(strings.Join(patterns, "")):
		return errors.New("user names and patterns must be printable text without blanks")
	case len(u.Hashes) > maxUserPasswords:
		return fmt.Errorf("the user %q has more than %d passwords", u.Name, maxUserPasswords)
	case len(patterns) > MaxPatterns:
		return fmt.Errorf("the user %q has more than %d patterns", u.Name, MaxPatterns)
	case slices.ContainsFunc(globs, func(g string) bool { return len(g) > command.MaxPatternBytes }):
		return fmt.Errorf("a pattern that is not a prefix has at most %d bytes", command.MaxPatternBytes)
	case u.Operator && (!slices.Contains(u.Names, anyName) ||
		u.OwnChannels && !slices.Contains(u.Channels, anyName)):
		return fmt.Errorf("the user %q is an operator, so its names and channels cannot be "+
			"restricted", u.Name)
	}
	return nil
}

func isOneWord(text string) bool {
	return utf8.ValidString(text) &&
		!strings.ContainsFunc(text, func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) })
}
