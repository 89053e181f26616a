package limits

import (
	"flag"
	"fmt"
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite the values in docs/limits.md")

const root = "../.."

// directories maps each package that the table may name to its directory.
var directories = map[string]string{
	"command": "fsm/command", "fsm": "fsm", "script": "fsm/script", "raftnode": "raftnode",
	"resp": "transport/resp", "wire": "transport/resp/wire", "peer": "transport/peer",
	"native": "internal/native", "rest": "transport/httpapi/internal/rest",
	"access": "internal/access", "transport": "transport", "guard": "client/guard",
}

// row matches "| description | value<!--package.constant--> |".
var row = regexp.MustCompile(`(?m)^(\| .+ \|) [^|]*(<!--(\w+)\.(\w+)--> \|)$`)

func TestPageMatchesCode(t *testing.T) {
	all, listed := readConstants(t), map[string]bool{}
	for _, page := range []string{"docs/limits.md", "fsm/DESIGN.md"} {
		checkRows(t, filepath.Join(root, page), all, listed)
	}
	for name := range all {
		isLimit := strings.HasPrefix(name, "command.Max") || strings.HasPrefix(name, "command.Min")
		if isLimit && !listed[name] && name != "command.MaxEntryHeadBytes" {
			t.Errorf("docs/limits.md has no row for %s", name)
		}
	}
}

// checkRows compares the rows of a page with their constants, and adds those to listed.
func checkRows(t *testing.T, path string, all constants, listed map[string]bool) {
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	want := row.ReplaceAllStringFunc(string(page), func(line string) string {
		parts := row.FindStringSubmatch(line)
		name := parts[3] + "." + parts[4]
		listed[name] = true
		value, ok := constant.Int64Val(all.valueOf(parts[3], all[name]))
		if !ok {
			t.Errorf("%s is not an integer constant", name)
		}
		right := parts[1] + " " + format(name, value) + parts[2]
		if right != line && !*update {
			t.Errorf("run \"make reference\"; the page has\n%s\nand the code\n%s", line, right)
		}
		return right
	})
	if *update {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// constants maps "package.name" to the constant's expression.
type constants map[string]ast.Expr

func readConstants(t *testing.T) constants {
	all := constants{}
	for pkg, directory := range directories {
		paths, err := filepath.Glob(filepath.Join(root, directory, "*.go"))
		if err != nil {
			t.Fatal(err)
		}
		for _, path := range paths {
			if strings.HasSuffix(path, "_test.go") {
				continue
			}
			file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			all.add(pkg, file)
		}
	}
	return all
}

func (all constants) add(pkg string, file *ast.File) {
	for _, declaration := range file.Decls {
		group, is := declaration.(*ast.GenDecl)
		if !is || group.Tok != token.CONST {
			continue
		}
		for _, spec := range group.Specs {
			spec := spec.(*ast.ValueSpec)
			for i, value := range spec.Values {
				all[pkg+"."+spec.Names[i].Name] = value
			}
		}
	}
}

// valueOf evaluates an integer expression in a package. Other expressions have an unknown value.
func (all constants) valueOf(pkg string, expression ast.Expr) constant.Value {
	switch e := expression.(type) {
	case *ast.BasicLit:
		return constant.ToInt(constant.MakeFromLiteral(e.Value, e.Kind, 0))
	case *ast.ParenExpr:
		return all.valueOf(pkg, e.X)
	case *ast.Ident:
		return all.valueOf(pkg, all[pkg+"."+e.Name])
	case *ast.SelectorExpr:
		other := fmt.Sprint(e.X)
		return all.valueOf(other, all[other+"."+e.Sel.Name])
	case *ast.BinaryExpr:
		x, y := all.valueOf(pkg, e.X), all.valueOf(pkg, e.Y)
		if bits, ok := constant.Uint64Val(y); ok && e.Op == token.SHL {
			return constant.Shift(x, e.Op, uint(bits))
		}
		return constant.ToInt(constant.BinaryOp(x, e.Op, y))
	}
	return constant.MakeUnknown()
}

// format writes sizes with their unit, and other numbers in groups of three digits.
func format(name string, value int64) string {
	if strings.HasSuffix(name, "Bytes") {
		switch {
		case value%(1<<20) == 0:
			return fmt.Sprint(value>>20, " MiB")
		case value%(1<<10) == 0:
			return fmt.Sprint(value>>10, " KiB")
		}
		return fmt.Sprint(value, " bytes")
	}
	digits := strconv.FormatInt(value, 10)
	for at := len(digits) - 3; at > 0; at -= 3 {
		digits = digits[:at] + "," + digits[at:]
	}
	return digits
}
