package native

import (
	"crypto/sha256"
	"slices"

	"github.com/coordd/coordd/internal/access"
)

// This file converts between the public User and the types of package access.

// User configures a client identity.
type User struct {
	Name      string
	Passwords []string // any one is accepted
	Operator  bool     // may change the cluster and end the holds of others
	Reader    bool     // may only read
	// Hashes are the SHA-256 hashes of additional passwords.
	Hashes [][sha256.Size]byte
	Rights
	// Quota needs a node that is a [transport.Changer], except for connections and requests.
	Quota Quota
	// Disabled keeps the user from authenticating.
	Disabled bool
	// Deleted means that the user has no account. It keeps authentication on even as the only user.
	Deleted bool
}

// Rights restrict a user within its role. A nil field means no restriction.
type Rights struct {
	// Names are the allowed prefixes of lock, election, pool and key names.
	Names []string
	// Channels are the allowed prefixes of channels, for publishing and subscribing.
	Channels []string
	// Commands are the allowed commands in lower case. Subcommands are listed as client|list, without
	// their container command.
	Commands []string
	// NestedCommands are allowed in scripts and transactions, in addition to Commands.
	NestedCommands []string
	// NamePatterns and ChannelPatterns are glob patterns that allow more than Names and Channels.
	NamePatterns, ChannelPatterns []string
}

// permissions makes the meaning of nil lists explicit. Channels default to the names.
func (r Rights) permissions() access.Permissions {
	p := access.Everything()
	if r.Names != nil {
		p.Names = access.Scope{Prefixes: r.Names, Patterns: r.NamePatterns}
	}
	p.Channels = p.Names
	if r.Channels != nil {
		p.Channels = access.Scope{Prefixes: r.Channels, Patterns: r.ChannelPatterns}
	}
	if r.Commands != nil {
		listed := slices.Sorted(slices.Values(r.Commands))
		p.Commands = access.Commands{Listed: listed, Nested: r.NestedCommands}
	}
	return p
}

// Rights returns the account's rights. Names and Channels are never nil.
func (a *Account) Rights() Rights {
	p := a.permissions
	r := Rights{
		Names: append([]string{}, p.Names.Prefixes...), NamePatterns: p.Names.Patterns,
		Channels: append([]string{}, p.Channels.Prefixes...), ChannelPatterns: p.Channels.Patterns,
		NestedCommands: p.Commands.Nested,
	}
	if !p.Commands.All {
		r.Commands = append([]string{}, p.Commands.Listed...)
	}
	return r
}

func accountsOf(users []User) *accounts {
	a := newAccounts(len(users) == 0)
	for _, u := range users {
		if !u.Deleted {
			a.byName[u.Name] = &Account{
				Name: u.Name, Operator: u.Operator, Reader: u.Reader, disabled: u.Disabled,
				hashes: access.Hashes(u.Hashes, u.Passwords), permissions: u.permissions(), quota: u.Quota,
			}
		}
	}
	return a
}

// Users returns the users sorted by name, without their passwords.
func (s *Service) Users() (users []User) {
	for _, a := range s.Accounts() {
		users = append(users, User{
			Name: a.Name, Operator: a.Operator, Reader: a.Reader, Rights: a.Rights(), Disabled: a.disabled,
		})
	}
	return users
}

// SetUsers replaces the users. It returns the names of those that were removed or lost a
// right.
func (s *Service) SetUsers(users []User) (gone map[string]bool) {
	return s.setAccounts(accountsOf(users), false)
}
