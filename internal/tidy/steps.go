package tidy

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/build"
	"io"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

var (
	testName = regexp.MustCompile(`^(Test|Fuzz|Example)`)
	// exactNames matches a pattern that lists whole names of tests.
	exactNames = regexp.MustCompile(`^\^\(((?:Test|Fuzz|Example)[\w|]*)\)\$$`)
	// rewritingFlag matches the flags that regenerate files. CI must not pass them.
	rewritingFlag = regexp.MustCompile(`^(rewrite-.*|update|record|pin-texts)$`)
)

// testRun is one call of "go test" by a step.
type testRun struct {
	step      string
	byDefault bool // the step is a default step
	full      bool // COORDD_TEST_FULL is set
	module    string
	patterns  []string // directories relative to the root, which may end in "..."
	tags      []string
	flags     []string
	run, skip *regexp.Regexp
}

// parseTestRuns parses the output of ".ci/run tests".
func parseTestRuns(listing string) ([]testRun, error) {
	var runs []testRun
	for line := range strings.Lines(listing) {
		fields := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		if len(fields) < 5 {
			return nil, fmt.Errorf("%q is not a call of go test", line)
		}
		run := testRun{
			step: fields[0], byDefault: fields[1] == "default", full: fields[2] == "1",
			module: fields[3],
		}
		if err := run.parseArguments(fields[4:]); err != nil {
			return nil, fmt.Errorf("step %s: %w", fields[0], err)
		}
		runs = append(runs, run)
	}
	return runs, nil
}

func (r *testRun) parseArguments(arguments []string) (err error) {
	for i := 0; i < len(arguments) && err == nil; i++ {
		argument := arguments[i]
		if directory, ok := strings.CutPrefix(argument, modulePath); ok {
			r.patterns = append(r.patterns, path.Join(".", directory))
			continue
		}
		if argument == "." || strings.HasPrefix(argument, "./") {
			r.patterns = append(r.patterns, path.Join(r.module, argument))
			continue
		}
		if !strings.HasPrefix(argument, "-") {
			continue // the value of another flag
		}
		name, value, inline := strings.Cut(strings.TrimLeft(argument, "-"), "=")
		r.flags = append(r.flags, name)
		if !inline && i+1 < len(arguments) && slices.Contains([]string{"tags", "run", "skip"}, name) {
			i++
			value = arguments[i]
		}
		topLevel, _, hasSubtest := strings.Cut(value, "/")
		switch {
		case name == "race":
			r.tags = append(r.tags, name)
		case name == "tags":
			r.tags = append(r.tags, strings.Split(value, ",")...)
		case name == "run":
			r.run, err = regexp.Compile(topLevel)
		case name == "skip" && !hasSubtest:
			r.skip, err = regexp.Compile(topLevel)
		}
	}
	return err
}

func (r testRun) builds(file *File) bool {
	return r.module == file.Module && buildsWith(file, "linux", r.tags) &&
		slices.ContainsFunc(r.patterns, func(pattern string) bool {
			if path.Base(pattern) != "..." {
				return pattern == file.Dir()
			}
			return pattern == "..." || within(file.Dir(), path.Dir(pattern))
		})
}

func (r testRun) selects(test string) bool {
	return (r.run == nil || r.run.MatchString(test)) && (r.skip == nil || !r.skip.MatchString(test))
}

// buildsWith applies the file's build constraint and the suffix of its name.
func buildsWith(file *File, system string, tags []string) bool {
	context := build.Default
	context.GOOS, context.BuildTags = system, tags
	context.OpenFile = func(string) (io.ReadCloser, error) {
		return io.NopCloser(bytes.NewReader(file.Source)), nil
	}
	match, err := context.MatchFile(file.Dir(), path.Base(file.Path))
	return match && err == nil
}

// checkSteps reports the test files, tests and flags that none of the runs reaches. CI runs on
// Linux, so it ignores files that are only for other systems.
func checkSteps(tree *Tree, runs []testRun) (findings []Finding) {
	for _, file := range tree.GoFiles() {
		if !file.IsTest() || isForOtherSystem(file) {
			continue
		}
		reaching := slices.DeleteFunc(slices.Clone(runs), func(r testRun) bool {
			return !r.builds(file)
		})
		if len(reaching) == 0 {
			findings = append(findings, Finding{Path: file.Path, Text: "no step builds this file"})
			continue
		}
		// A default step may skip a test of "go test ./..." only if another one runs it.
		isBasic := file.Module == "." && buildsWith(file, "linux", nil)
		ast.Inspect(file.Syntax, func(node ast.Node) bool {
			reaches, problem := requirement(node)
			if reaches == nil {
				return true
			}
			_, isTest := node.(*ast.FuncDecl)
			gates := func(r testRun) bool {
				return reaches(r) && r.byDefault && !slices.Contains(r.flags, "short")
			}
			if !slices.ContainsFunc(reaching, reaches) {
				findings = append(findings, tree.at(node.Pos(), "no step %s", problem))
			} else if isBasic && isTest && !slices.ContainsFunc(reaching, gates) {
				findings = append(findings, tree.at(node.Pos(), "no default step %s in full", problem))
			}
			return true
		})
	}
	for _, run := range runs {
		for _, name := range run.missingTests(tree) {
			text := fmt.Sprintf("step %s names %s, which does not exist", run.step, name)
			findings = append(findings, Finding{Path: ".ci/run", Text: text})
		}
	}
	return findings
}

// missingTests returns the tests that the run selects by name, but that none of its files has.
// "go test" ignores such names, so a renamed test would leave its step unnoticed.
func (r testRun) missingTests(tree *Tree) []string {
	if r.run == nil {
		return nil
	}
	list := exactNames.FindStringSubmatch(r.run.String())
	if list == nil {
		return nil
	}
	missing := strings.Split(list[1], "|")
	for _, file := range tree.GoFiles() {
		if file.IsTest() && r.builds(file) {
			missing = slices.DeleteFunc(missing, func(name string) bool {
				return bytes.Contains(file.Source, []byte("\nfunc "+name+"("))
			})
		}
	}
	return missing
}

func isForOtherSystem(file *File) bool {
	for _, tags := range [][]string{nil, {"integration"}} {
		if !buildsWith(file, "linux", tags) &&
			(buildsWith(file, "darwin", tags) || buildsWith(file, "windows", tags)) {
			return true
		}
	}
	return false
}

// requirement returns the condition that some run must meet because of a node, or nil.
func requirement(node ast.Node) (reaches func(testRun) bool, problem string) {
	switch node := node.(type) {
	case *ast.FuncDecl:
		if name := node.Name.Name; node.Recv == nil && testName.MatchString(name) &&
			name != "TestMain" {
			return func(r testRun) bool { return r.selects(name) }, "runs " + name
		}
	case *ast.CallExpr:
		switch calledName(node) {
		case "testsize.Full", "testsize.Pick":
			return func(r testRun) bool { return r.full }, "runs this at its full size"
		case "flag.Bool", "flag.Duration", "flag.Int":
			if name, off := flagThatIsOff(node); off && !rewritingFlag.MatchString(name) {
				return func(r testRun) bool { return slices.Contains(r.flags, name) }, "passes -" + name
			}
		}
	}
	return nil, ""
}

func calledName(call *ast.CallExpr) string {
	if selector, ok := call.Fun.(*ast.SelectorExpr); ok {
		if qualifier, ok := selector.X.(*ast.Ident); ok {
			return qualifier.Name + "." + selector.Sel.Name
		}
	}
	return ""
}

// flagThatIsOff returns the name of a flag whose default is false or 0. Such a flag enables code,
// whereas other flags only change a size or a path.
func flagThatIsOff(call *ast.CallExpr) (name string, off bool) {
	if len(call.Args) < 2 {
		return "", false
	}
	literal, ok := call.Args[0].(*ast.BasicLit)
	if !ok {
		return "", false
	}
	name, _ = strconv.Unquote(literal.Value)
	switch value := call.Args[1].(type) {
	case *ast.Ident:
		return name, value.Name == "false"
	case *ast.BasicLit:
		return name, value.Value == "0"
	}
	return name, false
}
