package resp

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport/native"
)

// userDraft is a user that ACL SETUSER is changing. An empty list allows nothing here, as in Redis,
// whereas in a User it allows everything.
type userDraft struct {
	command.User
	anyPassword bool // nopass
}

// anyName is the pattern that matches every name and channel.
const anyName = "*"

// maxWithdrawn is how many removed passwords a user remembers. A tool that was written for Redis
// sends each change to every node, so the same removal arrives several times.
const maxWithdrawn = 4

// ruleWords are the rules that take no value.
var ruleWords = map[string]func(*userDraft){
	"on":            func(d *userDraft) { d.Disabled = false },
	"off":           func(d *userDraft) { d.Disabled = true },
	"reset":         (*userDraft).reset,
	"resetpass":     func(d *userDraft) { d.Hashes, d.anyPassword = nil, false },
	"nopass":        func(d *userDraft) { d.Hashes, d.anyPassword = nil, true },
	"resetkeys":     func(d *userDraft) { d.Names = nil },
	"allkeys":       func(d *userDraft) { d.Names = []string{anyName} },
	"resetchannels": func(d *userDraft) { d.Channels, d.OwnChannels = nil, true },
	"allchannels":   func(d *userDraft) { d.Channels, d.OwnChannels = []string{anyName}, true },
	"allcommands":   func(d *userDraft) { d.Commands = []string{"+@all"} },
	"nocommands":    func(d *userDraft) { d.Commands = []string{"-@all"} },

	// These concern features that coordd lacks.
	"clearselectors":        func(*userDraft) {},
	"sanitize-payload":      func(*userDraft) {},
	"skip-sanitize-payload": func(*userDraft) {},
}

// quotaRules are the rules of the form NAME=COUNT.
var quotaRules = map[string]func(*command.User) *uint32{
	"connections": func(u *command.User) *uint32 { return &u.MaxConnections },
	"sessions":    func(u *command.User) *uint32 { return &u.MaxSessions },
	"locks":       func(u *command.User) *uint32 { return &u.MaxLocks },
	"waiters":     func(u *command.User) *uint32 { return &u.MaxWaiters },
	"requests":    func(u *command.User) *uint32 { return &u.MaxRequests },
}

// mayBeSecret reports whether a rule is a password, or is unknown and so may be a mistyped one.
func mayBeSecret(rule []byte) bool {
	word := strings.ToLower(string(rule))
	setting, _, assigns := strings.Cut(word, "=")
	return ruleWords[word] == nil && strings.IndexAny(word, "~&+-") != 0 &&
		(!assigns || setting != "role" && quotaRules[setting] == nil)
}

// newDraft returns a user that may do nothing, as a new one in Redis.
func newDraft(name string) *userDraft {
	d := &userDraft{User: command.User{Name: name}}
	d.reset()
	return d
}

// editOf returns a draft that shares no memory with user.
func editOf(user command.User) *userDraft {
	user.Hashes, user.Withdrawn = slices.Clone(user.Hashes), slices.Clone(user.Withdrawn)
	user.Names, user.Channels = slices.Clone(user.Names), slices.Clone(user.Channels)
	user.Commands = slices.Clone(user.Commands)
	return &userDraft{User: user}
}

// reset keeps the role and the quotas, which Redis does not have.
func (d *userDraft) reset() {
	d.Disabled, d.Hashes, d.anyPassword = true, nil, false
	d.Names, d.Channels, d.OwnChannels, d.Commands = nil, nil, false, []string{"-@all"}
}

// applyAll applies the rules of ACL SETUSER in order.
func (d *userDraft) applyAll(rules [][]byte) error {
	for i, rule := range rules {
		if err := d.apply(string(rule)); err != nil {
			return fmt.Errorf("rule %d of ACL SETUSER: %w", i+1, err)
		}
	}
	if d.anyPassword {
		return errors.New("a user needs a password, as in >PASSWORD; coordd has no nopass users")
	}
	return nil
}

// apply applies one rule. Its errors do not quote the rule, which may be a password.
func (d *userDraft) apply(rule string) error {
	if word := ruleWords[strings.ToLower(rule)]; word != nil {
		word(d)
		return nil
	}
	if len(rule) < 2 {
		return errRule
	}
	switch sign, value := rule[0], rule[1:]; sign {
	case '>', '<':
		return d.setHash(sha256.Sum256([]byte(value)), sign == '>')
	case '#', '!':
		hash, err := hex.DecodeString(value)
		if err != nil || len(hash) != sha256.Size {
			return errors.New("the hash of a password has 64 hexadecimal digits")
		}
		return d.setHash([sha256.Size]byte(hash), sign == '#')
	case '%':
		if access, pattern, _ := strings.Cut(value, "~"); pattern != "" &&
			(strings.EqualFold(access, "rw") || strings.EqualFold(access, "wr")) {
			return addPattern(&d.Names, pattern)
		}
	case '~':
		return addPattern(&d.Names, value)
	case '&':
		d.OwnChannels = true
		return addPattern(&d.Channels, value)
	case '+', '-':
		d.addCommand(rule)
		_, err := allowedCommands([]string{rule})
		return err
	}
	return d.assign(strings.ToLower(rule))
}

var errRule = errors.New("there is no such rule; coordd has no selectors, %R~ or %W~")

// assign applies coordd's own rules: role=ROLE and QUOTA=COUNT.
func (d *userDraft) assign(rule string) error {
	switch setting, value, assigns := strings.Cut(rule, "="); {
	case assigns && setting == "role":
		if value != "operator" && value != "user" && value != "reader" {
			return errors.New("the role is operator, user or reader")
		}
		d.Operator, d.Reader = value == "operator", value == "reader"
	case assigns && quotaRules[setting] != nil:
		count, err := strconv.ParseUint(value, 10, 32)
		if err != nil || count > native.MaxQuota {
			return fmt.Errorf("a quota is a number up to %d, or 0 for none", native.MaxQuota)
		}
		*quotaRules[setting](&d.User) = uint32(count)
	default:
		return errRule
	}
	return nil
}

func (d *userDraft) setHash(hash [sha256.Size]byte, valid bool) error {
	if !valid && !slices.Contains(d.Hashes, hash) && !slices.Contains(d.Withdrawn, hash) {
		return errors.New("the user does not have that password")
	}
	same := func(other [sha256.Size]byte) bool { return other == hash }
	d.Hashes, d.Withdrawn = slices.DeleteFunc(d.Hashes, same), slices.DeleteFunc(d.Withdrawn, same)
	if valid {
		d.Hashes, d.anyPassword = append(d.Hashes, hash), false
		return nil
	}
	d.Withdrawn = append(d.Withdrawn[max(0, len(d.Withdrawn)+1-maxWithdrawn):], hash)
	return nil
}

// addCommand appends a rule and drops those that it supersedes, so repeating it adds nothing.
func (d *userDraft) addCommand(rule string) {
	rule = strings.ToLower(rule)
	what := strings.TrimLeft(rule, "+-")
	d.Commands = append(slices.DeleteFunc(d.Commands, func(earlier string) bool {
		return what == "@all" || strings.TrimLeft(earlier, "+-") == what
	}), rule)
}

// addPattern adds a pattern of names or channels. anyName replaces all others.
func addPattern(patterns *[]string, pattern string) error {
	switch {
	case pattern == anyName:
		*patterns = []string{anyName}
	case slices.Contains(*patterns, anyName):
		return errors.New("the user already has access to all; begin with resetkeys or resetchannels")
	case !slices.Contains(*patterns, pattern):
		*patterns = append(*patterns, pattern)
	}
	return nil
}
