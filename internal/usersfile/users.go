package usersfile

import (
	"errors"
	"strings"

	"github.com/coordd/coordd/internal/access"
	"github.com/coordd/coordd/internal/options"
)

// Sources are the places in which a node's users are configured.
type Sources struct {
	Users, Operators []string // NAME:PASSWORD, from --user and --operator; checked by CheckFlag
	File             string   // --users-file; may be empty
}

// CheckFlag returns an error unless text has the form NAME:PASSWORD.
func CheckFlag(text string) error {
	name, password, found := strings.Cut(text, ":")
	if !found || name == "" || password == "" {
		return errors.New("a user is NAME:PASSWORD, neither of them empty")
	}
	return nil
}

// maxPasswords allows a user the current password and its replacement.
const maxPasswords = 2

// Read returns the users of the flags and the file. A user that is listed twice with the same role
// has two passwords. Errors are of type *options.ConfigError.
func (s Sources) Read(catalog access.Catalog) ([]access.User, error) {
	users, err := s.parse()
	if err != nil {
		return nil, err
	}
	if err := catalog.CheckUsers(users); err != nil {
		return nil, options.Configf("%v", err)
	}
	return users, nil
}

func (s Sources) parse() ([]access.User, error) {
	var users []access.User
	var limits []userLimit
	for _, text := range s.Users {
		users = append(users, userOf(text, "user"))
	}
	for _, text := range s.Operators {
		users = append(users, userOf(text, "operator"))
	}
	if s.File != "" {
		listed, limited, err := readFile(s.File)
		if err != nil {
			return nil, err
		}
		users, limits = append(users, listed...), limited
	}
	users, err := joinPasswords(users)
	if err != nil {
		return nil, err
	}
	if err := applyLimits(users, limits); err != nil {
		return nil, err
	}
	return users, nil
}

func joinPasswords(given []access.User) (users []access.User, err error) {
	at := map[string]int{}
	for _, user := range given {
		i, known := at[user.Name]
		switch {
		case !known:
			at[user.Name] = len(users)
			users = append(users, user)
		case users[i].Operator != user.Operator || users[i].Reader != user.Reader:
			return nil, options.Configf("the user %q is given twice, with different rights, "+
				"among --user, --operator and --users-file", user.Name)
		case len(users[i].Passwords)+len(users[i].Hashes) == maxPasswords:
			return nil, options.Configf("the user %q has more than %d passwords, "+
				"among --user, --operator and --users-file", user.Name, maxPasswords)
		default:
			users[i].Passwords = append(users[i].Passwords, user.Passwords...)
			users[i].Hashes = append(users[i].Hashes, user.Hashes...)
		}
	}
	return users, nil
}

// ErrNoUserLeft rejects a change that would turn authentication off.
var ErrNoUserLeft = errors.New("no user is left, which would disable authentication")
