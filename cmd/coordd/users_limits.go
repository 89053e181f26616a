package main

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/coordd/coordd/cmd/coordd/internal/options"
	"github.com/coordd/coordd/transport/native"
	"github.com/coordd/coordd/transport/resp"
)

// userLimit is a line "limit NAME WHAT VALUE …" of the users file.
type userLimit struct {
	user, what string
	values     []string
}

// limiting are the words that may stand for WHAT, with what each does.
var limiting = map[string]func(user *resp.User, values []string){
	"names": func(user *resp.User, prefixes []string) {
		user.Names = append(user.Names, prefixes...)
	},
	"channels": func(user *resp.User, prefixes []string) {
		user.Channels = append(user.Channels, prefixes...)
	},
	"commands": func(user *resp.User, rules []string) {
		user.Commands = append(user.Commands, rules...)
	},
}

// quotas are the words that may stand for WHAT before a number. A later line replaces the number.
var quotas = map[string]func(quota *resp.Quota) *int{
	"connections": func(quota *resp.Quota) *int { return &quota.Connections },
	"sessions":    func(quota *resp.Quota) *int { return &quota.Sessions },
	"locks":       func(quota *resp.Quota) *int { return &quota.Locks },
	"waiters":     func(quota *resp.Quota) *int { return &quota.Waiters },
	"requests":    func(quota *resp.Quota) *int { return &quota.Requests },
}

// allChannels stands for WHAT without a value: the empty prefix cannot be written.
const allChannels = "allchannels"

// parseLimit reads what follows the word limit. Its error says what it should have been.
func parseLimit(text string) (userLimit, error) {
	words := strings.Fields(text)
	// A lone # begins a comment, except as the first value, where ACL SETUSER may have written it.
	if len(words) > 3 {
		if comment := slices.Index(words[3:], "#"); comment >= 0 {
			words = words[:3+comment]
		}
	}
	switch {
	case len(words) == 2 && words[1] == allChannels:
		return userLimit{words[0], "channels", []string{""}}, nil
	case len(words) >= 3 && limiting[words[1]] != nil:
		return userLimit{words[0], words[1], words[2:]}, nil
	case len(words) >= 2 && quotas[words[1]] != nil:
		if len(words) == 3 && readQuota(words[2]) > 0 {
			return userLimit{words[0], words[1], words[2:]}, nil
		}
		return userLimit{}, fmt.Errorf(`"limit NAME %s COUNT", with a number from 1 to %d`, words[1],
			native.MaxQuota)
	}
	return userLimit{}, errors.New(`"limit NAME names PREFIX …", or the same with "channels", ` +
		`"limit NAME commands COMMAND …", or "limit NAME locks COUNT", or the same with ` +
		`"connections", "sessions", "waiters" or "requests"`)
}

// readQuota gives 0 for what is no number in its range.
func readQuota(text string) int {
	count, err := strconv.Atoi(text)
	if err != nil || count < 1 || count > native.MaxQuota {
		return 0
	}
	return count
}

// applyLimits gives users their limits. One for nobody is an error: its name may be mistyped, and
// who was meant would have no limit.
func applyLimits(users []resp.User, limits []userLimit) error {
	for _, limit := range limits {
		at := slices.IndexFunc(users, func(user resp.User) bool { return user.Name == limit.user })
		if at < 0 {
			return options.Configf("--users-file limits the user %q, and there is none", limit.user)
		}
		if quota := quotas[limit.what]; quota != nil {
			*quota(&users[at].Quota) = readQuota(limit.values[0])
			continue
		}
		limiting[limit.what](&users[at], limit.values)
	}
	return nil
}
