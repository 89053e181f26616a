package movecmd

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestOldPasswordIsNeverMisread(t *testing.T) {
	path := filepath.Join(t.TempDir(), "password")
	for content, want := range map[string]string{ // "" stands for a refusal
		"pw\r\n":                   "pw",
		"\uFEFFpw\n":               "pw",
		"\xFF\xFEp\x00w\x00\n\x00": "pw",
		"p\xF6\n":                  "p\xF6",
		"p\x00w\x00\n\x00":         "",
		"\x00p\x00w":               "",
		"\xFF\xFEp\x00w\x00\n":     "",
	} {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := readOldPasswords(path)
		if (err != nil) != (want == "") || err == nil && !slices.Contains(got, want) {
			t.Errorf("%q: got %q and the error %v, want %q", content, got, err, want)
		}
	}
}
