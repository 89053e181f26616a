package admin

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/coordd/coordd/internal/access"
)

// Some dotenv libraries, such as godotenv, reject a file that has any other line.
func TestEachLineOfEnvironmentIsAnAssignment(t *testing.T) {
	accepted := regexp.MustCompile(`^\w+=`)
	text := newEnvironment([]string{"a:7379"}, "/ca.pem", access.User{Name: "app"}).text(envDefault)
	for line := range strings.Lines(text) {
		if !accepted.MatchString(line) {
			t.Errorf("%q is not an assignment", line)
		}
	}
}

// envShapes match a whole file in each syntax.
var envShapes = map[envSyntax]*regexp.Regexp{
	envCommented: regexp.MustCompile(`^(COORDD_.*\n){4}#.* --env-syntax .*\n_COORDD_SHELL=.*\n$`),
	envDefault:   regexp.MustCompile(`^(COORDD_.*\n){4}_COORDD_SHELL=.*\n$`),
	envExport:    regexp.MustCompile(`^(export COORDD_.*\n){4}$`),
	envPlain:     regexp.MustCompile(`^(COORDD_.*\n){4}$`),
}

func requireSyntax(t *testing.T, dir string, syntax envSyntax, names ...string) {
	t.Helper()
	for _, name := range names {
		if text := readTree(t, dir)[name]; !envShapes[syntax].MatchString(text) {
			t.Fatalf("%s does not have the syntax %s:\n%s", name, syntax, text)
		}
	}
}

func setPasswords(t *testing.T, dir, password string) {
	t.Helper()
	writeFile(t, dir, usersFile, "operator ops:"+password+"\nuser app:"+password+"\n")
}

func TestEnvSyntaxConvertsAndIsRecorded(t *testing.T) {
	for _, from := range envSyntaxChoices {
		for _, to := range envSyntaxChoices {
			dir := t.TempDir()
			mustInit(t, dir, "a --env-syntax "+string(from))
			requireSyntax(t, dir, from, appFile, operatorFile)
			setPasswords(t, dir, "it's")
			mustInit(t, dir, "")
			requireSyntax(t, dir, from, appFile, operatorFile)
			mustInit(t, dir, "--env-syntax "+string(to))
			requireSyntax(t, dir, to, appFile, operatorFile)
			if changed := mustInit(t, dir, "--env-syntax "+string(to)); changed != "" {
				t.Errorf("%s to %s: a second run changed %s", from, to, changed)
			}
			if err := os.Remove(filepath.Join(dir, appFile)); err != nil {
				t.Fatal(err)
			}
			mustInit(t, dir, "")
			requireSyntax(t, dir, to, appFile, operatorFile)
		}
	}
}

func TestEnvSyntaxRefusesWithoutWriting(t *testing.T) {
	dir := t.TempDir()
	mustRefuse(t, dir, "a --env-syntax dotenv")
	mustInit(t, dir, "a")
	for _, value := range []string{"", "Plain", string(envCommented)} {
		mustRefuse(t, dir, "--env-syntax="+value)
	}
	original := readTree(t, dir)[appFile]
	for _, edited := range []string{
		original + "X=1\n", "# mine\n" + original, strings.Replace(original, "=app", "=other", 1),
		strings.TrimSuffix(original, "\n") + " HOME\n",
	} {
		writeFile(t, dir, appFile, edited)
		mustRefuse(t, dir, "--env-syntax plain")
		if changed := mustInit(t, dir, ""); changed != "" {
			t.Errorf("init changed %s after this edit:\n%s", changed, edited)
		}
	}
}

func TestPasswordChangeKeepsASyntaxChosenInAnEditor(t *testing.T) {
	const lastLine, comment = `(?m)^_COORDD_SHELL.*\n`, `(?m)^#.*\n`
	for name, c := range map[string]struct {
		edits []string // patterns and their replacements
		want  envSyntax
	}{
		"last line deleted":    {[]string{lastLine, ""}, envPlain},
		"last line emptied":    {[]string{lastLine, "\n"}, envPlain},
		"last line a comment":  {[]string{lastLine, "# $0"}, envPlain},
		"both lines deleted":   {[]string{lastLine, "", comment, "", `\n$`, ""}, envPlain},
		"saved on Windows":     {[]string{lastLine, "", `\n`, "\r\n", `^`, "\ufeff"}, envPlain},
		"only comment deleted": {[]string{comment, ""}, envDefault},
		"unedited":             {nil, envCommented},
		"export added":         {[]string{lastLine, "", `(?m)^COORDD`, "export $0"}, envExport},
	} {
		for _, runBetween := range []bool{false, true} {
			dir := t.TempDir()
			mustInit(t, dir, "a")
			setPasswords(t, dir, "it's")
			mustInit(t, dir, "")
			text := withCommentOfRelease09(readTree(t, dir)[appFile])
			for i := 0; i < len(c.edits); i += 2 {
				text = regexp.MustCompile(c.edits[i]).ReplaceAllString(text, c.edits[i+1])
			}
			writeFile(t, dir, appFile, text)
			if runBetween && mustInit(t, dir, "") != "" {
				t.Errorf("%s: a run without a change rewrote the file", name)
			}
			for _, password := range []string{"second", "third"} {
				setPasswords(t, dir, password)
				mustInit(t, dir, "")
				requireSyntax(t, dir, c.want, appFile)
				requireSyntax(t, dir, envDefault, operatorFile)
				if got := readTree(t, dir)[appFile]; !strings.Contains(got, "PASSWORD="+password+"\n") {
					t.Errorf("%s: the password is not %s:\n%s", name, password, got)
				}
			}
		}
	}
}

func TestPrintedCommandExportsOperatorSettingsInEverySyntax(t *testing.T) {
	if _, err := exec.LookPath("sh"); err != nil {
		t.Skip(err)
	}
	const password = `a'b"$c\d`
	for _, syntax := range envSyntaxChoices {
		f := &folder{dir: t.TempDir()}
		mustInit(t, f.dir, "a --env-syntax "+string(syntax))
		setPasswords(t, f.dir, password)
		mustInit(t, f.dir, "")
		script := f.loadOperatorCommand() + " && printenv COORDD_PASSWORD"
		got, err := exec.CommandContext(t.Context(), "sh", "-c", script).CombinedOutput()
		if err != nil || string(got) != password+"\n" {
			t.Errorf("%s prints %q, %v", script, got, err)
		}
	}
}

func withCommentOfRelease09(text string) string {
	return strings.Replace(text, exportLine, exportLineComment+"\n"+exportLine, 1)
}

func TestNewEnvironmentCanBeSplitIntoWords(t *testing.T) {
	if _, err := exec.LookPath("sh"); err != nil {
		t.Skip(err)
	}
	dir := t.TempDir()
	mustInit(t, dir, "a")
	for name, user := range map[string]string{appFile: "app", operatorFile: "ops"} {
		for _, load := range []string{`export $(xargs <"$0")`, `export $(cat "$0")`, `eval $(cat "$0")`} {
			got, err := exec.CommandContext(t.Context(), "sh", "-ec", load+"; printenv COORDD_USER",
				filepath.Join(dir, name)).CombinedOutput()
			if err != nil || string(got) != user+"\n" {
				t.Errorf("%s with %s prints %q, %v", load, name, got, err)
			}
		}
	}
}
