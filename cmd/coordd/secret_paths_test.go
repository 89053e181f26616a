package main

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/bundle"
	"github.com/coordd/coordd/internal/authority"
	"github.com/coordd/coordd/internal/options"
)

const (
	misplacedSecret = "q7Zx2LmK9pTt4Vb8Rw1Yc6Hd/n3Js5Fg0Ue8Ak2Pi7M="
	closedEndpoint  = "127.0.0.1:1"
)

// misplacedContents returns the contents of files in the forms that platforms pass them in.
func misplacedContents() (all []string) {
	key := string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY"}))
	for _, text := range []string{
		strings.Replace(key, "\n", "\n"+misplacedSecret+"\n", 1),
		"zone = \"a\"\ngossip-key = \"" + misplacedSecret + "\"\n",
		"operator ops:" + misplacedSecret + "\n",
	} {
		all = append(all, text, strings.ReplaceAll(text, "\n", " "),
			base64.StdEncoding.EncodeToString([]byte(text)))
	}
	packed := bundle.Bundle{Settings: misplacedSecret}.Encode()
	return append(all, misplacedSecret, packed, "Summer2026.ok", "hunter2", "correct/horse")
}

// misplacedText returns the values that no message shows, whichever setting they were given to.
func misplacedText() []string {
	texts := slices.DeleteFunc(misplacedContents(), func(value string) bool {
		return !strings.Contains(value, "-----BEGIN") && strings.Count(value, "\n") < 2
	})
	return append(texts, strings.Repeat(strings.ReplaceAll(misplacedSecret, "/", "+"), 6))
}

// runWithVariables returns the exit code and all output of a command that finds no cluster.
func runWithVariables(t *testing.T, variables map[string]string, words ...string) (int, string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	var out strings.Builder
	code := run(ctx, words, strings.NewReader(""), &out, &out, func(name string) string {
		if name == "COORDD_ENDPOINTS" {
			return cmp.Or(variables[name], closedEndpoint)
		}
		return variables[name]
	})
	return code, out.String()
}

// requireHidden runs a command that must fail without printing value, and returns its output.
func requireHidden(
	t *testing.T, value string, variables map[string]string, words ...string,
) string {
	t.Helper()
	code, out := runWithVariables(t, variables, words...)
	if code == 0 || strings.Contains(out, misplacedSecret[:12]) ||
		strings.Contains(out, value[len(value)-min(len(value), 16):]) {
		t.Fatalf("coordd %q with %q: exit code %d: %s", words, variables, code, out)
	}
	return out
}

// pathFlags finds flags by their names, which the check itself relies on only in part.
func pathFlags(set *options.Set) (found []options.Flag) {
	name := regexp.MustCompile(`(file|dir|tls-key|tls-cert|-ca|^config|^control|^resume)$`)
	for _, topic := range set.Topics() {
		for _, f := range topic.Flags {
			if f.Placeholder == "FILE" || f.Placeholder == "DIR" || name.MatchString(f.Name) {
				found = append(found, f)
			}
		}
	}
	return found
}

// isForSecret reports whether a path flag is for a file that may hold a secret.
func isForSecret(f options.Flag) bool {
	others := []string{
		"dir", "data-dir", "install-dir", "control", "resume", "record-file", "ready-file",
	}
	return !slices.Contains(others, f.Name)
}

// requireNotStored gives value to a flag or its variable. The value must be refused or replaced, so
// that no action can print it.
func requireNotStored(t *testing.T, command string, f options.Flag, source, value string) {
	t.Helper()
	var arguments []string
	if source != f.Variable {
		arguments = []string{source, value}
	}
	set := flagsOf(t.Context(), command, "")
	_, err := set.Parse(arguments, func(name string) string {
		return map[string]string{source: value}[name]
	})
	got := fmt.Sprint(err, set.Lookup(f.Name).Value)
	if !strings.Contains(got, source+" must be a path") || strings.Contains(got, value[:7]) {
		t.Fatalf("coordd %s with %s %q: %s", command, source, value, got)
	}
}

func TestNoFlagOrVariableKeepsContentsGivenForAPath(t *testing.T) {
	t.Chdir(t.TempDir())
	checked := 0
	for _, c := range commands {
		set := flagsOf(t.Context(), c.name, "")
		if set == nil {
			continue
		}
		for _, f := range pathFlags(set) {
			checked++
			values := misplacedText()
			if isForSecret(f) {
				values = append(values, misplacedContents()...)
			}
			for _, value := range values {
				requireNotStored(t, c.name, f, "--"+f.Name, value)
				if f.Variable != "" {
					requireNotStored(t, c.name, f, f.Variable, value)
				}
			}
		}
	}
	if left, _ := os.ReadDir("."); len(left) > 0 || checked < 50 {
		t.Errorf("%d flags were checked, and these files were created: %v", checked, left)
	}
}

// usesOfSecrets has command lines that together open the file of every setting for a secret.
var usesOfSecrets = []string{
	"serve --data-dir data", "config check --data-dir data", "health", "status", "locks", "backup -",
	"cli PING", "users set app", "move take main", "move assess rediss://ENDPOINT",
	"proxy main --redis-only --redis rediss://ENDPOINT --listen 127.0.0.1:0",
}

// otherTLSFiles returns the flags that must be set together with a flag, with valid files.
func otherTLSFiles(set *options.Set, name string) (words []string) {
	prefix, _, isTLS := strings.Cut(name, "tls-")
	for suffix, file := range map[string]string{"cert": "app.pem", "key": "app.key", "ca": "ca.pem"} {
		if other := prefix + "tls-" + suffix; isTLS && other != name && set.Lookup(other) != nil {
			words = append(words, "--"+other, file)
		}
	}
	return words
}

func TestNoCommandPrintsASecretGivenForItsFile(t *testing.T) {
	t.Chdir(t.TempDir())
	ca, _, err := authority.Open(".", "ca", "test")
	if err == nil {
		err = ca.Issue("app", authority.Request{Subject: "app", Life: time.Hour})
	}
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(http.NotFoundHandler()) // it is neither coordd nor Redis
	defer server.Close()
	address, named := server.Listener.Addr().String(), map[string]bool{}
	for _, line := range usesOfSecrets {
		words := strings.Fields(strings.ReplaceAll(line, "ENDPOINT", address))
		set := flagsOf(t.Context(), words[0], "")
		for _, f := range pathFlags(set) {
			if !isForSecret(f) {
				continue
			}
			words := slices.Concat(words[:1], otherTLSFiles(set, f.Name), words[1:])
			for _, value := range misplacedContents() {
				variables := map[string]string{"COORDD_ENDPOINTS": address}
				out := requireHidden(t, value, variables,
					slices.Insert(slices.Clone(words), 1, "--"+f.Name, value)...)
				named[f.Name] = named[f.Name] || strings.Contains(out, "--"+f.Name+" must be a path")
				if f.Variable != "" {
					variables[f.Variable] = value
					requireHidden(t, value, variables, words...)
				}
			}
		}
	}
	for _, c := range commands {
		if set := flagsOf(t.Context(), c.name, ""); set != nil {
			for _, f := range pathFlags(set) {
				if isForSecret(f) && !named[f.Name] {
					t.Errorf("no command has failed because of --%s of coordd %s", f.Name, c.name)
				}
			}
		}
	}
}

func TestContentsInAVariableThatIsUsedAreRefused(t *testing.T) {
	t.Chdir(t.TempDir())
	for variable, line := range map[string]string{
		"COORDD_CONFIG":        "serve",
		"COORDD_USERS_FILE":    "serve --data-dir data",
		"COORDD_TLS_KEY":       "serve --data-dir data --tls-cert server.pem",
		"COORDD_TLS_CA":        "locks",
		"COORDD_PASSWORD_FILE": "proxy main",
	} {
		if err := os.WriteFile("server.pem", nil, 0o600); err != nil {
			t.Fatal(err)
		}
		for _, value := range misplacedContents() {
			out := requireHidden(t, value, map[string]string{variable: value}, strings.Fields(line)...)
			if !strings.Contains(out, variable+" must be a path") && !bundle.IsIn(value) {
				t.Errorf("%s=%q coordd %s: %s", variable, value, line, out)
			}
		}
	}
}

func TestNoArgumentPrintsContentsGivenForAPath(t *testing.T) {
	t.Chdir(t.TempDir())
	takeNoPath := []string{"", "serve", "inspect", "members", "members --watch", "locks job"}
	for _, line := range append([]string{
		"backup", "debug", "restore --data-dir new", "recover --dry-run", "unretire", "inspect log",
		"inspect snapshot", "inspect verify", "serve --insecure=", "serve --election-timeout",
		"serve --http-allowed-hosts",
	}, takeNoPath...) {
		values := misplacedText()
		if slices.Contains(takeNoPath, line) {
			values = append(values, misplacedContents()...)
		}
		for _, value := range values {
			words := append(strings.Fields(line), value)
			if strings.HasSuffix(line, "=") {
				words = []string{words[0], words[1] + value}
			}
			requireHidden(t, value, nil, words...)
		}
	}
	// A shell splits a variable that has no quotes around it.
	requireHidden(t, "ops:hunter2", nil, "serve", "--users-file", "operator", "ops:hunter2")
	for _, scheme := range []string{"redis", "rediss"} {
		url := scheme + "://" + closedEndpoint + "?tls-cert=app.pem&tls-key=" + misplacedSecret
		requireHidden(t, url, nil, "locks", "--endpoints", url)
		requireHidden(t, url, nil, "move", "assess", url)
	}
}

func TestNoArgumentPrintsABundle(t *testing.T) {
	t.Chdir(t.TempDir())
	value := bundle.Bundle{Settings: strings.Join(misplacedContents(), "")}.Encode()
	for _, line := range []string{
		"", "init", "init --voters 3", "debug", "backup", "inspect log", "status --endpoints",
		"serve --redis-addr",
	} {
		out := requireHidden(t, value, nil, append(strings.Fields(line), value)...)
		if strings.Contains(strings.ToLower(out), strings.ToLower(value[30:50])) {
			t.Errorf("coordd %s: %s", line, out)
		}
	}
}

func TestNoPathShowsThePasswordOfAURLOrConnectionString(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, line := range []string{
		"restore --data-dir new", "recover --dry-run", "unretire", "inspect log", "status --dir",
		"locks --tls-ca",
	} {
		for _, value := range []string{
			"redis://app:hunter2@db1", "redis://db1?password=hunter2", "db1:7379,Password=hunter2",
			"rediss://db1?tls-key=hunter2", "app:hunter2@db1:7379", "app:hunter2@db1/ca.pem",
		} {
			code, out := runWithVariables(t, nil, append(strings.Fields(line), value)...)
			if code == 0 || strings.Contains(out, "hunter2") {
				t.Errorf("coordd %s %s: exit code %d: %s", line, value, code, out)
			}
		}
	}
}

func TestConfigFileDoesNotPrintContentsGivenForAPath(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, value := range append(misplacedContents(), misplacedSecret[:24]) {
		text := "data-dir = 'data'\nusers-file = '''" + value + "'''\n"
		if err := os.WriteFile("coordd.toml", []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		requireHidden(t, value, nil, "config", "check", "--config", "coordd.toml")
	}
}

func TestMistypedPathIsShown(t *testing.T) {
	t.Chdir(t.TempDir())
	anySetting := []string{"./Settings", t.TempDir() + "/secrets/production/Settings"}
	certificates := append([]string{"/ect/coordd/setings.toml", "sever.pem"}, anySetting...)
	backups := append([]string{
		"backup-2027-01-04T10:00:00+00:00.snap", "backups/20270104T100000Z", "coordd_20270104100000",
		"s3://bucket/coordd.snap", "my backup", "daily@10:00.snap", "./10:00@db1.snap",
	}, anySetting...)
	for line, paths := range map[string][]string{
		"serve --config": certificates, "serve --data-dir data --users-file": certificates,
		"locks --tls-ca": certificates, "proxy main --password-file": anySetting,
		"move take main --old-password-file": anySetting,
		"users set app --new-password-file":  anySetting,

		"restore --data-dir new": backups, "recover --dry-run": backups, "inspect log": backups,
		"unretire": backups, "status --dir": backups,
		"status": {"10.0.0.1:7379,10.0.0.2:7379", "check"},
	} {
		for _, path := range paths {
			code, out := runWithVariables(t, nil, append(strings.Fields(line), path)...)
			if code == 0 || (!strings.Contains(out, path) && !strings.Contains(out, filepath.Clean(path))) {
				t.Errorf("coordd %s %s: exit code %d: %s", line, path, code, out)
			}
		}
	}
}
