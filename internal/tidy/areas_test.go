package tidy

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var areaLine = regexp.MustCompile(`(?m)^area (\S+) (.*)`)

// After a directory has moved, a change in it would call for no area.
func TestAreasNameExistingPathsAndGroups(t *testing.T) {
	root := filepath.Join("..", "..")
	source, err := os.ReadFile(filepath.Join(root, ".ci", "run"))
	if err != nil {
		t.Fatal(err)
	}
	script := strings.ReplaceAll(string(source), "\\\n", " ")
	areas := areaLine.FindAllStringSubmatch(script, -1)
	if len(areas) == 0 {
		t.Fatal("found no area in .ci/run")
	}
	for _, area := range areas {
		if !strings.Contains(script, "\ngroup "+area[1]+"\n") {
			t.Errorf("the area %s has no group of steps in .ci/run", area[1])
		}
		for path := range strings.FieldsSeq(area[2]) {
			if _, err := os.Stat(filepath.Join(root, path)); err != nil {
				t.Errorf("the area %s in .ci/run names %s, which does not exist", area[1], path)
			}
		}
	}
}
