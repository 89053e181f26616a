package mutant

import (
	"flag"
	"maps"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/coordd/coordd/internal/testkit/plant"
)

const repository = "../../.."

// build asks for what takes minutes: go test ./test/jepsen-lite/mutant -build
var build = flag.Bool("build", false, "build coordd with each planted bug")

func TestEveryMutantStillFits(t *testing.T) {
	names := map[string]bool{}
	for _, one := range All() {
		if names[one.Name] || one.About == "" {
			t.Errorf("the name %s is taken, or it says nothing", one.Name)
		}
		names[one.Name] = true
		if _, err := one.Changed(repository); err != nil {
			t.Error(err)
		}
		if _, hunted := hunts[one.Name]; !hunted || len(hunts) != len(All()) {
			t.Errorf("%s: the tables of bugs and of hunts have different names", one.Name)
		}
		if err := one.Plan(1).Validate(); err != nil {
			t.Errorf("%s: %v", one.Name, err)
		}
	}
}

func TestEveryMutantBuilds(t *testing.T) {
	if !*build {
		t.Skip("runs the compiler for minutes")
	}
	root, err := filepath.Abs(repository)
	if err != nil {
		t.Fatal(err)
	}
	for _, one := range crews(t, root) {
		if output, err := one.compile(t, root); err != nil {
			t.Errorf("%s: %v\n%s", strings.Join(one.names, ", "), err, output)
		}
	}
}

// crew is several mutants that change different files, so that the compiler can judge them at once.
type crew struct {
	names []string
	edits []plant.Edit
	files map[string]string
}

// crews divides all mutants.
func crews(t *testing.T, root string) []*crew {
	t.Helper()
	var all []*crew
	for _, one := range All() {
		files, err := one.Changed(root)
		if err != nil {
			t.Error(err)
			continue
		}
		place := slices.IndexFunc(all, func(c *crew) bool { return !c.touches(files) })
		if place < 0 {
			place = len(all)
			all = append(all, &crew{files: map[string]string{}})
		}
		joined := all[place]
		joined.names = append(joined.names, one.Name)
		joined.edits = append(joined.edits, one.Edits...)
		maps.Copy(joined.files, files)
	}
	return all
}

func (c *crew) touches(files map[string]string) bool {
	for name := range files {
		if _, taken := c.files[name]; taken {
			return true
		}
	}
	return false
}

func (c *crew) compile(t *testing.T, root string) ([]byte, error) {
	t.Helper()
	overlay, err := plant.Overlay(root, t.TempDir(), c.edits)
	if err != nil {
		return nil, err
	}
	arguments := []string{"build", "-overlay", overlay}
	for _, edit := range c.edits {
		arguments = append(arguments, "./"+edit.Package)
	}
	compile := exec.CommandContext(t.Context(), "go", arguments...)
	compile.Dir = root
	return compile.CombinedOutput()
}
