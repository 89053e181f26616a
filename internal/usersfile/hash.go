package usersfile

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/coordd/coordd/internal/access"
)

// HashPasswords converts the text of a valid users file into an equivalent one without passwords.
// It omits comments, which may hold former passwords. It also returns a user for each line that
// defines one, in the order of the file.
func HashPasswords(content string) (hashed string, users []access.User) {
	var text strings.Builder
	for line := range strings.Lines(content) {
		if line = strings.TrimSpace(line); line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		if user, err := parseUserLine(line); err == nil && !isRedisRule(line) {
			users = append(users, user)
			if role, _ := cutWord(line); role != "hashed" {
				line = fmt.Sprintf("hashed %s %s:%x", role, user.Name,
					sha256.Sum256([]byte(user.Passwords[0])))
			}
		}
		text.WriteString(line + "\n")
	}
	return text.String(), users
}
