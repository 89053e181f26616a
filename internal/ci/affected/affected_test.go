//go:build integration

package main

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

func TestChangedFilesSelectTheirPackagesAndImporters(t *testing.T) {
	tree := fstest.MapFS{}
	for name, text := range map[string]string{
		"go.mod":                             "module m",
		"base/base.go":                       "package base",
		"base/base_test.go":                  "package base",
		"base/slow_test.go":                  "//go:build integration\n\npackage base",
		"middle/middle.go":                   `package middle; import _ "m/base"`,
		"cmd/coordd/main.go":                 `package main; import _ "m/middle"`,
		"cmd/coordd/main_test.go":            "package main",
		"user/user_test.go":                  `package user_test; import _ "m/middle"`,
		"e2e/e2e_test.go":                    `package e2e; import _ "m/internal/testkit/localcluster"`,
		"reader/reader_test.go":              `package reader; const page = "../docs/page.md"`,
		"broken/broken.go":                   `package broken; import _ "m/deleted"`,
		"internal/testkit/localcluster/a.go": "package localcluster",
		"internal/tidy/tidy_test.go":         "package tidy",
		"nested/go.mod":                      "module n",
		"nested/nested_test.go":              "package nested",
	} {
		tree[name] = &fstest.MapFile{Data: []byte(text + "\n")}
	}
	root := t.TempDir()
	if err := os.CopyFS(root, tree); err != nil {
		t.Fatal(err)
	}
	t.Chdir(root)
	const (
		onlyRules = "test . ./internal/tidy\n"
		ownTests  = "lint . ./base\n" + onlyRules + "integration . ./base\n"
		importers = "lint . ./base ./cmd/coordd ./middle ./user\n" +
			"test . ./cmd/coordd ./e2e ./internal/tidy ./user\nintegration . ./base\n"
	)
	for files, want := range map[string]string{
		"":                     "",
		"base/base.go":         importers,
		"base/static/page.css": importers,
		"base/base_test.go":    ownTests,
		"base/testdata/a/b.go": ownTests,
		"base/DESIGN.md":       onlyRules,
		"Makefile":             onlyRules,
		"docs/page.md":         "test . ./internal/tidy ./reader\n",
		"deleted/deleted.go":   "lint . ./broken\n" + onlyRules,

		"Makefile\nnested/nested_test.go": onlyRules + "lint nested .\ntest nested .\n",
		"nested/go.mod":                   onlyRules + "lint nested .\ntest nested .\n",
		"nested/README.md":                onlyRules,
	} {
		var got strings.Builder
		if err := run(strings.NewReader(files), &got); err != nil || got.String() != want {
			t.Errorf("%q: %v; got\n%swant\n%s", files, err, &got, want)
		}
	}
}
