package plant

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/scanner"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
)

// source is a file of a package.
type source struct {
	name   string // relative to the repository root
	text   string
	clause int // offset of the end of the package clause
	decls  []declaration
}

// declaration is a function, or one type, constant or variable.
type declaration struct {
	name  string
	start int
	words []word
}

// parsed caches files by name and text, because many bugs edit the same files.
var parsed sync.Map

type sources []*source

// read parses the files of a package, including the edits made so far.
func read(repository, dir string, edited map[string]string) (all sources, err error) {
	paths, err := filepath.Glob(filepath.Join(repository, dir, "*.go"))
	if err != nil || len(paths) == 0 {
		return nil, fmt.Errorf("%s is not a package: %w", dir, errors.Join(err, os.ErrNotExist))
	}
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		name := filepath.ToSlash(filepath.Join(dir, filepath.Base(path)))
		text, known := edited[name]
		if !known {
			content, err := os.ReadFile(path)
			if err != nil {
				return nil, err
			}
			text = string(content)
		}
		item, err := parse(name, text)
		if err != nil {
			return nil, err
		}
		all = append(all, item)
	}
	return all, nil
}

func parse(name, text string) (*source, error) {
	if known, ok := parsed.Load([2]string{name, text}); ok {
		return known.(*source), nil
	}
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, name, text, parser.SkipObjectResolution)
	if err != nil {
		return nil, fmt.Errorf("the edited file is not valid Go: %w", err)
	}
	at := func(p token.Pos) int { return files.Position(p).Offset }
	s := &source{name: name, text: text, clause: at(file.Name.End())}
	add := func(name string, node ast.Node) {
		start := at(node.Pos())
		s.decls = append(s.decls, declaration{name, start, tokensOf(text[start:at(node.End())])})
	}
	for _, item := range file.Decls {
		switch item := item.(type) {
		case *ast.FuncDecl:
			add(receiver(item)+item.Name.Name, item)
		case *ast.GenDecl:
			for _, spec := range item.Specs {
				switch spec := spec.(type) {
				case *ast.TypeSpec:
					add(spec.Name.Name, spec)
				case *ast.ValueSpec:
					add(spec.Names[0].Name, spec)
				}
			}
		}
	}
	parsed.Store([2]string{name, text}, s)
	return s, nil
}

// receiver returns a method's receiver type followed by a dot, without the star and type
// parameters.
func receiver(function *ast.FuncDecl) string {
	if function.Recv == nil {
		return ""
	}
	of := function.Recv.List[0].Type
	for {
		switch inner := of.(type) {
		case *ast.StarExpr:
			of = inner.X
		case *ast.IndexExpr:
			of = inner.X
		case *ast.IndexListExpr:
			of = inner.X
		case *ast.Ident:
			return inner.Name + "."
		default:
			return ""
		}
	}
}

// word is one token and its offsets in the text.
type word struct {
	kind       token.Token
	text       string
	start, end int
}

// tokensOf returns the tokens of some code, without comments and automatic semicolons.
func tokensOf(text string) (words []word) {
	file := token.NewFileSet().AddFile("", -1, len(text))
	var s scanner.Scanner
	s.Init(file, []byte(text), func(token.Position, string) {}, 0)
	for {
		position, kind, literal := s.Scan()
		if kind == token.EOF {
			return words
		}
		if kind == token.SEMICOLON && literal != ";" {
			continue
		}
		if literal == "" {
			literal = kind.String()
		}
		start := file.Offset(position)
		words = append(words, word{kind, literal, start, start + len(literal)})
	}
}

// match is the location of the code that an edit replaces.
type match struct {
	source     *source
	start, end int
	names      map[string]string // maps the edit's identifiers to those in the source
}

// find returns the only match of old in the declaration named in. It tries an exact match first,
// and then one with renamed identifiers. If the declaration does not exist, it searches the whole
// package.
func (all sources) find(in string, old []word) (match, error) {
	if len(old) == 0 {
		return match{}, errors.New("it has no code to replace")
	}
	if !all.declare(in) {
		in = ""
	}
	for _, renames := range []bool{false, true} {
		switch found := all.matches(in, old, renames); {
		case len(found) == 1:
			return found[0], nil
		case len(found) > 1:
			return match{}, fmt.Errorf("the code that it replaces occurs %d times, not once", len(found))
		}
	}
	return match{}, errors.New("the code that it replaces is not there")
}

func (all sources) declare(name string) bool {
	return slices.ContainsFunc(all, func(item *source) bool {
		return slices.ContainsFunc(item.decls, func(d declaration) bool { return d.name == name })
	})
}

func (all sources) matches(in string, old []word, renames bool) (found []match) {
	for _, item := range all {
		for _, d := range item.decls {
			if in != "" && d.name != in {
				continue
			}
			for i := 0; i+len(old) <= len(d.words); i++ {
				if names, same := equivalent(old, d.words[i:i+len(old)], renames); same {
					found = append(
						found,
						match{item, d.start + d.words[i].start, d.start + d.words[i+len(old)-1].end, names},
					)
				}
			}
		}
	}
	return found
}

// equivalent compares two token sequences. If renames is set, up to half of the identifiers may
// have been renamed consistently.
func equivalent(old, actual []word, renames bool) (names map[string]string, same bool) {
	names, reverse := map[string]string{}, map[string]string{}
	renamed := 0
	for i, item := range old {
		other := actual[i]
		if item.kind != other.kind || item.text != other.text && (item.kind != token.IDENT || !renames) {
			return nil, false
		}
		if item.kind != token.IDENT {
			continue
		}
		if known, seen := names[item.text]; seen && known != other.text {
			return nil, false
		}
		if known, seen := reverse[other.text]; seen && known != item.text {
			return nil, false
		}
		if _, seen := names[item.text]; !seen && item.text != other.text {
			renamed++
		}
		names[item.text], reverse[other.text] = other.text, item.text
	}
	return names, 2*renamed <= len(names)
}

// renamed returns text with its identifiers replaced by those of the match.
func (p match) renamed(text string) string {
	var out strings.Builder
	end := 0
	for _, item := range tokensOf(text) {
		if name, ok := p.names[item.text]; ok && item.kind == token.IDENT {
			out.WriteString(text[end:item.start] + name)
			end = item.end
		}
	}
	return out.String() + text[end:]
}
