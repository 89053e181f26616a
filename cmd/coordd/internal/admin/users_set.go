package admin

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/coordd/coordd/cmd/coordd/internal/cli"
	"github.com/coordd/coordd/cmd/coordd/internal/remote"
	"github.com/coordd/coordd/cmd/coordd/internal/table"
	"github.com/coordd/coordd/internal/options"
)

// maxPasswordBytes limits the file of --new-password-file.
const maxPasswordBytes = 4096

// userSettings are the flags of coordd users set.
type userSettings struct {
	passwordFile                      options.Text
	keepPasswords, enable, disable    bool
	role                              options.Choice
	names, channels, commands, quotas options.List
}

var userSettingFlags = []string{
	"new-password-file", "keep-passwords", "role", "names", "channels", "commands", "quota",
	"enable", "disable",
}

func (s *userSettings) declare(set *options.Set) {
	s.passwordFile.Placeholder, s.commands.Placeholder = "FILE", "RULE,…"
	s.names.Placeholder, s.channels.Placeholder = "PATTERN,…", "PATTERN,…"
	s.role.Of = []string{"user", "reader", "operator"}
	s.quotas = options.List{Placeholder: "NAME=COUNT,…", Check: checkQuota}
	set.Var(&s.passwordFile, "new-password-file",
		"set: file with the user's password, or - for the standard input; only its hash is sent")
	set.BoolVar(&s.keepPasswords, "keep-passwords", false, "set: keep the previous passwords valid")
	set.Var(&s.role, "role", "set: the role; a new user has the role user")
	set.Var(&s.names, "names",
		"set: glob patterns of the locks, elections, pools and keys that the user may access")
	set.Var(&s.channels, "channels", "set: glob patterns of channels; at first those of --names")
	set.Var(&s.commands, "commands",
		"set: allowed commands and @categories; a leading - excludes one")
	set.Var(&s.quotas, "quota",
		"set: locks, sessions, waiters, connections or requests at each node; 0 removes the quota")
	set.BoolVar(&s.enable, "enable", false, "set: let a disabled user authenticate again")
	set.BoolVar(&s.disable, "disable", false, "set: keep the user from authenticating")
	set.WithoutVariables(userSettingFlags...)
}

// checkQuota keeps other ACL rules out of --quota. The node checks the number.
func checkQuota(text string) error {
	name, _, assigns := strings.Cut(text, "=")
	names := []string{"locks", "sessions", "waiters", "connections", "requests"}
	if !assigns || !slices.Contains(names, name) {
		return errors.New("a quota is NAME=COUNT, and NAME is one of " + strings.Join(names, ", "))
	}
	return nil
}

// rules translates the flags into rules of ACL SETUSER.
func (s *userSettings) rules(q *remote.Query) (rules []string, err error) {
	switch {
	case s.enable && s.disable:
		return nil, options.Usagef("--enable and --disable exclude each other")
	case s.keepPasswords && s.passwordFile.Value == "":
		return nil, options.Usagef("--keep-passwords is for --new-password-file")
	case s.enable:
		rules = append(rules, "on")
	case s.disable:
		rules = append(rules, "off")
	}
	if s.passwordFile.Value != "" {
		password, err := readPassword(q.Env, s.passwordFile.Value)
		if err != nil {
			return nil, options.Configf("--new-password-file: %v", err)
		}
		if !s.keepPasswords {
			rules = append(rules, "resetpass")
		}
		rules = append(rules, fmt.Sprintf("#%x", sha256.Sum256([]byte(password))))
	}
	if s.role.Value != "" {
		rules = append(rules, "role="+s.role.Value)
	}
	// An empty list allows nothing, so that an unset shell variable does not grant everything.
	if q.Given("names") {
		rules = append(append(rules, "resetkeys"), withSign("~", s.names.Values)...)
	}
	if q.Given("channels") {
		rules = append(append(rules, "resetchannels"), withSign("&", s.channels.Values)...)
	}
	if q.Given("commands") {
		rules = append(rules, commandRules(s.commands.Values)...)
	}
	return append(rules, s.quotas.Values...), nil
}

func withSign(sign string, values []string) (rules []string) {
	for _, value := range values {
		rules = append(rules, sign+value)
	}
	return rules
}

// commandRules reads a list as the users file does: if it begins with an exclusion, it starts from
// all commands.
func commandRules(values []string) []string {
	rules := []string{"nocommands"}
	for i, value := range values {
		if !strings.HasPrefix(value, "-") {
			value = "+" + strings.TrimPrefix(value, "+")
		} else if i == 0 {
			rules[0] = "allcommands"
		}
		rules = append(rules, value)
	}
	return rules
}

// readPassword returns the only line of a file, or of the standard input if path is "-".
func readPassword(env *cli.Env, path string) (string, error) {
	source := env.Stdin
	if path != "-" {
		file, err := os.Open(path)
		if err != nil {
			return "", err
		}
		defer func() { _ = file.Close() }()
		source = file
	}
	content, err := io.ReadAll(io.LimitReader(source, maxPasswordBytes+1))
	if err != nil {
		return "", err
	}
	password := strings.TrimRight(strings.TrimPrefix(string(content), "\ufeff"), "\r\n")
	if password == "" || len(content) > maxPasswordBytes || strings.ContainsAny(password, "\r\n\x00") {
		return "", fmt.Errorf("it must have one line of UTF-8 text, of 1 to %d bytes", maxPasswordBytes)
	}
	return password, nil
}

func setUser(ctx context.Context, q *remote.Query, name string, settings *userSettings) error {
	rules, err := settings.rules(q)
	if err != nil {
		return err
	}
	request := append([]string{"COORDD.USERS", "SET", name}, rules...)
	if _, err := q.Remote.Do(ctx, request...); err != nil {
		return err
	}
	for _, pattern := range slices.Concat(settings.names.Values, settings.channels.Values) {
		if strings.HasSuffix(pattern, ":") {
			_, _ = fmt.Fprintf(q.Env.Stderr, "warning: %q is not a prefix; write %q for one\n",
				pattern, pattern+"*")
		}
	}
	_, err = fmt.Fprintln(q.Env.Stdout, "set", table.Printable(name))
	return err
}
