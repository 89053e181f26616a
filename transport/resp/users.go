package resp

import "github.com/coordd/coordd/transport/native"

// SetUsers replaces who may connect, as Config.Users says it. Connections of users who are gone, or
// have other rights, are closed; a password that is withdrawn ends no connection. Wrong users are
// refused, and those before them stay.
func (s *Server) SetUsers(configured []User) error {
	if err := validateUsers(configured); err != nil {
		return err
	}
	gone := s.native.SetUsers(accountsOf(configured))
	for _, c := range s.clientsByID() {
		c.about.mu.Lock()
		ends := gone[c.about.userName]
		c.about.mu.Unlock()
		if ends {
			c.net.Close()
		}
	}
	return nil
}

// CheckUsers finds what is wrong with users, as NewServer and SetUsers do.
func CheckUsers(users []User) error { return validateUsers(users) }

func accountsOf(configured []User) []native.User {
	users := make([]native.User, len(configured))
	for i, user := range configured {
		// The rules were read before, when the users were validated.
		commands, _ := allowedCommands(user.Commands)
		users[i] = native.User{
			Name: user.Name, Passwords: user.Passwords, Operator: user.Operator, Reader: user.Reader,
			Hashes: user.Hashes, Quota: user.Quota,
			Rights: native.Rights{Names: user.Names, Channels: user.Channels, Commands: commands},
		}
	}
	return users
}
