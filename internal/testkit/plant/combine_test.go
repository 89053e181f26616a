//go:build integration

package plant

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

func TestCombinedBuildActivatesOneBug(t *testing.T) {
	repository := written(t, map[string]string{
		"go.mod": "module small\n\ngo 1.26\n",
		"app/main.go": `package main

import "fmt"

const limit = 3

func double(n int) (twice int) { return 2 * n }

func main() { fmt.Print(double(limit)) }
`,
	})
	edit := func(in, old, replacement string) []Edit {
		return []Edit{{Package: "app", In: in, Old: old, New: replacement}}
	}
	bugs := map[string][]Edit{
		"triple":   edit("double", "2 * n", "3 * n"),
		"negative": edit("double", "2 * n", "negate(n)"),
		"text":     edit("main", "double(limit)", `strings.ToUpper("x")`),
		"constant": edit("limit", "= 3", "= 4"),
		"moved":    edit("double", "4 * n", "n"),
	}
	bugs["negative"][0].Declare = "func negate(n int) int { return -n }"
	bugs["text"][0].Import = "strings"
	combination, err := Combine(repository, t.TempDir(), bugs)
	if err != nil {
		t.Fatal(err)
	}
	if err := combination.Check(repository); err != nil {
		t.Error(err)
	}
	binary := filepath.Join(t.TempDir(), "app")
	build := exec.Command("go", "build", "-C", repository, "-overlay", combination.Overlay,
		"-o", binary, "./app")
	if output, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	for bug, want := range map[string]string{
		"": "6", "triple": "9", "negative": "-3", "text": "X", "constant": "6", "moved": "6",
	} {
		run := exec.Command(binary)
		run.Env = append(os.Environ(), Variable+"="+bug)
		got, err := run.Output()
		if err != nil || string(got) != want || combination.Has[bug] != (want != "6") {
			t.Errorf("bug %q, combined: %t: got %q, %v; want %q",
				bug, combination.Has[bug], got, err, want)
		}
	}
	bugs["broken"] = edit("double", "2 * n", `"text"`)
	if combination, err = Combine(repository, t.TempDir(), bugs); err != nil {
		t.Fatal(err)
	}
	if combination.Check(repository) == nil {
		t.Error("a bug with a type error passed the check")
	}
}
