package usersfile

import (
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/coordd/coordd/transport/resp"
)

func TestAmbiguousLinesAreReportedAndReadLiterally(t *testing.T) {
	for _, c := range []struct {
		line, warning string
		names         []string
	}{
		{"limit app names a: b:", "", []string{"a:", "b:"}},
		{"limit app names a: # only payments", "", []string{"a:"}},
		{"limit app locks 5 # for now", "", nil},
		{"limit app names #general", "", []string{"#general"}},
		{"limit app names #", "", []string{"#"}},
		{"limit app names a: #only", "a comment begins with", []string{"a:", "#only"}},
		{"limit app names a: #only payments", "a comment begins with", []string{"a:", "#only"}},
		{"limit app names a: // payments", "a comment begins with", []string{"a:", "//"}},
		{"limit app names #a #b", "on its own line", []string{"#a", "#b"}},
		{"limit\u00a0app\tnames a:", "", []string{"a:"}},
		{`limit app names "a:"`, "quotes", []string{`"a:"`}},
		{"limit app names a:\u200b", "invisible", []string{"a:\u200b"}},
		{"user\tother:hunter2", "", nil},
		{"user other: hunter2", "spaces beside the colon", nil},
		{`user other:"hunter2"`, "quotes", nil},
		{"limit app names billing:*", "not a wildcard", []string{"billing:*"}},
		{"limit app names a:, b:", "separate prefixes with spaces", []string{"a:,", "b:"}},
		{"user other:hunter2 # billing team", "the password includes #", nil},
		{"user other:hunter2#3", "", nil},
		{"# user other:hunter2 # disabled", "", nil},
	} {
		sources := Sources{File: filepath.Join(t.TempDir(), "users")}
		if err := os.WriteFile(sources.File, []byte("user app:x\n"+c.line), 0o600); err != nil {
			t.Fatal(err)
		}
		users, err := sources.Read(resp.Catalog())
		if err != nil || !slices.Equal(users[0].Names, c.names) {
			t.Errorf("%q is read as %+v, %v", c.line, users, err)
		}
		var log strings.Builder
		sources.Warn(slog.New(slog.NewTextHandler(&log, nil)))
		got := log.String()
		if strings.Contains(got, "line=2") != (c.warning != "") || !strings.Contains(got, c.warning) ||
			strings.Contains(got, "hunter2") {
			t.Errorf("%q is reported as %q", c.line, got)
		}
	}
}
