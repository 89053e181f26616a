package usersfile

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/coordd/coordd/internal/durable"
	"github.com/coordd/coordd/internal/options"
	"github.com/coordd/coordd/transport/resp"
)

// Users are changed in the log from machine version 8 on. This file can go when older clusters
// need not be served, and resp.UserStore has only Load.

// ErrNoUserLeft rejects a change that would turn authentication off.
var ErrNoUserLeft = errors.New("no user is left, which would disable authentication")

// Update applies change to a user of the file, which it creates if necessary.
func (s Sources) Update(name string, change func(*resp.User) error) error {
	return s.replace([]string{name}, func(found []resp.User) ([]string, error) {
		user := resp.User{Name: name}
		if len(found) > 0 {
			user = found[0]
		}
		if err := change(&user); err != nil {
			return nil, err
		}
		return linesOfUser(user)
	})
}

// Delete removes users from the file, and returns how many of them existed.
func (s Sources) Delete(names []string) (deleted int, err error) {
	err = s.replace(names, func(found []resp.User) ([]string, error) {
		deleted = len(found)
		return nil, nil
	})
	return deleted, err
}

// replace replaces the lines about the named users, and keeps the rest of the file.
func (s Sources) replace(names []string, with func(found []resp.User) ([]string, error)) error {
	if s.File == "" {
		return errors.New("users are changed in the --users-file, and this node has none")
	}
	for _, text := range slices.Concat(s.Users, s.Operators) {
		if name := userOf(text, "").Name; slices.Contains(names, name) {
			return fmt.Errorf("the user %q comes from --user or --operator; change it there", name)
		}
	}
	all, err := s.Read()
	if err != nil {
		return err
	}
	added, err := with(slices.DeleteFunc(all, func(user resp.User) bool {
		return !slices.Contains(names, user.Name)
	}))
	if err != nil {
		return err
	}
	content, err := options.ReadText(s.File, maxFileBytes)
	if err != nil {
		return err
	}
	var lines []string
	for line := range strings.Lines(content) {
		if name, ok := userOfLine(line); ok && slices.Contains(names, name) {
			lines, added = append(lines, added...), nil
		} else {
			lines = append(lines, strings.TrimRight(line, "\r\n"))
		}
	}
	return s.write(append(lines, added...))
}

// userOfLine returns the user that a line of a valid users file refers to.
func userOfLine(line string) (name string, ok bool) {
	line = strings.TrimSpace(line)
	if word, text := cutWord(line); word == "limit" {
		limit, err := parseLimit(text)
		return limit.user, err == nil
	}
	user, err := parseUserLine(line)
	return user.Name, err == nil
}

// linesOfUser formats a user for the users file, with hashed passwords.
func linesOfUser(user resp.User) (lines []string, err error) {
	words := slices.Concat([]string{user.Name}, user.Names, user.Channels, user.Commands)
	if user.Name == "" || strings.Contains(user.Name, ":") || slices.ContainsFunc(words, breaksLine) {
		return nil, errors.New("names and prefixes must be printable text without blanks, and a user " +
			"name must have no colon")
	}
	role := "user"
	if user.Operator {
		role = "operator"
	} else if user.Reader {
		role = "reader"
	}
	for _, password := range user.Passwords {
		user.Hashes = append(user.Hashes, sha256.Sum256([]byte(password)))
	}
	for _, hash := range user.Hashes {
		lines = append(lines, fmt.Sprintf("hashed %s %s:%x", role, user.Name, hash))
	}
	limit := func(kind string, values ...string) {
		for len(values) > 0 {
			end := 1 // a value that could be read as a comment begins a new line
			for end < len(values) && !resemblesComment(values[end]) {
				end++
			}
			lines = append(lines, "limit "+user.Name+" "+kind+" "+strings.Join(values[:end], " "))
			values = values[end:]
		}
	}
	limit("names", user.Names...)
	if slices.Contains(user.Channels, "") {
		lines = append(lines, "limit "+user.Name+" "+allChannels)
	} else {
		limit("channels", user.Channels...)
	}
	limit("commands", user.Commands...)
	for _, kind := range slices.Sorted(maps.Keys(quotas)) {
		if count := *quotas[kind](&user.Quota); count > 0 {
			limit(kind, fmt.Sprint(count))
		}
	}
	return lines, nil
}

// breaksLine reports whether text would not be read back as exactly one word.
func breaksLine(text string) bool {
	return !utf8.ValidString(text) ||
		strings.ContainsFunc(text, func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) })
}

// write replaces the file atomically, provided that a node would start with the new content.
func (s Sources) write(lines []string) error {
	path, err := filepath.EvalSymlinks(s.File)
	if err != nil {
		return err
	}
	created := false
	err = durable.Replace(path, durable.UniqueSuffix(), 0o600, func(file *os.File) error {
		created, s.File = true, file.Name()
		if _, err := file.WriteString(strings.Join(lines, "\n") + "\n"); err != nil {
			return err
		}
		users, err := s.Read()
		if err == nil && len(users) == 0 {
			return ErrNoUserLeft
		}
		return err
	})
	if !created {
		return fmt.Errorf("the users file cannot be written; edit it and send ACL LOAD: %w", err)
	}
	return err
}
