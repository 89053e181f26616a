package usersfile

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/coordd/coordd/transport/resp"
)

func TestRedisACLLinesNeverShowTheirPasswords(t *testing.T) {
	for line, accepted := range map[string]bool{
		"user app on >hunter2 ~app:* +@all":       true,
		"user app on sanitize-payload >hunter2:x": true,
		"user app on nopass ~hunter2:* &* +@all":  true,
		"user default on >hunter2 ~* &* +@all":    false,
	} {
		sources := Sources{File: filepath.Join(t.TempDir(), "users")}
		if err := os.WriteFile(sources.File, []byte(line+"\r\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		var shown strings.Builder
		users, err := sources.Read(resp.Catalog())
		sources.Warn(slog.New(slog.NewTextHandler(&shown, nil)))
		if err != nil {
			shown.WriteString(err.Error())
		}
		for _, user := range users {
			shown.WriteString(user.Name)
			if len(user.Passwords) > 0 {
				t.Errorf("%s: a client can log in", line)
			}
		}
		text := shown.String()
		if (len(users) == 1) != accepted || strings.Contains(text, "hunter2") ||
			!strings.Contains(text, redisRuleAdvice) {
			t.Errorf("%s: got %d users and %s", line, len(users), text)
		}
	}
}
