package databases

import (
	"encoding/json"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/coordd/coordd/client/guard/sqlguard"
	"github.com/coordd/coordd/internal/testkit/checkout"
	"github.com/coordd/coordd/internal/testkit/releases"
)

var allReleases = flag.Bool("releases", false,
	"build the guard of every release, and migrate the tables that it creates")

// printMigrations compiles with every release. The first four have no method Migration.
const printMigrations = `package main

import (
	"encoding/json"
	"os"

	"github.com/coordd/coordd/client/guard/sqlguard"
)

func main() {
	all := map[string][]string{}
	for _, d := range []sqlguard.Dialect{sqlguard.PostgreSQL, sqlguard.MySQL, sqlguard.SQLite} {
		marks, err := sqlguard.New(d, sqlguard.Options{Triggers: true})
		if err != nil {
			panic(err)
		}
		statements := marks.Schema()
		if newer, ok := any(marks).(interface{ Migration() []string }); ok {
			statements = newer.Migration()
		}
		triggers, err := marks.RequireMark("accounts", "accounts")
		if err != nil {
			panic(err)
		}
		all[d.String()] = append(statements, triggers...)
	}
	json.NewEncoder(os.Stdout).Encode(all)
}
`

// releasedMigrations returns the statements that a release's own code gives, by dialect.
func releasedMigrations(t *testing.T, release releases.Release) (all map[string][]string) {
	dir := t.TempDir()
	err := releases.Extract(t.Context(), checkout.Root(t.Context()), release.Name, dir)
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "print.go"), []byte(printMigrations), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	program := exec.CommandContext(t.Context(), "go", "run", "print.go")
	program.Dir, program.Stderr = dir, t.Output()
	output, err := program.Output()
	if err == nil {
		err = json.Unmarshal(output, &all)
	}
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// The marks and triggers of a release work with today's guard, before and after its migration.
func TestGuardsOfEveryRelease(t *testing.T) {
	if !*allReleases {
		t.Skip("it needs -releases")
	}
	for _, release := range releases.All {
		t.Run(release.Name, func(t *testing.T) {
			released := releasedMigrations(t, release)
			eachServer(t, allDialects, sqlguard.Options{Triggers: true}, func(b *bench) {
				execute(b.T, b.db, "DROP TABLE coordd_fence")
				b.migrate(released[b.engine.dialect.String()], func(string) {})
				b.must(b.marks.Enter(b.Context(), b.db, fence(b, "other", 7)))
				b.must(b.deposit(1, 34))
				guards := func() {
					b.wantStale(b.deposit(1, 33), 34)
					b.must(b.deposit(1, 34))
					if !b.refusedByTrigger("UPDATE accounts SET balance = 99") {
						b.Error("a write passed without the guard")
					}
				}
				guards()
				triggers, err := b.marks.RequireMark("accounts", "accounts")
				b.must(err)
				b.migrate(slices.Concat(b.replacement(), triggers), func(string) {})
				guards()
				if err := b.depositByCall("accounts", 33); !hasStaleCode(err) {
					b.Errorf("a call with a stale token returned %v", err)
				}
				if mark, balance := b.mark("other"), b.balance(1); mark != 7 || balance != 3 {
					b.Errorf("got the mark %d and the balance %d, want 7 and 3", mark, balance)
				}
			})
		})
	}
}
