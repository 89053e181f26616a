package fsm

import (
	"flag"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm/command"
)

var pinTexts = flag.Bool("pin-texts", false, "add new texts to testdata/texts.txt")

// The texts of replies are replicated state. A script can store any error that it catches, a served
// BLMOVE hashes its error, and the length of a stored reply counts toward the memory limit. Two
// builds that word an error differently would therefore diverge. The texts are taken from the
// source, because no set of commands is known to produce them all.
func TestReplyTextsArePinned(t *testing.T) {
	current, pinned := sourceTexts(t), map[string]bool{}
	for code := 1; code < 255; code++ {
		if prefix := command.Code(code).Prefix(); prefix != command.Code(255).Prefix() {
			current["code "+strconv.Itoa(code)+" "+prefix] = true
		}
	}
	for line := range strings.Lines(string(readFile(t, "testdata", "texts.txt"))) {
		text := strings.TrimSpace(line)
		pinned[text] = true
		if !current[text] {
			t.Errorf("%s is gone; released machine versions must keep their texts", text)
		}
	}
	for text := range current {
		if !pinned[text] && !*pinTexts {
			t.Errorf("%s is new; if it replaces no text in a released machine version, run "+
				"go test ./fsm -run %s -pin-texts", text, t.Name())
		}
		pinned[text] = true
	}
	if *pinTexts {
		all := strings.Join(slices.Sorted(maps.Keys(pinned)), "\n") + "\n"
		if err := os.WriteFile("testdata/texts.txt", []byte(all), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// sourceTexts returns the quoted string constants with a space, in this package and below it.
func sourceTexts(t *testing.T) map[string]bool {
	texts := map[string]bool{}
	err := filepath.WalkDir(".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		ast.Inspect(file, func(node ast.Node) bool {
			text, constant := stringConstant(node)
			summary := file.Name.Name == "redissyntax" && isCommandRow(node)
			if usesUnicodeTables(node) {
				t.Errorf("%s formats text with the Unicode tables of Go; use quote", path)
			}
			if constant && strings.Contains(text, " ") {
				texts[strconv.Quote(text)] = true
			}
			return !constant && !summary && !isForOperators(file.Name.Name, node)
		})
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return texts
}

// usesUnicodeTables reports whether node escapes or classifies characters in a way that changes
// with the version of Go.
func usesUnicodeTables(node ast.Node) bool {
	if name, is := node.(*ast.SelectorExpr); is {
		return unicodeName.MatchString(types.ExprString(name))
	}
	text, _ := stringConstant(node)
	return strings.Contains(text, "%q") || strings.Contains(text, "%#v")
}

var unicodeName = regexp.MustCompile(
	`^(unicode\.\w+|strconv\.((Append)?Quote(Rune)?(ToGraphic)?|IsPrint|IsGraphic))$`)

// stringConstant joins literals, so that wrapping a line changes nothing.
func stringConstant(node ast.Node) (text string, ok bool) {
	switch node := node.(type) {
	case *ast.BasicLit:
		text, err := strconv.Unquote(node.Value)
		return text, err == nil && node.Kind == token.STRING
	case *ast.BinaryExpr:
		left, leftOK := stringConstant(node.X)
		right, rightOK := stringConstant(node.Y)
		return left + right, leftOK && rightOK
	}
	return "", false
}

// isCommandRow reports whether node is a redissyntax.Command, whose only text is help.
func isCommandRow(node ast.Node) bool {
	row, is := node.(*ast.CompositeLit)
	return is && row.Type == nil && len(row.Elts) == 8
}

// isForOperators reports whether node is a panic, or a Go error of a package that does not turn
// such errors into replies.
func isForOperators(pkg string, node ast.Node) bool {
	goErrors := pkg != "script" && pkg != "redissyntax"
	switch node := node.(type) {
	case *ast.FuncDecl:
		return goErrors && node.Name.Name == "Error"
	case *ast.CallExpr:
		called := types.ExprString(node.Fun)
		return called == "panic" || goErrors && (called == "fmt.Errorf" || called == "errors.New")
	}
	return false
}
