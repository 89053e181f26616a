package main

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/coordd/coordd/cmd/coordd/internal/options"
	"github.com/coordd/coordd/transport/resp"
)

// usersStore lets Redis' ACL commands edit the users file. The file stays the only record of users,
// so neither a reload nor a restart takes a change back.
type usersStore struct{ *reloader }

// Load implements resp.UserStore.
func (s usersStore) Load() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.reload()
}

// Update implements resp.UserStore.
func (s usersStore) Update(name string, change func(*resp.User) error) error {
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

// Delete implements resp.UserStore.
func (s usersStore) Delete(names []string) (deleted int, err error) {
	err = s.replace(names, func(found []resp.User) ([]string, error) {
		deleted = len(found)
		return nil, nil
	})
	return deleted, err
}

// replace puts other lines where those about some users stand. All else in the file stays.
func (s usersStore) replace(names []string, with func(found []resp.User) ([]string, error)) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	flags, now, err := s.prepare()
	if err != nil {
		return err
	}
	if flags.usersFile == "" {
		return errors.New("users are changed in the --users-file, and this node has none")
	}
	for _, text := range slices.Concat(flags.users.Values, flags.operators.Values) {
		if name := userOf(text, "").Name; slices.Contains(names, name) {
			return fmt.Errorf("the user %q comes from --user or --operator; change it there", name)
		}
	}
	added, err := with(slices.DeleteFunc(now.users, func(user resp.User) bool {
		return !slices.Contains(names, user.Name)
	}))
	if err != nil {
		return err
	}
	content, err := options.ReadText(flags.usersFile, maxUsersFileBytes)
	if err != nil {
		return err
	}
	var lines []string
	for line := range strings.Lines(content) {
		if name, about := userOfLine(line); about && slices.Contains(names, name) {
			lines, added = append(lines, added...), nil
		} else {
			lines = append(lines, strings.TrimRight(line, "\r\n"))
		}
	}
	if err := writeUsersFile(flags, append(lines, added...)); err != nil {
		return err
	}
	return s.reload()
}

// userOfLine is whom a line of a valid users file is about.
func userOfLine(line string) (name string, about bool) {
	line = strings.TrimSpace(line)
	if text, is := strings.CutPrefix(line, "limit "); is {
		limit, err := parseLimit(text)
		return limit.user, err == nil
	}
	user, err := parseUserLine(line)
	return user.Name, err == nil
}

// linesOfUser writes a user as the users file has it, with hashed passwords.
func linesOfUser(user resp.User) (lines []string, err error) {
	words := slices.Concat([]string{user.Name}, user.Names, user.Channels, user.Commands)
	if user.Name == "" || strings.Contains(user.Name, ":") || slices.ContainsFunc(words, breaksLine) {
		return nil, errors.New("names and prefixes are printable text without blanks, " +
			"and a user's name has no colon")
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
	limit := func(what string, values ...string) {
		for len(values) > 0 {
			end := 1 // a value that could be read as a comment begins a new line
			for end < len(values) && !strings.HasPrefix(values[end], "#") {
				end++
			}
			lines = append(lines, "limit "+user.Name+" "+what+" "+strings.Join(values[:end], " "))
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
	for _, what := range slices.Sorted(maps.Keys(quotas)) {
		if count := *quotas[what](&user.Quota); count > 0 {
			limit(what, fmt.Sprint(count))
		}
	}
	return lines, nil
}

// breaksLine reports whether a text would be read back as anything but one word.
func breaksLine(text string) bool {
	return !utf8.ValidString(text) ||
		strings.ContainsFunc(text, func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) })
}

// writeUsersFile replaces the file in one step, and only by one that a node would start with.
func writeUsersFile(flags *serveFlags, lines []string) error {
	path, err := filepath.EvalSymlinks(flags.usersFile)
	if err != nil {
		return err
	}
	draft, err := os.CreateTemp(filepath.Dir(path), ".users-")
	if err != nil {
		return fmt.Errorf("the users file cannot be written; edit it and send ACL LOAD: %w", err)
	}
	defer func() { _ = os.Remove(draft.Name()) }() // gone after the rename
	_, err = draft.WriteString(strings.Join(lines, "\n") + "\n")
	if err := errors.Join(err, draft.Sync(), draft.Close()); err != nil {
		return err
	}
	next := &serveFlags{users: flags.users, operators: flags.operators, usersFile: draft.Name()}
	if users, err := next.readUsers(); err != nil {
		return err
	} else if len(users) == 0 {
		return errNoUserLeft
	}
	if err := os.Rename(draft.Name(), path); err != nil || runtime.GOOS == "windows" {
		return err // Windows cannot sync a folder
	}
	folder, err := os.Open(filepath.Dir(path))
	if err != nil {
		return err
	}
	return errors.Join(folder.Sync(), folder.Close())
}
