package usersfile

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/coordd/coordd/internal/access"
	"github.com/coordd/coordd/internal/options"
)

// userLimit is a line "limit NAME KIND VALUE …" of the users file.
type userLimit struct {
	user, kind string
	values     []string
}

// listLimits are the kinds of limit that take a list. Further lines extend the list.
var listLimits = map[string]func(user *access.User, values []string){
	"names": func(user *access.User, prefixes []string) {
		user.Names = append(user.Names, prefixes...)
	},
	"channels": func(user *access.User, prefixes []string) {
		user.Channels = append(user.Channels, prefixes...)
	},
	"commands": func(user *access.User, rules []string) {
		user.Commands = append(user.Commands, rules...)
	},
}

// quotas are the kinds of limit that take a number. A later line replaces the number.
var quotas = map[string]func(quota *access.Quota) *int{
	"connections": func(quota *access.Quota) *int { return &quota.Connections },
	"sessions":    func(quota *access.Quota) *int { return &quota.Sessions },
	"locks":       func(quota *access.Quota) *int { return &quota.Locks },
	"waiters":     func(quota *access.Quota) *int { return &quota.Waiters },
	"requests":    func(quota *access.Quota) *int { return &quota.Requests },
}

// allChannels is a limit without a value, because the empty prefix cannot be written.
const allChannels = "allchannels"

// limitWords splits what follows the word "limit", and removes a comment. A separate # begins one,
// except as the first value, where ACL SETUSER may have written it. A word such as #general may be
// a prefix or begin a comment. It is kept and returned as unclear, but the ordinary words after it
// are dropped, because a comment must not grant anything.
func limitWords(text string) (words []string, unclear string) {
	for i, word := range strings.Fields(text) {
		switch {
		case i < 3:
		case word == "#":
			return words, unclear
		case resemblesComment(word):
			unclear = cmp.Or(unclear, word)
		case unclear != "":
			continue
		}
		words = append(words, word)
	}
	return words, unclear
}

func resemblesComment(word string) bool {
	return strings.HasPrefix(word, "#") || strings.HasPrefix(word, "//") ||
		strings.HasPrefix(word, ";")
}

// parseLimit parses what follows the word "limit". Its error describes the expected form.
func parseLimit(text string) (userLimit, error) {
	words, _ := limitWords(text)
	switch {
	case len(words) == 2 && words[1] == allChannels:
		return userLimit{words[0], "channels", []string{""}}, nil
	case len(words) >= 3 && listLimits[words[1]] != nil:
		return userLimit{words[0], words[1], words[2:]}, nil
	case len(words) >= 2 && quotas[words[1]] != nil:
		if len(words) == 3 && parseQuota(words[2]) > 0 {
			return userLimit{words[0], words[1], words[2:]}, nil
		}
		return userLimit{}, fmt.Errorf(`"limit NAME %s COUNT", with a number from 1 to %d`, words[1],
			access.MaxQuota)
	}
	return userLimit{}, errors.New(`"limit NAME names PREFIX …", or the same with "channels", ` +
		`"limit NAME commands COMMAND …", or "limit NAME locks COUNT", or the same with ` +
		`"connections", "sessions", "waiters" or "requests"`)
}

// parseQuota returns 0 unless text is a number in the valid range.
func parseQuota(text string) int {
	count, err := strconv.Atoi(text)
	if err != nil || count < 1 || count > access.MaxQuota {
		return 0
	}
	return count
}

// applyLimits applies limits to users. A limit for an unknown user is an error, because a typo
// would leave the intended user unrestricted.
func applyLimits(users []access.User, limits []userLimit) error {
	for _, limit := range limits {
		at := slices.IndexFunc(users, func(user access.User) bool { return user.Name == limit.user })
		if at < 0 {
			return options.Configf("--users-file has a limit for the unknown user %q", limit.user)
		}
		if quota := quotas[limit.kind]; quota != nil {
			*quota(&users[at].Quota) = parseQuota(limit.values[0])
			continue
		}
		listLimits[limit.kind](&users[at], limit.values)
	}
	return nil
}
