package mover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/coordd/coordd/cmd/coordd/internal/move"
	"github.com/coordd/coordd/cmd/coordd/internal/move/redisacl"
	"github.com/coordd/coordd/transport/resp/wire"
)

const defaultUser = "default"

// OldAccess is the evidence that programs cannot reach Redis past the proxies any more.
type OldAccess struct {
	// LockedOut is the operator's word for it. Otherwise Redis must refuse the old password.
	LockedOut bool
	// Users had the old password. Each element is a name, or several names with commas between them.
	// Without any, every user that could take a moved lock is tested.
	Users []string
	// Passwords lists the possible readings of the old password's file. It must not be empty.
	Passwords []string
}

// checkOldAccess fails unless Redis refuses the old password, and prints the tested users.
func (m *Mover) checkOldAccess(ctx context.Context, old OldAccess) (err error) {
	var users []string
	hint, unlisted := "", false
	if len(splitNames(old.Users...)) > 0 {
		users, err = m.namedUsers(ctx, old.Users)
	} else {
		hint = ". If your programs logged in as another user, name that one with --old-user"
		users, unlisted, err = m.usersToTest(ctx)
	}
	if err != nil {
		return fmt.Errorf("cannot list the users of Redis: %w", err)
	}
	slices.Sort(users)
	users = slices.Compact(users)
	var open []string
	for _, user := range users {
		accepted, err := m.acceptsAny(ctx, user, old.Passwords)
		if err != nil {
			return fmt.Errorf("cannot check the old password for the user %s: %w%s", user, err, hint)
		}
		if accepted {
			open = append(open, user)
		}
	}
	if len(open) > 0 {
		m.printf("tested the old password for %s", nameUsers(users))
		return fmt.Errorf("the old password still works in Redis for %s, so a program that starts "+
			"later could bypass the proxies; retire it first%s", nameUsers(open), hint)
	}
	m.printf("Redis refuses the old password for %s", nameUsers(users))
	if unlisted {
		return errors.New("the other users cannot be tested, because Redis refuses ACL LIST or ACL " +
			"CAT; allow both for --redis-user, or name the users that your programs had with --old-user")
	}
	return nil
}

// namedUsers returns the users that the operator has named. Redis answers a login of an unknown
// user as it answers a wrong password, so if it lacks one, the result also has those that can write
// a moved name.
func (m *Mover) namedUsers(ctx context.Context, given []string) ([]string, error) {
	conn, err := m.dial(ctx, move.Redis)
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }()
	list, err := conn.Do(ctx, "ACL", "LIST")
	if forbidden(err) {
		m.printf("warn  Redis refuses ACL LIST, so the names in --old-user are unverified; " +
			"a misspelled name passes the test")
		return append(splitNames(given...), given...), nil // a name can contain a comma
	} else if err != nil {
		return nil, err
	}
	listed := redisacl.Names(move.Texts(list))
	var named, missing []string
	for _, value := range given {
		names := []string{value}
		if !slices.Contains(listed, value) {
			names = splitNames(value)
		}
		for _, name := range names {
			if named = append(named, name); !slices.Contains(listed, name) {
				missing = append(missing, name)
			}
		}
	}
	if len(missing) == 0 {
		return named, nil
	}
	m.printf("warn  Redis does not have %s, so every user that can write moved names is tested too",
		nameUsers(missing))
	_, writers, err := m.findWriters(ctx, conn, list)
	if forbidden(err) {
		m.printf("warn  Redis refuses ACL CAT, so the users that can write are found by their " +
			"key patterns alone")
		lines := move.Texts(list)
		writers, err = redisacl.PossibleWriters(lines, m.Record.Database, m.Record.AllPrefixes())
	}
	return append(named, m.withoutAllowed(writers, named)...), err
}

func splitNames(values ...string) []string {
	return strings.FieldsFunc(strings.Join(values, ","), func(r rune) bool {
		return r == ',' || r == ' '
	})
}

// usersToTest returns the default user, the mover's own, and those that can write a moved name.
// unlisted reports that Redis does not tell the last group.
func (m *Mover) usersToTest(ctx context.Context) (tested []string, unlisted bool, err error) {
	conn, err := m.dial(ctx, move.Redis)
	if err != nil {
		return nil, false, err
	}
	defer func() { _ = conn.Close() }()
	var users map[string]*redisacl.User
	var writers []string
	list, err := conn.Do(ctx, "ACL", "LIST")
	if err == nil {
		users, writers, err = m.findWriters(ctx, conn, list)
	}
	if unlisted = forbidden(err); err != nil && !unlisted {
		return nil, false, err
	}
	tested = []string{cmp.Or(m.Redis.User, defaultUser)}
	if !users[defaultUser].AcceptsAnyPassword() { // monitoring may use it, unless it is a writer
		tested = append(tested, defaultUser)
	}
	return append(tested, m.withoutAllowed(writers, tested)...), unlisted, nil
}

// forbidden reports whether Redis has refused a command for good. ERR means that the command is
// disabled. A temporary refusal, such as BUSY, must fail the check.
func forbidden(err error) bool {
	reply, _ := errors.AsType[wire.ReplyError](err)
	return reply.Code() == "NOPERM" || reply.Code() == "ERR"
}

// findWriters returns the users in a reply to ACL LIST, and the sorted names of those that can
// write a moved name.
func (m *Mover) findWriters(
	ctx context.Context, conn *move.Conn, list wire.Value,
) (users map[string]*redisacl.User, writers []string, err error) {
	category := func(name string) ([]string, error) {
		reply, err := conn.Do(ctx, "ACL", "CAT", name)
		return move.Texts(reply), err
	}
	writes, err := category("write")
	if err == nil {
		users, err = redisacl.Parse(move.Texts(list), m.Record.Database, category)
	}
	for _, name := range slices.Sorted(maps.Keys(users)) {
		if users[name].MayWrite(writes, m.Record.AllPrefixes()) {
			writers = append(writers, name)
		}
	}
	return users, writers, err
}

// withoutAllowed returns the writers that --allow does not exempt. It cannot exempt the default
// user, or one that is tested anyway.
func (m *Mover) withoutAllowed(writers, tested []string) (kept []string) {
	for _, name := range writers {
		if name == defaultUser || slices.Contains(tested, name) ||
			!slices.Contains(m.Allow, "user="+name) {
			kept = append(kept, name)
			continue
		}
		m.printf("warn  the user %s can write moved names, and --allow exempts it from the test "+
			"of the old password", name)
	}
	return kept
}

// acceptsAny reports whether a user can log in with one of the passwords. It asks Redis instead of
// comparing the hashes in ACL LIST, because a provider may check passwords elsewhere.
func (m *Mover) acceptsAny(ctx context.Context, user string, passwords []string) (bool, error) {
	if user == defaultUser {
		user = "" // a program without a password sends no AUTH at all
	}
	for _, password := range passwords {
		server := move.Server{Address: m.Redis.Address, TLS: m.Redis.TLS, User: user, Password: password}
		conn, err := server.Dial(ctx, wire.RESP2)
		if err == nil {
			_ = conn.Close()
			return true, nil
		}
		reply, _ := errors.AsType[wire.ReplyError](err)
		if reply.Code() != "WRONGPASS" && reply.Code() != "NOAUTH" {
			return false, err
		}
	}
	return false, nil
}

func nameUsers(users []string) string {
	if len(users) == 1 {
		return "the user " + users[0]
	}
	return "the users " + strings.Join(users, ", ")
}
