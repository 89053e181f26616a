package main

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// loadFiles loads a module that has these files.
func loadFiles(t *testing.T, files map[string]string) module {
	t.Helper()
	folder := t.TempDir()
	files["go.mod"] = "module example.test/m\n\ngo 1.26\n"
	for name, text := range files {
		path := filepath.Join(folder, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	loaded, err := newLoader().load(folder)
	if err != nil {
		t.Fatal(err)
	}
	return loaded
}

func TestOnlyPromisedNamesMustStay(t *testing.T) {
	released := loadFiles(t, map[string]string{
		"user/user.go": `package user
			import "example.test/m/detail"
			const Limit = 5
			type Node struct{ *detail.Node }
			type Locker struct{ Gone, Stays int }
			func (*Locker) Do() {}
			func Removed() {}
			func Intended() {}
			func OldOne() {}
			func OldTwo() {}
			func Changed(int) {}`,
		"gone/gone.go": "package gone",
		"detail/detail.go": `package detail
			type Node struct{}
			func (*Node) Promoted() {}
			type Config struct{ Field int }
			func Free() {}`,
		"free/free.go": "package free",
	})
	current := loadFiles(t, map[string]string{
		"user/user.go": `package user
			const Limit = 4
			type Node struct{}
			type Locker struct{ Stays int }
			func Added() {}
			func Changed(string) {}`,
		"detail/detail.go":   "package detail; type Config struct{}",
		"fresh/fresh.go":     "package fresh",
		"listed/listed.go":   "package listed",
		"user/internal/i.go": "package internal",
		"cmd/main.go":        "package main",
	})
	p := promise{
		packages: []string{"user", "gone", "listed"},
		types:    map[string][]string{"detail": {"Config"}},
	}
	want := []string{
		"detail.Config.Field: removed",
		"fresh is a new public package: make it internal, or list it if users need it",
		"gone: removed",
		"user.Added is listed as a break, but is compatible",
		"user.Changed: changed from func(int) to func(string)",
		"user.Limit: value changed from 5 to 4",
		"user.Locker.Do: removed",
		"user.Locker.Gone: removed",
		"user.Node.Node: removed",
		"user.Node.Promoted: removed",
		"user.Removed: removed",
	}
	got := p.check(released, current, []string{"user.Intended", "user.Old*", "user.Added"})
	if !slices.Equal(got, want) {
		t.Errorf("got %q\nwant %q", got, want)
	}
}

func TestEachBreakNeedsAnUpgradeStep(t *testing.T) {
	got, err := parseBreaks("# comment\n\ngo a.B => Use C.\njava A: public void b() => Use c.\n")
	want := map[string][]string{"go": {"a.B"}, "java": {"A: public void b()"}}
	if err != nil || !maps.EqualFunc(got, want, slices.Equal) {
		t.Errorf("got %q and %v, want %q", got, err, want)
	}
	for _, line := range []string{"go a.B", "go a.B => ", "go => Use C.", "rust a.B => Use C."} {
		if _, err := parseBreaks(line); err == nil {
			t.Errorf("%q was accepted", line)
		}
	}
}
