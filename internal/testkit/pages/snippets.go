package pages

import (
	"errors"
	"fmt"
	"os"
	"strings"
)

// CheckSnippets returns an error for each Go block of a page that none of the source files
// contains, apart from white space. Complete programs are left to the tests that run them. A page
// without snippets is an error too.
func CheckSnippets(page string, sources ...string) error {
	blocks, err := ReadBlocks(page)
	if err != nil {
		return err
	}
	var code string
	for _, source := range sources {
		content, err := os.ReadFile(source)
		if err != nil {
			return err
		}
		code += collapseSpace(string(content)) + "\n"
	}
	found := false
	for _, block := range blocks {
		if block.Language != "go" || strings.HasPrefix(block.Text, "package main") {
			continue
		}
		found = true
		if !strings.Contains(code, collapseSpace(block.Text)) {
			err = errors.Join(err, fmt.Errorf("%s:%d: this code is not in %s, so it is not tested",
				page, block.Line, strings.Join(sources, " or ")))
		}
	}
	if !found {
		return fmt.Errorf("%s has no Go snippets", page)
	}
	return err
}

func collapseSpace(text string) string { return strings.Join(strings.Fields(text), " ") }
