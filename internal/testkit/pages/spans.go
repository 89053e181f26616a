package pages

import (
	"os"
	"regexp"
	"strings"
)

// Span is a piece of inline code in the text of a page.
type Span struct {
	Line int    // on which it begins, starting at 1
	Text string // with single spaces between its words
}

var codeSpan = regexp.MustCompile("`[^`]+`")

// ReadSpans returns the inline code of a page that is outside its code blocks.
func ReadSpans(path string) ([]Span, error) {
	blocks, err := ReadBlocks(path)
	if err != nil {
		return nil, err
	}
	source, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	lines := strings.Split(string(source), "\n")
	for _, block := range blocks {
		clear(lines[block.Line-1 : block.Line+strings.Count(block.Text, "\n")+1])
	}
	prose := strings.Join(lines, "\n")
	var spans []Span
	for _, at := range codeSpan.FindAllStringIndex(prose, -1) {
		// In a table, a pipe is escaped even in code.
		text := strings.ReplaceAll(prose[at[0]+1:at[1]-1], `\|`, "|")
		spans = append(spans, Span{
			Line: 1 + strings.Count(prose[:at[0]], "\n"), Text: strings.Join(strings.Fields(text), " "),
		})
	}
	return spans, nil
}
