package usersfile

import (
	"crypto/sha256"
	"encoding/hex"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/coordd/coordd/internal/access"
	"github.com/coordd/coordd/transport/resp"
)

func TestReadFile(t *testing.T) {
	hash := sha256.Sum256([]byte("secret"))
	digits := hex.EncodeToString(hash[:])
	long := "it is not \"user NAME:PASSWORD\""
	for _, c := range []struct {
		line string
		want access.User
		err  string
	}{
		{"user app:a b:c ", access.User{Name: "app", Passwords: []string{"a b:c"}}, ""},
		{"operator ops:x", access.User{Name: "ops", Passwords: []string{"x"}, Operator: true}, ""},
		{"reader prom:x", access.User{Name: "prom", Passwords: []string{"x"}, Reader: true}, ""},
		{"hashed reader prom:" + digits,
			access.User{Name: "prom", Reader: true, Hashes: [][sha256.Size]byte{hash}}, ""},
		{"hashed user app:" + strings.ToUpper(digits),
			access.User{Name: "app", Hashes: [][sha256.Size]byte{hash}}, ""},
		{"user hashed:" + digits, access.User{Name: "hashed", Passwords: []string{digits}}, ""},
		{"hashed user app:" + digits[1:], access.User{}, "sha256sum"},
		{"hashed user app:" + digits + "0", access.User{}, "sha256sum"},
		{"hashed user app:secret", access.User{}, "sha256sum"},
		{"hashed app:" + digits, access.User{}, long[10:]},
		{"reader prom", access.User{}, long[10:]},
		{"\x1b[32muser app:secret", access.User{}, "invisible character"},
		{"admin app:secret", access.User{}, long[10:]},
	} {
		path := filepath.Join(t.TempDir(), "users")
		if err := os.WriteFile(path, []byte("# comment\n\n"+c.line+"\r\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		users, _, err := readFile(path)
		switch {
		case c.err != "":
			if err == nil || !strings.Contains(err.Error(), "line 3") ||
				!strings.Contains(err.Error(), c.err) || strings.Contains(err.Error(), "secret") {
				t.Errorf("%q is refused with %v", c.line, err)
			}
		case err != nil || len(users) != 1 || !reflect.DeepEqual(users[0], c.want):
			t.Errorf("%q is read as %+v, %v", c.line, users, err)
		}
	}
}

// Limits may precede their user, and may span several lines.
func TestLimits(t *testing.T) {
	read := func(lines string) ([]access.User, error) {
		path := filepath.Join(t.TempDir(), "users")
		if err := os.WriteFile(path, []byte(lines), 0o600); err != nil {
			t.Fatal(err)
		}
		return Sources{File: path}.Read(resp.Catalog())
	}
	users, err := read("limit app names a:\nuser app:x\nlimit app names b: c\nuser other:x\n" +
		"limit app channels news\nlimit app commands @lock -lock.renew\n" +
		"limit other locks 7\nlimit other requests 100\nlimit other locks 8\n")
	want := []access.User{{
		Name: "app", Passwords: []string{"x"}, Names: []string{"a:", "b:", "c"},
		Channels: []string{"news"}, Commands: []string{"@lock", "-lock.renew"},
	}, {Name: "other", Passwords: []string{"x"}, Quota: access.Quota{Locks: 8, Requests: 100}}}
	if err != nil || !reflect.DeepEqual(users, want) {
		t.Errorf("read %+v, %v", users, err)
	}
	for line, reason := range map[string]string{
		"limit ap names a:":       `the unknown user "ap"`,
		"limit app names":         "line 2 is not \"limit NAME",
		"limit app prefixes a:":   "line 2 is not \"limit NAME",
		"limit app commands @loc": `no category "@loc"`,
		"limit app locks":         `line 2 is not "limit NAME locks COUNT"`,
		"limit app locks many":    "with a number from 1 to",
		"limit app sessions 0":    "with a number from 1 to",
		"limit app requests 1 2":  "with a number from 1 to",
	} {
		if _, err := read("user app:x\n" + line); err == nil || !strings.Contains(err.Error(), reason) {
			t.Errorf("%q is refused with %v", line, err)
		}
	}
	if _, err := read("operator ops:x\nlimit ops names a:"); err == nil {
		t.Error("an operator is limited to some names")
	}
}
