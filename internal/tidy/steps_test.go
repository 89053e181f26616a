//go:build integration

package tidy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func unreached(t *testing.T, root, ending string, listing []byte) string {
	t.Helper()
	tree, err := Load(root, ending)
	if err != nil {
		t.Fatal(err)
	}
	runs, err := parseTestRuns(string(listing))
	if err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	for _, finding := range checkSteps(tree, runs) {
		text.WriteString(finding.String() + "\n")
	}
	return text.String()
}

func TestEveryTestRunsInSomeStep(t *testing.T) {
	root := filepath.Join("..", "..")
	list := exec.Command("bash", filepath.Join(root, ".ci", "run"), "tests")
	list.Env = append(os.Environ(), "COORDD_TEST_FULL=")
	list.Stderr = os.Stderr
	listing, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	if findings := unreached(t, root, "", listing); findings != "" {
		t.Errorf("add or extend a step in .ci/run:\n%s", findings)
	}
}

func TestUnreachedTestsAreReported(t *testing.T) {
	root := filepath.Join("testdata", "steps")
	listing, err := os.ReadFile(filepath.Join(root, "listing"))
	if err != nil {
		t.Fatal(err)
	}
	want, err := os.ReadFile(filepath.Join(root, "want"))
	if err != nil {
		t.Fatal(err)
	}
	if got := unreached(t, root, ".txt", listing); got != string(want) {
		t.Errorf("findings:\n%s\nwanted:\n%s", got, want)
	}
}
