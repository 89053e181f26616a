package main

import (
	"context"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/bundle"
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
	return append(all, misplacedSecret)
}

// runWithVariables returns the exit code and all output of a command that finds no cluster.
func runWithVariables(t *testing.T, variables map[string]string, words ...string) (int, string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	var out strings.Builder
	code := run(ctx, words, strings.NewReader(""), &out, &out, func(name string) string {
		if name == "COORDD_ENDPOINTS" {
			return closedEndpoint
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
			values := misplacedContents()
			if strings.Contains(f.Name, "password") {
				values = append(values, "hunter2")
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
			if !strings.Contains(out, variable+" must be a path") {
				t.Errorf("%s=%q coordd %s: %s", variable, value, line, out)
			}
		}
	}
}

func TestNoArgumentPrintsContentsGivenForAPath(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, line := range []string{
		"backup", "debug", "restore --data-dir new", "recover --dry-run", "unretire", "inspect log",
		"inspect snapshot", "inspect verify", "inspect", "serve", "serve --insecure=", "",
		"serve --election-timeout", "members",
	} {
		for _, value := range misplacedContents() {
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
	for _, line := range []string{
		"serve --config", "serve --data-dir data --users-file", "locks --tls-ca",
		"proxy main --password-file", "move take main --old-password-file", "restore --data-dir new",
		"users set app --new-password-file", "inspect log",
	} {
		for _, path := range []string{"/ect/coordd/secrets/production/Settings", "setings.txt"} {
			code, out := runWithVariables(t, nil, append(strings.Fields(line), path)...)
			if code == 0 || !strings.Contains(out, path) {
				t.Errorf("coordd %s %s: exit code %d: %s", line, path, code, out)
			}
		}
	}
}
