// Command affected prints the packages that ".ci/run changed" checks. Run it in the root of the
// repository. It reads the paths of the changed files, one on each line, and prints lines such as
//
//	lint . ./transport/resp ./embedded
//	test . ./embedded
//	integration . ./transport/resp
//
// Each has a kind, a module and packages of that module. Packages to lint are the changed ones and
// their importers. Those of them that have tests appear in one of the other lines: "integration" if
// they have changed and the build tag adds tests to them, and otherwise "test". Importers in
// modules without a changed file are left out.
package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

func main() {
	if err := run(os.Stdin, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "affected:", err)
		os.Exit(1)
	}
}

func run(input io.Reader, output io.Writer) error {
	byModule := map[string][]string{}
	lines := bufio.NewScanner(input)
	for lines.Scan() {
		module := moduleOf(lines.Text())
		byModule[module] = append(byModule[module], strings.TrimPrefix(lines.Text(), module+"/"))
	}
	if err := lines.Err(); err != nil {
		return err
	}
	if len(byModule) > 0 && byModule["."] == nil {
		byModule["."] = []string{} // its rules check the links and imports of all modules
	}
	for _, dir := range slices.Sorted(maps.Keys(byModule)) {
		m, err := loadModule(dir)
		if err != nil {
			return err
		}
		chosen := m.choose(byModule[dir])
		for _, kind := range []string{"lint", "test", "integration"} {
			if len(chosen[kind]) > 0 {
				fmt.Fprintln(output, kind, dir, strings.Join(chosen[kind], " "))
			}
		}
	}
	return nil
}

// moduleOf returns the directory of the module that contains a file.
func moduleOf(file string) string {
	dir := path.Dir(file)
	for ; dir != "."; dir = path.Dir(dir) {
		if _, err := os.Stat(path.Join(dir, "go.mod")); err == nil && !inTestdata(dir) {
			break
		}
	}
	return dir
}

func inTestdata(name string) bool { return strings.Contains("/"+name+"/", "/testdata/") }

// listed is a package, as go list describes it.
type listed struct {
	ImportPath, Dir                 string
	Deps, TestImports, XTestImports []string
	TestGoFiles, XTestGoFiles       []string
}

func (p listed) testFiles() []string { return slices.Concat(p.TestGoFiles, p.XTestGoFiles) }

// module has the packages of a module by import path, with the tag integration and without it.
type module struct {
	path          string
	tagged, plain map[string]listed
}

func loadModule(dir string) (m module, err error) {
	name, err := goList(dir, "-m")
	if err != nil {
		return m, err
	}
	m.path = string(bytes.TrimSpace(name))
	if m.tagged, err = listPackages(dir, "integration"); err != nil {
		return m, err
	}
	m.plain, err = listPackages(dir, "")
	return m, err
}

func listPackages(dir, tags string) (map[string]listed, error) {
	// With -e, a package that does not compile is listed too, and fails in its own step.
	output, err := goList(dir, "-e", "-tags="+tags,
		"-json=ImportPath,Dir,Deps,TestImports,XTestImports,TestGoFiles,XTestGoFiles", "./...")
	packages := map[string]listed{}
	for decoder := json.NewDecoder(bytes.NewReader(output)); err == nil && decoder.More(); {
		var p listed
		err = decoder.Decode(&p)
		packages[p.ImportPath] = p
	}
	return packages, err
}

func goList(dir string, arguments ...string) ([]byte, error) {
	command := exec.Command("go", append([]string{"list"}, arguments...)...)
	command.Dir, command.Stderr = filepath.FromSlash(dir), os.Stderr
	output, err := command.Output()
	if err != nil {
		return nil, fmt.Errorf("go list in %s: %w", dir, err)
	}
	return output, nil
}
