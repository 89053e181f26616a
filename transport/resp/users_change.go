package resp

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
	"github.com/coordd/coordd/transport/native"
)

const (
	maxUserNameBytes = 256
	maxUserPasswords = 16

	// enforcementTimeout is how long a change of users waits for members that respond but lag.
	enforcementTimeout = 3 * time.Second
	enforcementPoll    = 10 * time.Millisecond
)

// sinceStoredUsers is the machine version that added users to the log.
var sinceStoredUsers = command.SinceOf(command.ChangeUsers{})

// errUsersNotStored is the error of changeUsers if the log cannot hold users.
var errUsersNotStored = errors.New("users cannot be stored in the cluster's log")

// userChange computes a change, and its reply, from the current users. It may run several times.
type userChange func(ctx context.Context, set *userSet) (command.ChangeUsers, command.Reply, error)

// changeUsers commits a change, and waits until the members that respond enforce it. If another
// change comes first, it computes its own again.
func (c *connection) changeUsers(change userChange) (command.Reply, error) {
	s, keeper := c.server, c.server.optional.users
	if keeper == nil || !s.config.ReplicateUsers {
		return command.Reply{}, fmt.Errorf("%w of this node", errUsersNotStored)
	}
	ctx, cancel := context.WithTimeout(c.ctx, operatorPatience)
	defer cancel()
	if err := keeper.AwaitUsers(ctx); err != nil { // the machine version must be current too
		return command.Reply{}, err
	}
	if s.config.Node.Status().MachineVersion < sinceStoredUsers {
		_ = keeper.Sync(ctx) // it may just have been raised; a users file needs no leader
	}
	if version := s.config.Node.Status().MachineVersion; version < sinceStoredUsers {
		return command.Reply{}, fmt.Errorf("%w before machine version %d, and it has version %d; "+
			"\"coordd status\" says why", errUsersNotStored, sinceStoredUsers, version)
	}
	for {
		if err := keeper.Sync(ctx); err != nil {
			return command.Reply{}, err
		}
		s.refreshUsers(false)
		set := s.users.load()
		if c.user.Gone() {
			return native.NotOperator(c.current.fullName()), nil
		}
		op, reply, err := change(ctx, &set)
		if err != nil || len(op.Put)+len(op.Remove) == 0 {
			return reply, err
		}
		op.Revision = set.revision
		replies, err := s.config.Node.Execute(ctx, c.lane, []command.Op{op})
		switch {
		case err != nil:
			return command.Reply{}, err
		case replies[0].IsError():
			return replies[0], nil
		case replies[0].Integer != 0:
			s.awaitEnforcement(ctx, uint64(replies[0].Integer))
			return reply, nil
		}
	}
}

// awaitEnforcement waits until this node and the members that respond enforce a revision of the
// users. The others do so when they catch up, so the change has succeeded in any case.
func (s *Server) awaitEnforcement(ctx context.Context, revision uint64) {
	ctx, cancel := context.WithTimeout(ctx, enforcementTimeout)
	defer cancel()
	for {
		s.refreshUsers(false)
		enforced := s.users.load().revision >= revision
		reports, _ := s.optional.users.AskUsers(ctx)
		for _, report := range reports {
			enforced = enforced && report.Revision >= revision
		}
		if enforced {
			return
		}
		select {
		case <-time.After(enforcementPoll):
		case <-ctx.Done():
			s.config.Logger.Warn("a member lags behind, and does not enforce a change of users yet")
			return
		}
	}
}

// replyUserChange sends the result of a command that changes users.
func (c *connection) replyUserChange(reply command.Reply, err error) {
	if code := transport.CodeOf(err); code == command.CodeUnknownOutcome {
		reply = command.Errorf(code, "the users may or may not have been changed; repeat the command")
	} else if code != command.CodeNone {
		reply = native.Refusal(err)
	} else if err != nil {
		reply = errorf("%s", err)
	}
	c.reply(reply)
}

// setUser applies rules to a user. initial is the state of a user that does not exist yet.
func (c *connection) setUser(initial *userDraft, rules [][]byte, needsPassword bool) userChange {
	return func(_ context.Context, set *userSet) (op command.ChangeUsers, _ command.Reply, _ error) {
		d := set.find(initial.Name)
		isNew := d == nil
		if isNew {
			d = editOf(initial.User)
		}
		err := d.applyAll(rules)
		switch {
		case err != nil:
		case isNew && needsPassword && len(d.Hashes) == 0:
			err = fmt.Errorf("there is no user %.128q, and a new user needs a password", d.Name)
		case d.Name == c.user.Name && !canChangeUsers(&d.User):
			err = errors.New("an operator cannot lock itself out; use another operator")
		default:
			err = checkStoredUser(&d.User)
		}
		op.Put = []command.User{d.User}
		return op, command.OK(), err
	}
}

// canChangeUsers reports whether a user can log in and give itself any permission.
func canChangeUsers(u *command.User) bool {
	allowed := storedCommands(u.Commands)
	return u.Operator && !u.Disabled && len(u.Hashes) > 0 &&
		(slices.Contains(allowed, "acl|setuser") || slices.Contains(allowed, "coordd.users|set"))
}

// checkStoredUser returns an error if a user must not be stored.
func checkStoredUser(u *command.User) error {
	patterns := slices.Concat(u.Names, u.Channels)
	_, globs := splitGlobs(patterns)
	switch {
	case u.Name == "" || len(u.Name) > maxUserNameBytes || strings.Contains(u.Name, ":"):
		return fmt.Errorf("a user name has 1 to %d bytes and no colon", maxUserNameBytes)
	case !isOneWord(u.Name) || !isOneWord(strings.Join(patterns, "")):
		return errors.New("user names and patterns must be printable text without blanks")
	case len(u.Hashes) > maxUserPasswords:
		return fmt.Errorf("the user %q has more than %d passwords", u.Name, maxUserPasswords)
	case len(patterns) > maxUserPrefixes:
		return fmt.Errorf("the user %q has more than %d patterns", u.Name, maxUserPrefixes)
	case slices.ContainsFunc(globs, func(g string) bool { return len(g) > command.MaxPatternBytes }):
		return fmt.Errorf("a pattern that is not a prefix has at most %d bytes", command.MaxPatternBytes)
	case u.Operator && (!slices.Contains(u.Names, anyName) ||
		u.OwnChannels && !slices.Contains(u.Channels, anyName)):
		return fmt.Errorf("the user %q is an operator, who acts on all names and channels; it cannot "+
			"be limited to some", u.Name)
	}
	return nil
}

func isOneWord(text string) bool {
	return utf8.ValidString(text) &&
		!strings.ContainsFunc(text, func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) })
}

// deleteUsers removes users, and replies how many of them existed. The log keeps the name of a user
// that some node may configure; other names would only accumulate there.
func (c *connection) deleteUsers(names []string) userChange {
	return func(ctx context.Context, set *userSet) (op command.ChangeUsers, _ command.Reply, _ error) {
		reports, complete := c.server.optional.users.AskUsers(ctx)
		existed := 0
		for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
			exists, configured := set.find(name) != nil, set.digests[name] != ""
			for _, report := range reports {
				configured = configured || report.Configured[name] != ""
			}
			if exists {
				existed++
			}
			if configured || !complete && exists {
				op.Put = append(op.Put, command.User{Name: name, Deleted: true})
			} else if exists {
				op.Remove = append(op.Remove, name)
			}
		}
		return op, command.Integer(int64(existed)), nil
	}
}

// resetUsers removes what the log says about users, so that each node's configuration applies
// again. It replies how many of them the log had.
func (c *connection) resetUsers(names []string) userChange {
	return func(_ context.Context, set *userSet) (op command.ChangeUsers, _ command.Reply, _ error) {
		for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
			if d := set.findConfigured(name); name == c.user.Name &&
				(d == nil || !canChangeUsers(&d.User)) {
				return op, command.Reply{}, errors.New("an operator cannot reset itself unless the " +
					"node configures it as an operator; use another operator")
			}
			if _, stored := set.stored[name]; stored {
				op.Remove = append(op.Remove, name)
			}
		}
		return op, command.Integer(int64(len(op.Remove))), nil
	}
}
