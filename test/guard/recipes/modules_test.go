package recipes

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/coordd/coordd/internal/testkit/pages"
)

const (
	coorddModule = "github.com/coordd/coordd"
	hashicorp    = "github.com/hashicorp/"
	sourceRoot   = "../../.."
)

// goProject is a directory in which a test runs the go command.
type goProject struct {
	t     *testing.T
	dir   string
	flags string // added to GOFLAGS
	env   []string
}

// newProject returns a module that consists of one program, and requires this checkout.
func newProject(t *testing.T, program string) goProject {
	t.Helper()
	source, err := filepath.Abs(sourceRoot)
	must(err)
	p := goProject{t: t, dir: t.TempDir(), flags: "-mod=mod"}
	must(os.WriteFile(filepath.Join(p.dir, "main.go"), []byte(program), 0o600))
	p.run("mod", "init", "app")
	p.run("mod", "edit", "-require", coorddModule+"@v0.0.0", "-replace", coorddModule+"="+source)
	return p
}

func (p goProject) try(arguments ...string) (string, error) {
	command := exec.CommandContext(p.t.Context(), "go", arguments...)
	command.Dir = p.dir
	command.Env = append(command.Environ(), "GOFLAGS="+os.Getenv("GOFLAGS")+" "+p.flags)
	command.Env = append(command.Env, p.env...)
	output, err := command.CombinedOutput()
	return string(output), err
}

func (p goProject) run(arguments ...string) string {
	p.t.Helper()
	output, err := p.try(arguments...)
	if err != nil {
		p.t.Fatalf("go %v: %v\n%s", arguments, err, output)
	}
	return output
}

// wantConflict fails unless a command reports the missing package of go-metrics.
func (p goProject) wantConflict(arguments ...string) {
	p.t.Helper()
	output, err := p.try(arguments...)
	if err == nil || !strings.Contains(output, "go-metrics/compat") {
		p.t.Fatalf("go %v does not need the documented remedy: %v\n%s", arguments, err, output)
	}
	p.t.Log(output)
}

// Only the addresses differ from what go doc prints.
func TestGoDocPrograms(t *testing.T) {
	db := openPostgres(t, "DROP SCHEMA IF EXISTS godoc CASCADE", "CREATE SCHEMA godoc",
		"CREATE TABLE godoc.accounts AS SELECT 1 AS id, 100 AS balance")
	for _, name := range []string{"client", "embedded", "client/guard/sqlguard"} {
		t.Run(name, func(t *testing.T) {
			doc := goProject{t: t, dir: sourceRoot}.run("doc", "./"+name)
			program := regexp.MustCompile(`(?m)^ +package main\n(( .*)?\n)+`).FindString(doc)
			p := newProject(t, strings.NewReplacer(
				"127.0.0.1:7379", coorddAt, "127.0.0.1:7580", freeAddress(t)).Replace(program))
			if name != "embedded" {
				p.env = []string{"COORDD_ENDPOINTS=" + coorddAt}
			}
			if !strings.HasSuffix(name, "sqlguard") {
				if output := p.run("run", "."); !strings.Contains(output, "working with token") {
					t.Errorf("the program printed\n%s", output)
				}
				return
			}
			p.env = append(p.env, databaseEnv(postgresAddress(t), "guard")...)
			p.env = append(p.env, "PGOPTIONS=-c search_path=godoc")
			p.run("get", "github.com/jackc/pgx/v5@v5.14.1")
			p.run("run", ".")
			openPostgres(t, "UPDATE godoc.coordd_fence SET token = token + 1000000")
			if output, _ := p.try("run", "."); !strings.Contains(output, "is stale") {
				t.Errorf("after a newer token, the program printed\n%s", output)
			}
			if balance := number(t, db, "SELECT balance FROM godoc.accounts"); balance != 90 {
				t.Errorf("the balance is %d, want 90", balance)
			}
		})
	}
}

func TestDependencyConflictRemedies(t *testing.T) {
	blocks, err := pages.ReadBlocks(filepath.Join(sourceRoot, "docs", "operations", "troubleshoot.md"))
	must(err)
	var remedies [][]string
	for _, block := range blocks {
		if strings.Contains(block.Section, "go-metrics") {
			remedies = append(remedies, strings.Fields(block.Text)[1:])
		}
	}
	if len(remedies) != 3 {
		t.Fatalf("the page has %d remedies, and this test covers 3", len(remedies))
	}
	for _, c := range []struct {
		module, imports string
		remedy          []string
	}{
		{"consul/api@v1.34.5", "consul/api", remedies[0]},
		{"serf@v0.10.4", "serf/serf", remedies[0]},
		{"raft-wal@v0.4.2", "raft-wal", remedies[1]},
	} {
		t.Run(c.module, func(t *testing.T) {
			p := newProject(t, `package app; import (_ "`+coorddModule+`/client"; _ "`+
				hashicorp+`memberlist"; _ "`+hashicorp+c.imports+`")`)
			p.run("mod", "edit", "-require", hashicorp+c.module)
			p.wantConflict("build")
			p.run(c.remedy...)
			p.run("build")
		})
	}
	// Another module would also look for a newer coordd, so this upgrades a copy of our own go.mod.
	t.Run("upgrade", func(t *testing.T) {
		copies := t.TempDir()
		for _, name := range []string{"go.mod", "go.sum"} {
			text, err := os.ReadFile(filepath.Join(sourceRoot, name))
			must(err)
			must(os.WriteFile(filepath.Join(copies, name), text, 0o600))
		}
		p := goProject{t: t, dir: sourceRoot + "/embedded", flags: "-modfile=" + copies + "/go.mod"}
		// Which version is the latest depends on the module proxy, so this names the faulty one.
		p.wantConflict("get", "-u", ".", hashicorp+"raft-wal@v0.4.2")
		p.run(remedies[2]...)
		p.run("build")
	})
}
