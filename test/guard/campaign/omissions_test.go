package campaign

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/coordd/coordd/internal/testkit/plant"
)

// A change to a rule's code must also update its omission.
func TestOmissionsCompile(t *testing.T) {
	repository, err := filepath.Abs(filepath.Join("..", "..", ".."))
	if err != nil {
		t.Fatal(err)
	}
	for _, one := range Omissions {
		overlay, err := plant.Overlay(repository, t.TempDir(), one.Edits)
		if err != nil {
			t.Errorf("%s: %v", one.Rule, err)
			continue
		}
		build := exec.CommandContext(t.Context(), "go", "build", "-overlay", overlay,
			"./client/guard/...")
		build.Dir = repository
		if output, err := build.CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", one.Rule, err, output)
		}
	}
}
