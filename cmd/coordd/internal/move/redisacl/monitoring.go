package redisacl

import (
	"slices"
	"strings"
)

// monitoringCommands change nothing in Redis, and reveal no keys, values or passwords.
var monitoringCommands = []string{
	"auth", "client|setinfo", "client|setname", "command", "dbsize", "echo", "hello", "info",
	"lastsave", "ping", "quit", "reset", "role", "select", "time",
}

// OnlyMonitors reports whether the user may run only commands such as PING and INFO. Having no keys
// is not enough, because ACL SETUSER, CONFIG and FLUSHALL need none. It is false for a nil User.
func (u *User) OnlyMonitors() bool {
	return u != nil && !u.hasUnknown &&
		!slices.ContainsFunc(u.selectors, (*selector).exceedsMonitoring)
}

func (s *selector) exceedsMonitoring() bool {
	for name, allowed := range s.commands {
		container, _, _ := strings.Cut(name, "|")
		if allowed && !slices.Contains(monitoringCommands, name) &&
			!slices.Contains(monitoringCommands, container) {
			return true
		}
	}
	return s.allCommands
}
