//go:build integration

package plant

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const counting = `package count

type Counter struct {
	limit int // of one caller
}

// Add counts up to the limit.
func (c *Counter) Add(n, more int) int {
	if n+more <= c.limit {
		return n + more
	}
	return n
}

func other(n int) int { return n }
`

// written writes files of a package into a repository of its own.
func written(t *testing.T, files map[string]string) (repository string) {
	t.Helper()
	repository = t.TempDir()
	for name, text := range files {
		path := filepath.Join(repository, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return repository
}

// What a bug replaces is found again after the changes that tidying brings.
func TestABugOutlivesRefactoring(t *testing.T) {
	bug := []Edit{
		{
			Package: "count",
			In:      "Counter.Add",
			Old:     "if n+more <= c.limit {\n\treturn n + more",
			New:     "if more > 0 {\n\treturn n + more",
		},
	}
	for name, change := range map[string][]string{
		"nothing":                {"", ""},
		"another file":           {"package count", "package count\n\nconst most = 1"},
		"comments and new lines": {"<= c.limit {", "<= // at most\n\t\tc.limit {"},
		"a variable's name":      {"more", "extra"},
		"a field's name":         {"limit", "most"},
		"the method's name":      {"Add", "Increase"},
		"the type's name":        {"Counter", "Tally"},
	} {
		text := strings.ReplaceAll(counting, change[0], change[1])
		if change[0] == "" {
			text = counting
		}
		changed, err := Changed(
			written(t, map[string]string{"count/" + "moved.go": text, "count/doc.go": "package count\n"}),
			bug,
		)
		variable := "more"
		if change[0] == "more" {
			variable = "extra"
		}
		if err != nil ||
			!strings.Contains(changed["count/moved.go"], "if "+variable+" > 0 {\n\treturn n + "+variable) {
			t.Errorf("%s: %v\n%s", name, err, changed["count/moved.go"])
		}
	}
}

// What is not there exactly once, or is other code now, is told and never guessed.
func TestABugThatDoesNotFitIsRefused(t *testing.T) {
	repository := written(t, map[string]string{"count/count.go": counting})
	in := func(declaration, old, replacement string) Edit {
		return Edit{Package: "count", In: declaration, Old: old, New: replacement}
	}
	for name, edits := range map[string][]Edit{
		"twice in the function":     {in("Counter.Add", "return", "panic(0)")},
		"in another function alone": {in("other", "n + more", "n")},
		"another operator":          {in("Counter.Add", "n+more < c.limit", "true")},
		"all other names":           {in("Counter.Add", "a+b <= d.e", "true")},
		"nothing to replace":        {in("Counter.Add", "// Add", "true")},
		"no package":                {{Package: "counts", In: "Counter.Add", Old: "n+more <="}},
		"replaced already":          {in("other", "return n", "return 2"), in("other", "return n", "")},
		"no Go afterwards":          {in("other", "return n }", ""), in("other", "n", "m")},
	} {
		if changed, err := Changed(repository, edits); err == nil {
			t.Errorf("%s: it was done: %v", name, changed)
		}
	}
}

func TestWhatABugNeedsIsAdded(t *testing.T) {
	repository := written(t, map[string]string{"count/count.go": counting})
	changed, err := Changed(
		repository,
		[]Edit{
			{
				Package: "count",
				In:      "other",
				Old:     "return n",
				New:     "return next + len(os.Args)",
				Import:  "os",
				Declare: "var next = 7",
			},
		},
	)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"package count\n\nimport \"os\"\n", "return next + len(os.Args)", "\nvar next = 7\n",
	} {
		if !strings.Contains(changed["count/count.go"], want) {
			t.Errorf("%q is missing in\n%s", want, changed["count/count.go"])
		}
	}
}

func TestTheRepositoryStaysAsItIs(t *testing.T) {
	repository, folder := written(t, map[string]string{"count/count.go": counting}), t.TempDir()
	file := filepath.Join(repository, "count/count.go")
	overlay, err := Overlay(
		repository,
		folder,
		[]Edit{{Package: "count", In: "other", Old: "return n", New: "return 1"}},
	)
	if err != nil {
		t.Fatal(err)
	}
	if content, err := os.ReadFile(file); err != nil || string(content) != counting {
		t.Errorf("%s, %v", content, err)
	}
	if content, err := os.ReadFile(overlay); err != nil || !strings.Contains(string(content), file) {
		t.Errorf("%s, %v", content, err)
	}
}
