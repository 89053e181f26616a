package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"regexp"
	"slices"
)

var testName = regexp.MustCompile(`^(Test|Fuzz|Example)`)

// changedTests compares two versions of a file, and returns the sorted names of the tests to run.
func changedTests(before, after string) ([]string, error) {
	old, _ := declarations(before) // if it does not parse, every test is new
	current, err := declarations(after)
	if err != nil {
		return nil, err
	}
	helperChanged := false
	for code, name := range old {
		if _, kept := current[code]; !kept && name == "" {
			helperChanged = true
		}
	}
	var names []string
	for code, name := range current {
		if name != "" && (helperChanged || old[code] == "") {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names, nil
}

// declarations maps the code of each test to its name, and that of each helper to "".
func declarations(source string) (map[string]string, error) {
	file, err := parser.ParseFile(token.NewFileSet(), "", source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	names := map[string]string{}
	for _, decl := range file.Decls {
		name := ""
		switch decl := decl.(type) {
		case *ast.GenDecl:
			if decl.Tok == token.IMPORT {
				continue
			}
		case *ast.FuncDecl:
			if decl.Recv == nil && decl.Name.Name != "TestMain" && testName.MatchString(decl.Name.Name) {
				name = decl.Name.Name
			}
		}
		names[source[decl.Pos()-file.FileStart:decl.End()-file.FileStart]] = name
	}
	return names, nil
}
