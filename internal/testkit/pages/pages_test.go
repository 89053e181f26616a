//go:build integration

package pages

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const page = "# Page\n\n```\n$ x=7\n$ echo \"token $x\"\ntoken 12\n```\n\n    $ not a block\n\n" +
	"```console\n$ false\n```\n" +
	"```\n$ printf 'a\\nb\\nc\\n'\n…\nc\n$ echo 'coordd: held'; false\ncoordd: held\n```\n"

func runPage(t *testing.T, text string, servers map[string]string) []error {
	t.Helper()
	path := filepath.Join(t.TempDir(), "page.md")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	commands, err := Read(path)
	if err != nil {
		t.Fatal(err)
	}
	shell := Shell{Dir: t.TempDir(), Env: os.Environ(), Servers: servers}
	mismatches, err := shell.Type(t.Context(), commands)
	if err != nil {
		t.Fatal(err)
	}
	return mismatches
}

func TestMatchingPagePasses(t *testing.T) {
	if mismatches := runPage(t, page, nil); mismatches != nil {
		t.Error(mismatches)
	}
}

func TestEachDifferenceIsReported(t *testing.T) {
	for _, change := range [][2]string{
		{"token 12", "tokens 12"}, {"…\nc", "c"}, {"…\nc", "…\nd"}, {"x=7", "x=7; false"},
		{"coordd: held\n```", "held\n```"},
		{"token 12\n", "token 12\nand more\n"},
	} {
		text := strings.Replace(page, change[0], change[1], 1)
		if text == page {
			t.Fatalf("the page does not contain %q", change[0])
		}
		if mismatches := runPage(t, text, nil); len(mismatches) != 1 {
			t.Errorf("%q instead of %q: reported %v", change[1], change[0], mismatches)
		}
	}
}

func TestServerRunsUntilEndOfPage(t *testing.T) {
	const server = "sh -c 'echo $$ >pid; echo ready; exec sleep 60'"
	text := "```\n$ " + server + "\n$ kill -0 $(cat pid) && echo it runs\nit runs\n```\n"
	mismatches := runPage(t, text, map[string]string{server: "ready"})
	if mismatches != nil {
		t.Error(mismatches)
	}
}

func TestNormalizeIgnoresVaryingText(t *testing.T) {
	for _, pair := range [][2]string{
		{"(integer) 71", "(integer) 1234"},
		{"deploy  held  33     session 32-0 root@vm[31583]  9.9s",
			"deploy held 7 session 6-1 ann@b-2[9] 10s"},
		{`{"secret":"62a3…","session":"18-0"}`, `{"secret":"0123456789abcdef","session":"7-0"}`},
		{"removed f5eca154-d0d5-490f-8730-f89e466291f4",
			"removed 693b9dfc-f8a1-451b-9c15-6d660229560d"},
		{"127.0.0.1:7379  n1    follower  yes", "127.0.0.1:26079 n1 leader yes"},
	} {
		if a, b := normalize(pair[0]), normalize(pair[1]); a != b {
			t.Errorf("%q became %q, and %q became %q", pair[0], a, pair[1], b)
		}
	}
	if normalize("OK") == normalize("(nil)") {
		t.Error("different words are equal after normalization")
	}
}
