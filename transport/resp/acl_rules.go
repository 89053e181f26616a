package resp

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// userDraft is a user that ACL SETUSER is changing. An empty list allows nothing here, as in Redis,
// whereas in a User it allows everything.
type userDraft struct {
	on                        bool
	hashes                    [][sha256.Size]byte
	names, channels, commands []string
	explicitChannels          bool // if false, the key prefixes also apply to channels
}

// ruleWords are the rules that take no value.
var ruleWords = map[string]func(*userDraft){
	"on":            func(d *userDraft) { d.on = true },
	"off":           func(d *userDraft) { d.on = false },
	"reset":         func(d *userDraft) { *d = userDraft{commands: []string{"-@all"}} },
	"resetpass":     func(d *userDraft) { d.hashes = nil },
	"nopass":        func(d *userDraft) { d.hashes = nil },
	"resetkeys":     func(d *userDraft) { d.names = nil },
	"allkeys":       func(d *userDraft) { d.names = []string{""} },
	"resetchannels": func(d *userDraft) { d.channels, d.explicitChannels = nil, true },
	"allchannels":   func(d *userDraft) { d.channels, d.explicitChannels = []string{""}, true },
	"allcommands":   func(d *userDraft) { d.commands = []string{"+@all"} },
	"nocommands":    func(d *userDraft) { d.commands = []string{"-@all"} },
}

// mayBeSecret reports whether a rule is a password, or is unknown and so may be a mistyped one.
func mayBeSecret(rule []byte) bool {
	return ruleWords[strings.ToLower(string(rule))] == nil &&
		strings.IndexAny(string(rule), "~&+-") != 0
}

// applyRules applies the rules of ACL SETUSER. It refuses what a User cannot express, because an
// approximation would grant more than was requested. The role and the quota do not change.
func applyRules(user *User, rules [][]byte) error {
	d := draftOf(user)
	for i, rule := range rules {
		if err := d.apply(string(rule)); err != nil {
			return fmt.Errorf("rule %d of ACL SETUSER: %w", i+1, err)
		}
	}
	switch {
	case !d.on:
		return errors.New("a user must be 'on'; ACL DELUSER removes one")
	case len(d.hashes) == 0:
		return errors.New("a user needs a password, as in >PASSWORD")
	case len(d.names) == 0:
		return errors.New("a user needs names, as in ~billing:* or allkeys")
	case d.explicitChannels && len(d.channels) == 0:
		return errors.New("a user needs channels after resetchannels, as in &billing:*")
	}
	user.Passwords, user.Hashes = nil, d.hashes
	user.Names, user.Channels, user.Commands = d.names, d.channels, d.commands
	if d.names[0] == "" {
		if user.Names = nil; slices.Contains(d.channels, "") {
			user.Channels = nil
		}
	}
	if slices.Equal(d.commands, []string{"+@all"}) {
		user.Commands = nil
	}
	return nil
}

// draftOf makes the implicit permissions of a user explicit. A new user has none.
func draftOf(user *User) *userDraft {
	d := &userDraft{
		on: len(user.Passwords)+len(user.Hashes) > 0, hashes: slices.Clone(user.Hashes),
		names: slices.Clone(user.Names), channels: slices.Clone(user.Channels),
		explicitChannels: len(user.Channels) > 0, commands: []string{"-@all"},
	}
	for _, password := range user.Passwords {
		d.hashes = append(d.hashes, sha256.Sum256([]byte(password)))
	}
	if d.on && len(d.names) == 0 {
		d.names = []string{""}
	}
	if d.on && (len(user.Commands) == 0 || strings.HasPrefix(user.Commands[0], "-")) {
		d.commands = []string{"+@all"}
	}
	for _, rule := range user.Commands {
		d.addCommand(rule)
	}
	return d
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
	case '~':
		return addPrefix(&d.names, value)
	case '&':
		d.explicitChannels = true
		return addPrefix(&d.channels, value)
	case '+', '-':
		d.addCommand(rule)
		_, err := allowedCommands([]string{rule})
		return err
	}
	return errRule
}

var errRule = errors.New("there is no such rule; coordd has no selectors, %R~ or %W~")

func (d *userDraft) setHash(hash [sha256.Size]byte, valid bool) error {
	if !valid && !slices.Contains(d.hashes, hash) {
		return errors.New("the user does not have that password")
	}
	d.hashes = slices.DeleteFunc(d.hashes, func(other [sha256.Size]byte) bool { return other == hash })
	if valid {
		d.hashes = append(d.hashes, hash)
	}
	return nil
}

// addCommand appends a rule and drops those that it supersedes, so repeating it adds nothing.
func (d *userDraft) addCommand(rule string) {
	rule = strings.ToLower(rule)
	what := strings.TrimLeft(rule, "+-")
	d.commands = append(slices.DeleteFunc(d.commands, func(earlier string) bool {
		return what == "@all" || strings.TrimLeft(earlier, "+-") == what
	}), rule)
}

// addPrefix adds the prefix of the pattern PREFIX*. The empty prefix replaces all others.
func addPrefix(prefixes *[]string, pattern string) error {
	prefix, ok := prefixOfPattern(pattern)
	switch {
	case !ok:
		return errors.New(
			"permissions are by prefix: a pattern must end with * and have no other wildcard")
	case prefix == "":
		*prefixes = []string{""}
	case slices.Contains(*prefixes, ""):
		return errors.New("the user already has access to all; begin with resetkeys or resetchannels")
	case !slices.Contains(*prefixes, prefix):
		*prefixes = append(*prefixes, prefix)
	}
	return nil
}

// prefixOfPattern is the inverse of patterns.
func prefixOfPattern(pattern string) (string, bool) {
	var prefix []byte
	for i := 0; i < len(pattern); i++ {
		switch pattern[i] {
		case '*', '?', '[':
			return string(prefix), pattern[i:] == "*"
		case '\\':
			i = min(i+1, len(pattern)-1)
		}
		prefix = append(prefix, pattern[i])
	}
	return "", false
}
