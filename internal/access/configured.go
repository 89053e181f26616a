package access

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"

	"github.com/coordd/coordd/fsm/command"
)

// User is a user as a node's users file or flags configure it.
type User struct {
	Name      string   // "default" is the user of a client that sends only a password
	Passwords []string // any one is accepted, so that it can be replaced without an outage
	Operator  bool     // may change the cluster and end the holds of others
	Reader    bool     // may only read
	// Hashes are the SHA-256 hashes of further passwords.
	Hashes [][sha256.Size]byte

	// Names are the allowed prefixes of locks, elections, pools and keys, and Channels those of
	// channels. A nil Names allows all, and a nil Channels those of Names. An empty list that is not
	// nil allows none.
	Names, Channels []string
	// Commands are rules of Redis' ACL, in order: a command, @category, or one of them after a minus.
	// Without any, the user may run all commands of its role.
	Commands []string
	Quota    Quota
}

// Quota limits a user's resources on one node. Each limit is at most MaxQuota, and 0 means none.
type Quota struct {
	Connections int // Redis connections plus HTTP requests in progress
	Sessions    int // opened through this node
	Locks       int // acquired through this node; a key created by a Redis command counts
	Waiters     int // queued acquires and blocked pops
	Requests    int // per second, not counting releases and renewals
}

func (q Quota) check() error {
	for _, limit := range []struct {
		name  string
		value int
	}{
		{"connections", q.Connections}, {"sessions", q.Sessions}, {"locks", q.Locks},
		{"waiters", q.Waiters}, {"requests", q.Requests},
	} {
		if limit.value < 0 || limit.value > MaxQuota {
			return fmt.Errorf("a quota of %d %s does not lie between 0 and %d", limit.value, limit.name,
				MaxQuota)
		}
	}
	return nil
}

// Explicit returns the user in the form of the log, which spells out every permission.
func (user *User) Explicit() command.User {
	u := Unrestricted(user.Name)
	u.Hashes, u.Operator, u.Reader = Hashes(user.Hashes, user.Passwords), user.Operator, user.Reader
	if user.Names != nil {
		u.Names = Scope{Prefixes: user.Names}.Globs()
	}
	u.Channels, u.OwnChannels = Scope{Prefixes: user.Channels}.Globs(), user.Channels != nil
	for i, rule := range user.Commands {
		if !strings.HasPrefix(rule, "-") {
			rule = "+" + strings.TrimLeft(rule, "+")
			if i == 0 {
				AddCommandRule(&u, "-@all")
			}
		}
		AddCommandRule(&u, rule)
	}
	q := user.Quota
	u.MaxConnections, u.MaxSessions = uint32(q.Connections), uint32(q.Sessions)
	u.MaxLocks, u.MaxWaiters, u.MaxRequests = uint32(q.Locks), uint32(q.Waiters), uint32(q.Requests)
	return u
}

// CheckUsers returns all faults of configured users, or nil.
func (c Catalog) CheckUsers(users []User) error {
	var faults []error
	seen := map[string]bool{}
	for _, user := range users {
		switch {
		case user.Name == "":
			faults = append(faults, errors.New("a user has no name"))
		case seen[user.Name]:
			faults = append(faults, fmt.Errorf("the user %q is named twice", user.Name))
		case user.Operator && user.Reader:
			faults = append(faults,
				fmt.Errorf("the user %q cannot be an operator who only reads", user.Name))
		case user.Operator && len(user.Names)+len(user.Channels) > 0:
			faults = append(faults, fmt.Errorf("the user %q is an operator, so its names and "+
				"channels cannot be restricted", user.Name))
		case len(user.Names)+len(user.Channels) > MaxPatterns:
			faults = append(faults, fmt.Errorf("the user %q has more than %d prefixes",
				user.Name, MaxPatterns))
		case len(user.Passwords)+len(user.Hashes) == 0:
			faults = append(faults, fmt.Errorf("the user %q has no password", user.Name))
		}
		if err := user.Quota.check(); err != nil {
			faults = append(faults, fmt.Errorf("the user %q: %w", user.Name, err))
		}
		if err := c.CheckRules(user.Commands...); err != nil {
			faults = append(faults, fmt.Errorf("the user %q: %w", user.Name, err))
		}
		for _, password := range user.Passwords {
			if password == "" {
				faults = append(faults, fmt.Errorf("a password of the user %q is empty", user.Name))
			}
		}
		seen[user.Name] = true
	}
	return errors.Join(faults...)
}
