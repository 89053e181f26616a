package plant

import (
	"errors"
	"fmt"
	"go/ast"
	"go/build"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// Check type-checks the changed packages and returns all errors. It takes seconds, because it
// imports the unchanged packages from the build cache.
func (c *Combination) Check(repository string) error {
	files, packages := token.NewFileSet(), map[string][]*ast.File{}
	arguments := []string{"list", "-export", "-f", "{{.ImportPath}}={{.Export}}"}
	for changed := range c.Replace {
		dir := filepath.Dir(changed)
		syntax, err := c.parsePackage(files, dir)
		if err != nil {
			return err
		}
		packages[dir] = syntax
		for _, file := range syntax {
			for _, spec := range file.Imports {
				if name := strings.Trim(spec.Path.Value, `"`); !slices.Contains(arguments, name) {
					arguments = append(arguments, name)
				}
			}
		}
	}
	list := exec.Command("go", arguments...)
	list.Dir = repository
	output, err := list.Output()
	if err != nil {
		return fmt.Errorf("list the imports of the changed packages: %w", err)
	}
	exports := map[string]string{}
	for line := range strings.Lines(string(output)) {
		name, file, _ := strings.Cut(strings.TrimSpace(line), "=")
		exports[name] = file
	}
	var problems []error
	config := types.Config{
		Error: func(err error) { problems = append(problems, err) },
		Importer: importer.ForCompiler(files, "gc", func(name string) (io.ReadCloser, error) {
			return os.Open(exports[name])
		}),
	}
	for dir, syntax := range packages {
		_, _ = config.Check(dir, files, syntax, nil) // config.Error receives the errors
	}
	return errors.Join(problems...)
}

func (c *Combination) parsePackage(files *token.FileSet, dir string) ([]*ast.File, error) {
	found, err := build.ImportDir(dir, 0)
	if err != nil {
		return nil, err
	}
	var syntax []*ast.File
	for _, name := range found.GoFiles {
		path := filepath.Join(dir, name)
		if changed, ok := c.Replace[path]; ok {
			path = changed
		}
		file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		syntax = append(syntax, file)
	}
	return syntax, nil
}
