package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// module holds the public packages of a module, by directory.
type module map[string]*types.Package

// loader reads declarations from source files. That takes a few seconds, where go/packages would
// compile the release or check the bodies of all functions of all dependencies.
type loader struct {
	files    *token.FileSet
	standard map[string]*types.Package // shared by all modules
}

func newLoader() *loader {
	return &loader{token.NewFileSet(), map[string]*types.Package{"unsafe": types.Unsafe}}
}

// listed is a package as go list describes it.
type listed struct {
	ImportPath, Name, Dir string
	GoFiles               []string
	ImportMap             map[string]string
	Standard              bool
	Module                struct {
		Path string
		Main bool
	}
}

// folder returns the package's path relative to its module.
func (p *listed) folder() string {
	if p.ImportPath == p.Module.Path {
		return "."
	}
	return strings.TrimPrefix(p.ImportPath, p.Module.Path+"/")
}

// public reports whether the package is part of the product, and other modules can import it.
func (p *listed) public() bool {
	elements := strings.Split(p.folder(), "/")
	return p.Module.Main && p.Name != "main" && len(p.GoFiles) > 0 &&
		!slices.Contains(elements, "internal") && !slices.Contains(elements, "node_modules") &&
		elements[0] != "test" && elements[0] != "spec"
}

type importer func(path string) (*types.Package, error)

func (i importer) Import(path string) (*types.Package, error) { return i(path) }

// load reads the module in a folder.
func (l *loader) load(folder string) (module, error) {
	packages, err := list(folder)
	if err != nil {
		return nil, err
	}
	result := module{}
	others := map[string]*types.Package{}
	var check importer
	check = func(path string) (*types.Package, error) {
		p, checked := packages[path], others
		if p == nil {
			return nil, fmt.Errorf("go list does not know %s", path)
		}
		if p.Standard {
			checked = l.standard
		}
		if checked[path] != nil {
			return checked[path], nil
		}
		files, err := l.parse(p)
		if err != nil {
			return nil, err
		}
		config := types.Config{
			IgnoreFuncBodies: true,
			Importer: importer(func(path string) (*types.Package, error) {
				return check(cmp.Or(p.ImportMap[path], path))
			}),
		}
		if checked[path], err = config.Check(path, l.files, files, nil); err != nil {
			return nil, err
		}
		if p.public() {
			result[p.folder()] = checked[path]
		}
		return checked[path], nil
	}
	for path, p := range packages {
		if !p.public() {
			continue
		}
		if _, err := check(path); err != nil {
			return nil, err
		}
	}
	return result, nil
}

func (l *loader) parse(p *listed) (files []*ast.File, err error) {
	for _, name := range p.GoFiles {
		path := filepath.Join(p.Dir, name)
		file, err := parser.ParseFile(l.files, path, nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	return files, nil
}

// list returns the packages of the module in a folder and all that they import, by import path.
func list(folder string) (map[string]*listed, error) {
	command := exec.Command("go", "list", "-deps", "-buildvcs=false",
		"-json=ImportPath,Name,Dir,GoFiles,ImportMap,Standard,Module", "./...")
	command.Dir, command.Env = folder, append(os.Environ(), "CGO_ENABLED=0")
	command.Stderr = os.Stderr
	output, err := command.Output()
	if err != nil {
		return nil, fmt.Errorf("go list in %s: %w", folder, err)
	}
	packages := map[string]*listed{}
	for decoder := json.NewDecoder(bytes.NewReader(output)); decoder.More(); {
		p := &listed{}
		if err := decoder.Decode(p); err != nil {
			return nil, fmt.Errorf("read the output of go list: %w", err)
		}
		packages[p.ImportPath] = p
	}
	return packages, nil
}
