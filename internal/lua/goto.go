package lua

import (
	"bufio"
	"errors"
	"reflect"
	"strconv"
	"strings"

	"github.com/yuin/gopher-lua/ast"
	"github.com/yuin/gopher-lua/parse"
)

// parseWithGotoAsName parses text in which "goto" is a name, as in Lua 5.1. The parser reserves
// that word, so it gets an alias, which is replaced again in the syntax tree.
func parseWithGotoAsName(text string) ([]ast.Stmt, error) {
	pieces, tokens := splitAtGoto(text)
	alias := "goto_"
	for i := 0; tokens[alias]; i++ {
		alias = "goto_" + strconv.Itoa(i)
	}
	chunk, err := parse.Parse(strings.NewReader(strings.Join(pieces, alias)), "user_script")
	if failure, ok := errors.AsType[*parse.Error](err); ok && failure.Token == alias {
		failure.Token = "goto"
	}
	restoreGoto(reflect.ValueOf(chunk), alias)
	return chunk, err
}

// splitAtGoto splits text at each "goto" outside strings and comments. It also returns the set of
// all tokens, with the values of strings.
func splitAtGoto(text string) (pieces []string, tokens map[string]bool) {
	source := strings.NewReader(text)
	buffered := bufio.NewReader(source) // the scanner uses it without another buffer
	scanner, lexer := parse.NewScanner(buffered, ""), new(parse.Lexer)
	tokens = make(map[string]bool)
	for start := 0; ; {
		token, err := scanner.Scan(lexer)
		if err != nil || token.Type == parse.EOF {
			return append(pieces, text[start:]), tokens
		}
		tokens[token.Str] = true
		if token.Type == parse.TGoto {
			end := len(text) - source.Len() - buffered.Buffered()
			pieces, start = append(pieces, text[start:end-len("goto")]), end
		}
	}
}

func restoreGoto(node reflect.Value, alias string) {
	switch node.Kind() {
	case reflect.String:
		if node.String() == alias {
			node.SetString("goto")
		}
	case reflect.Pointer, reflect.Interface:
		restoreGoto(node.Elem(), alias)
	case reflect.Slice:
		for i := range node.Len() {
			restoreGoto(node.Index(i), alias)
		}
	case reflect.Struct:
		for i := range node.NumField() {
			restoreGoto(node.Field(i), alias)
		}
	}
}
