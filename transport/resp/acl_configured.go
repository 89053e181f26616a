package resp

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/coordd/coordd/fsm/command"
)

// draftOf makes the implicit permissions of a configured user explicit. A new user has none.
func draftOf(user *User) *userDraft {
	d := newDraft(user.Name)
	d.Operator, d.Reader = user.Operator, user.Reader
	d.Hashes = slices.Clone(user.Hashes)
	for _, password := range user.Passwords {
		d.Hashes = append(d.Hashes, sha256.Sum256([]byte(password)))
	}
	d.Disabled = len(d.Hashes) == 0
	d.Names, d.Channels = globsOf(user.Names, nil), globsOf(user.Channels, nil)
	d.OwnChannels = len(user.Channels) > 0
	if !d.Disabled && len(d.Names) == 0 {
		d.Names = []string{anyName}
	}
	if !d.Disabled && (len(user.Commands) == 0 || strings.HasPrefix(user.Commands[0], "-")) {
		d.Commands = []string{"+@all"}
	}
	for _, rule := range user.Commands {
		if !strings.HasPrefix(rule, "-") {
			rule = "+" + strings.TrimLeft(rule, "+")
		}
		d.addCommand(rule)
	}
	q := user.Quota
	d.MaxConnections, d.MaxSessions = uint32(q.Connections), uint32(q.Sessions)
	d.MaxLocks, d.MaxWaiters, d.MaxRequests = uint32(q.Locks), uint32(q.Waiters), uint32(q.Requests)
	return d
}

func quotaOf(u *command.User) Quota {
	return Quota{
		Connections: int(u.MaxConnections), Sessions: int(u.MaxSessions), Locks: int(u.MaxLocks),
		Waiters: int(u.MaxWaiters), Requests: int(u.MaxRequests),
	}
}

// digestOf is equal for configured users that differ only in how they are written: in the order of
// passwords and prefixes, and in whether a password is hashed.
func digestOf(user *User) string {
	d := draftOf(user)
	slices.SortFunc(d.Hashes, func(a, b [sha256.Size]byte) int { return slices.Compare(a[:], b[:]) })
	slices.Sort(d.Names)
	slices.Sort(d.Channels)
	digest := sha256.Sum256(fmt.Appendf(nil, "%#v", d.User))
	return fmt.Sprintf("%x", digest[:12])
}

// applyRules applies the rules of ACL SETUSER to a configured user. It refuses what a User cannot
// express, because an approximation would grant more than was requested.
func applyRules(user *User, rules [][]byte) error {
	d := draftOf(user)
	if err := d.applyAll(rules); err != nil {
		return err
	}
	names, namePatterns := splitGlobs(d.Names)
	channels, channelPatterns := splitGlobs(d.Channels)
	switch {
	case d.Disabled:
		return notInFile("a user must be 'on'; ACL DELUSER removes one")
	case len(d.Hashes) == 0:
		return notInFile("a user needs a password, as in >PASSWORD")
	case len(namePatterns)+len(channelPatterns) > 0:
		return notInFile("permissions are by prefix: a pattern must end with * and have no other " +
			"wildcard")
	case len(names) == 0:
		return notInFile("a user needs names, as in ~billing:* or allkeys")
	case d.OwnChannels && len(channels) == 0:
		return notInFile("a user needs channels after resetchannels, as in &billing:*")
	case d.Operator != user.Operator || d.Reader != user.Reader || quotaOf(&d.User) != user.Quota:
		return notInFile("ACL SETUSER cannot change roles and quotas")
	}
	user.Passwords, user.Hashes = nil, d.Hashes
	user.Names, user.Channels, user.Commands = names, nil, d.Commands
	if d.OwnChannels {
		user.Channels = channels
	}
	if names[0] == "" {
		if user.Names = nil; slices.Contains(channels, "") {
			user.Channels = nil
		}
	}
	if slices.Equal(d.Commands, []string{"+@all"}) {
		user.Commands = nil
	}
	return nil
}

func notInFile(problem string) error {
	return errors.New("in a users file, " + problem +
		"; users in the cluster's log have no such restriction, and need machine version 8")
}
