package access

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/coordd/coordd/fsm/command"
)

// edit is the state of one ACL SETUSER.
type edit struct {
	command.User
	anyPassword bool // nopass
}

// anyName is the pattern that matches every name and channel.
const anyName = "*"

// maxWithdrawn is how many removed passwords a user remembers. A tool that was written for Redis
// sends each change to every node, so the same removal arrives several times.
const maxWithdrawn = 4

// ruleWords are the rules that take no value.
var ruleWords = map[string]func(*edit){
	"on":            func(d *edit) { d.Disabled = false },
	"off":           func(d *edit) { d.Disabled = true },
	"reset":         (*edit).reset,
	"resetpass":     func(d *edit) { d.Hashes, d.anyPassword = nil, false },
	"nopass":        func(d *edit) { d.Hashes, d.anyPassword = nil, true },
	"resetkeys":     func(d *edit) { d.Names = nil },
	"allkeys":       func(d *edit) { d.Names = []string{anyName} },
	"resetchannels": func(d *edit) { d.Channels, d.OwnChannels = nil, true },
	"allchannels":   func(d *edit) { d.Channels, d.OwnChannels = []string{anyName}, true },
	"allcommands":   func(d *edit) { d.Commands = []string{"+@all"} },
	"nocommands":    func(d *edit) { d.Commands = []string{"-@all"} },

	// These concern features that coordd lacks.
	"clearselectors":        func(*edit) {},
	"sanitize-payload":      func(*edit) {},
	"skip-sanitize-payload": func(*edit) {},
}

// quotaRules are the rules of the form NAME=COUNT.
var quotaRules = map[string]func(*command.User) *uint32{
	"connections": func(u *command.User) *uint32 { return &u.MaxConnections },
	"sessions":    func(u *command.User) *uint32 { return &u.MaxSessions },
	"locks":       func(u *command.User) *uint32 { return &u.MaxLocks },
	"waiters":     func(u *command.User) *uint32 { return &u.MaxWaiters },
	"requests":    func(u *command.User) *uint32 { return &u.MaxRequests },
}

// MayBeSecret reports whether a rule is a password, or is unknown and so may be a mistyped one.
func MayBeSecret(rule []byte) bool {
	word := strings.ToLower(string(rule))
	setting, _, assigns := strings.Cut(word, "=")
	return ruleWords[word] == nil && strings.IndexAny(word, "~&+-") != 0 &&
		(!assigns || setting != "role" && quotaRules[setting] == nil)
}

// reset keeps the role and the quotas, which Redis does not have.
func (d *edit) reset() {
	d.Disabled, d.Hashes, d.anyPassword = true, nil, false
	d.Names, d.Channels, d.OwnChannels, d.Commands = nil, nil, false, []string{"-@all"}
}

// Apply returns a copy of user with the rules of ACL SETUSER applied in order. Its errors never
// quote a password.
func (c Catalog) Apply(user command.User, rules [][]byte) (command.User, error) {
	d := &edit{User: clone(user)}
	for i, rule := range rules {
		if err := d.apply(string(rule), c); err != nil {
			return command.User{}, fmt.Errorf("rule %d of ACL SETUSER: %w", i+1, err)
		}
	}
	if d.anyPassword {
		return command.User{}, errors.New(
			"a user needs a password, as in >PASSWORD; coordd has no nopass users")
	}
	return d.User, nil
}

// apply applies one rule. Its errors do not quote the rule, which may be a password.
func (d *edit) apply(rule string, catalog Catalog) error {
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
		AddCommandRule(&d.User, rule)
		return catalog.CheckRules(rule)
	}
	return d.assign(strings.ToLower(rule))
}

var errRule = errors.New("there is no such rule; coordd has no selectors, %R~ or %W~")

// assign applies coordd's own rules: role=ROLE and QUOTA=COUNT.
func (d *edit) assign(rule string) error {
	switch setting, value, assigns := strings.Cut(rule, "="); {
	case assigns && setting == "role":
		if value != "operator" && value != "user" && value != "reader" {
			return errors.New("the role is operator, user or reader")
		}
		d.Operator, d.Reader = value == "operator", value == "reader"
	case assigns && quotaRules[setting] != nil:
		count, err := strconv.ParseUint(value, 10, 32)
		if err != nil || count > MaxQuota {
			return fmt.Errorf("a quota is a number up to %d, or 0 for none", MaxQuota)
		}
		*quotaRules[setting](&d.User) = uint32(count)
	default:
		return errRule
	}
	return nil
}

func (d *edit) setHash(hash [sha256.Size]byte, valid bool) error {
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

// AddCommandRule appends a rule and drops those that it supersedes, so repeating it adds nothing.
func AddCommandRule(u *command.User, rule string) {
	rule = strings.ToLower(rule)
	what := strings.TrimLeft(rule, "+-")
	u.Commands = append(slices.DeleteFunc(u.Commands, func(earlier string) bool {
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
