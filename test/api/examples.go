package main

import (
	"bytes"
	"go/ast"
	"go/format"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// declaration is a declaration of a test file, other than an import.
type declaration struct {
	node ast.Decl
	// names are the names that it declares, and for a method the name of its type.
	names []string
	// uses are the names of declarations and imports that it refers to.
	uses []string
}

// copyExamples copies the Examples of the package in from, and the declarations of its test files
// that they use. It leaves out the tests, which may use more than the manual promises, and the
// Examples in skip.
func copyExamples(from, to string, skip []string) error {
	positions := token.NewFileSet()
	files := map[string]*ast.File{}
	var all []declaration
	paths, _ := filepath.Glob(filepath.Join(from, "*_test.go")) // the pattern is well formed
	for _, path := range paths {
		file, err := parser.ParseFile(positions, path, nil, parser.ParseComments)
		if err != nil {
			return err
		}
		if strings.HasSuffix(file.Name.Name, "_test") {
			files[filepath.Base(path)], all = file, append(all, declarationsOf(file)...)
		}
	}
	needed := neededByExamples(all, skip)
	for name, file := range files {
		if !keepOnly(file, needed) {
			continue
		}
		var text bytes.Buffer
		if err := format.Node(&text, positions, file); err != nil {
			return err
		}
		if err := os.MkdirAll(to, 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(to, name), text.Bytes(), 0o600); err != nil {
			return err
		}
	}
	return nil
}

func declarationsOf(file *ast.File) (all []declaration) {
	for _, node := range file.Decls {
		d := declaration{node: node}
		for inner := range ast.Preorder(node) {
			name, ok := inner.(*ast.Ident)
			switch {
			case !ok:
			case name.Obj != nil && name.Obj == file.Scope.Lookup(name.Name):
				if name.Obj.Pos() == name.Pos() {
					d.names = append(d.names, name.Name)
				}
				d.uses = append(d.uses, name.Name)
			case slices.Contains(file.Unresolved, name):
				d.uses = append(d.uses, name.Name)
			}
		}
		if function, ok := node.(*ast.FuncDecl); ok && function.Recv != nil {
			d.names = d.uses[:1] // the receiver comes first
		}
		all = append(all, d)
	}
	return all
}

// neededByExamples returns the Examples and all that they use, each with the names that it uses.
func neededByExamples(all []declaration, skip []string) map[ast.Decl][]string {
	needed, used := map[ast.Decl][]string{}, map[string]bool{}
	isNeeded := func(name string) bool {
		return used[name] || strings.HasPrefix(name, "Example") && !slices.Contains(skip, name)
	}
	for before := -1; before != len(needed); {
		before = len(needed)
		for _, d := range all {
			if slices.ContainsFunc(d.names, isNeeded) {
				needed[d.node] = d.uses
				for _, name := range d.uses {
					used[name] = true
				}
			}
		}
	}
	return needed
}

// packageName matches the name of a package at the end of its quoted import path.
var packageName = regexp.MustCompile(`(\w+?)(/v\d+)?"$`)

// keepOnly removes the declarations that are not needed, and the imports that only they used. It
// reports whether any is left.
func keepOnly(file *ast.File, needed map[ast.Decl][]string) bool {
	var kept []ast.Decl
	var uses []string
	for _, node := range file.Decls {
		if names, ok := needed[node]; ok {
			kept, uses = append(kept, node), append(uses, names...)
		}
	}
	imports := &ast.GenDecl{Tok: token.IMPORT}
	for _, spec := range file.Imports {
		name := packageName.FindStringSubmatch(spec.Path.Value)[1]
		if spec.Name != nil {
			name = spec.Name.Name
		}
		if slices.Contains(uses, name) {
			imports.Specs = append(imports.Specs, spec)
		}
	}
	if len(file.Imports) > 0 {
		imports.TokPos = file.Decls[0].Pos() // comments keep their places
	}
	file.Decls = append([]ast.Decl{imports}, kept...)
	return len(kept) > 0
}
