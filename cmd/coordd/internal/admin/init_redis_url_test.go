package admin

import (
	"net/url"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestAlsoAddsTheRedisURLAndKeepsEveryAssignment(t *testing.T) {
	if _, err := exec.LookPath("sh"); err != nil {
		t.Skip(err)
	}
	const password = `a'b"$c\d@/%:`
	for _, syntax := range envSyntaxChoices {
		dir := t.TempDir()
		mustInit(t, dir, "a --also localhost --also 127.0.0.2 --also ::1 --env-syntax "+string(syntax))
		setPasswords(t, dir, password)
		writeFile(t, dir, settingsFile, "redis-addr = '0.0.0.0:6379'")
		mustInit(t, dir, "")
		before := readTree(t, dir)
		if strings.Contains(before[appFile], redisURLVariable) {
			t.Errorf("%s: a loopback name gives a URL", syntax)
		}
		mustInit(t, dir, "--also lb.test --also second.test")
		after := readTree(t, dir)
		for line := range strings.Lines(before[appFile]) {
			line = strings.Replace(line, exportLine, exportLineWithURL, 1)
			if !strings.Contains(after[appFile], line) {
				t.Errorf("%s: the line %q has changed", syntax, line)
			}
		}
		changed := mustInit(t, dir, "")
		if changed != "" || after[operatorFile] != before[operatorFile] {
			t.Errorf("%s: operator.env has changed, or a second run changed %q", syntax, changed)
		}
		script := `. "$0"; printenv ` + redisURLVariable
		if syntax == envPlain {
			script = "set -a; " + script
		}
		out, _ := exec.CommandContext(t.Context(), "sh", "-c", script, filepath.Join(dir, appFile)).
			CombinedOutput()
		got, err := url.Parse(strings.TrimSpace(string(out)))
		if err != nil || got.Scheme != "rediss" || got.Host != "lb.test:6379" ||
			got.User.String() != url.UserPassword("app", password).String() {
			t.Errorf("%s: a shell exports %q, %v", syntax, out, err)
		}
		mustInit(t, dir, "--remove lb.test --remove second.test")
		if got := readTree(t, dir)[appFile]; got != before[appFile] {
			t.Errorf("%s: without the names, the file is\n%s", syntax, got)
		}
	}
}

// Release 0.10 wrote no URL, even with --also.
func TestEnvironmentWithoutTheRedisURLStillWorks(t *testing.T) {
	for name, c := range map[string]struct {
		edit  func(string) string
		gains bool
	}{
		"unedited": {func(text string) string { return text }, true},
		"saved on Windows": {func(text string) string {
			return "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n")
		}, true},
		"edited": {func(text string) string { return text + "MINE=1\n" }, false},
	} {
		dir := t.TempDir()
		mustInit(t, dir, "a")
		old := readTree(t, dir)[appFile]
		mustInit(t, dir, "--also lb.test")
		tree := readTree(t, dir)
		writeFile(t, dir, recordFile,
			strings.Replace(tree[recordFile], digest(tree[appFile]), digest(old), 1))
		writeFile(t, dir, appFile, c.edit(old))
		if _, err := readExpectation(dir); err != nil {
			t.Errorf("%s: status --dir fails: %v", name, err)
		}
		for range 2 {
			mustInit(t, dir, "")
			if got := readTree(t, dir)[appFile]; strings.Contains(got, redisURLVariable) != c.gains {
				t.Errorf("%s: the file is\n%s", name, got)
			}
		}
	}
}

// Scripts delete the last line for readers that accept only assignments, such as Laravel's and
// "env $(xargs <app.env) COMMAND".
func TestEnvironmentWithoutItsLastLineHasOnlyAssignments(t *testing.T) {
	assignment := regexp.MustCompile(`^\w+=[^\s#=]*\n$`)
	dir := t.TempDir()
	mustInit(t, dir, "a --also lb.test")
	lines := slices.Collect(strings.Lines(readTree(t, dir)[appFile]))
	lines = lines[:len(lines)-1]
	for _, line := range lines {
		if !assignment.MatchString(line) {
			t.Errorf("%q is not a plain assignment", line)
		}
	}
	writeFile(t, dir, appFile, strings.Join(lines, ""))
	setPasswords(t, dir, "second")
	mustInit(t, dir, "")
	got := readTree(t, dir)[appFile]
	if strings.Contains(got, "export") || !strings.Contains(got, "//app:second@lb.test:") {
		t.Errorf("after a password change, the file is\n%s", got)
	}
}

// Release 0.10 kept an edited file when these names changed, because the file did not have them.
func TestEditedEnvironmentIsKeptWhenOnlyItsRedisURLChanges(t *testing.T) {
	for name, edits := range map[string][]string{
		"authority":         {"_TLS_CA=", "_TLS_CA=/etc"},
		"URL":               {"lb.test:7379", "lb.test:443"},
		"authority and URL": {"_TLS_CA=", "_TLS_CA=/etc", "lb.test:7379", "lb.test:443"},
	} {
		for _, syntax := range envSyntaxChoices {
			dir := t.TempDir()
			mustInit(t, dir, "a --also lb.test --env-syntax "+string(syntax))
			edited := strings.NewReplacer(edits...).Replace(readTree(t, dir)[appFile])
			writeFile(t, dir, appFile, edited)
			for _, flags := range []string{
				"--remove lb.test --also second.test", "", "--remove second.test", "--also third.test",
			} {
				env, warnings := quietEnv(), &strings.Builder{}
				env.Stderr = warnings
				err := RunInit(t.Context(), env, append(strings.Fields(flags), "--dir", dir))
				if err != nil || !strings.Contains(warnings.String(), redisURLVariable) {
					t.Fatalf("%s, %s, %q: got %v, and the warnings %q", name, syntax, flags, err, warnings)
				}
			}
			if got := readTree(t, dir)[appFile]; got != edited {
				t.Errorf("%s, %s: the file is\n%s", name, syntax, got)
			}
			setPasswords(t, dir, "second")
			mustRefuse(t, dir, "")
		}
	}
}
