//go:build integration

package main

import (
	"os"
	"strings"
	"testing"
)

func TestChangedTests(t *testing.T) {
	const before = "package p\nfunc TestA() { a() }\nfunc TestB() { b() }\nfunc helper() { c() }\n"
	for _, c := range []struct{ name, before, after, want string }{
		{"new file", "", before, "TestA TestB"},
		{"comment", before, "// Comment.\n" + before, ""},
		{"changed test", before, strings.Replace(before, "b()", "d()", 1), "TestB"},
		{"changed helper", before, strings.Replace(before, "c()", "d()", 1), "TestA TestB"},
		{"new test and helper", before, before + "func TestC() {}\nfunc other() {}\n", "TestC"},
	} {
		if got, err := changedTests(c.before, c.after); err != nil || strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %q, %v, want %q", c.name, got, err, c.want)
		}
	}
}

func TestFindsFlakyUntrackedTest(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, content := range map[string]string{
		"go.mod": "module flaky\n",
		"flaky_test.go": `package flaky
			import "testing"
			var runs int
			func TestFlaky(t *testing.T) { if runs++; runs == 30 { t.Fail() } }`,
	} {
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := git("init"); err != nil {
		t.Fatal(err)
	}
	empty, err := git("write-tree")
	if err != nil {
		t.Fatal(err)
	}
	for count, wantFailure := range map[uint]bool{29: false, 30: true} {
		if err := run(strings.TrimSpace(empty), count, nil); (err != nil) != wantFailure {
			t.Errorf("%d runs: %v", count, err)
		}
	}
}
