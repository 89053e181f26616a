package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestExamplesAreCopiedWithWhatTheyUse(t *testing.T) {
	from, to := t.TempDir(), t.TempDir()
	for path, text := range map[string]string{
		filepath.Join(to, "go.mod"): "module example.test/m\n\ngo 1.26\n",
		filepath.Join(from, "example_test.go"): `package m_test
			import "fmt"
			func ExampleRight() {
				broken := greeter{}
				fmt.Println(broken)
				// Output: hello
			}
			func ExampleWrong() {
				fmt.Println(word)
				// Output: other
			}
			func ExampleSkipped() { broken() }`,
		filepath.Join(from, "other_test.go"): `package m_test
			import ("math/rand/v2"; "testing"; "example.test/m/internal/gone")
			const word = "hello"
			type greeter struct{}
			func (g greeter) String() string { return word[rand.N(1):] }
			func broken() { gone.Call() }
			func TestBroken(t *testing.T) { broken() }`,
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := copyExamples(from, to, []string{"ExampleSkipped"}); err != nil {
		t.Fatal(err)
	}
	command := exec.Command("go", "test", "-vet=off", "-v")
	command.Dir = to
	output, _ := command.CombinedOutput() // ExampleWrong must fail
	for _, want := range []string{"PASS: ExampleRight", "FAIL: ExampleWrong"} {
		if !strings.Contains(string(output), want) {
			t.Errorf("the output lacks %q:\n%s", want, output)
		}
	}
}
