package pages

import (
	"regexp"
	"strings"
)

// Command is one command line of a page, with its expected output.
type Command struct {
	Line   int // line number in the page, starting at 1
	Text   string
	Output []string
}

// anyLines in the expected output matches any number of lines.
const anyLines = "…"

// Read returns the commands of a page's shell sessions, and commands that write the files which
// those sessions use.
func Read(path string) ([]Command, error) {
	blocks, err := ReadBlocks(path)
	if err != nil {
		return nil, err
	}
	var all []Command
	for _, block := range blocks {
		if block.UsedBy(blocks) {
			all = append(all, WriteFile(block.Line, block.File, block.Text))
		} else if block.IsSession() {
			all = append(all, block.Commands()...)
		}
	}
	return all, nil
}

// mayFail reports whether the expected output contains an error.
func (c Command) mayFail() bool {
	for _, line := range c.Output {
		if strings.HasPrefix(line, "coordd: ") || strings.HasPrefix(line, "(error)") {
			return true
		}
	}
	return false
}

// varying matches the text that differs between runs, and gives the placeholder for comparisons.
var varying = []struct {
	pattern     *regexp.Regexp
	placeholder string
}{
	{regexp.MustCompile(`[\w.-]+@[\w.-]+\[\d+\]`), "USER"},
	{regexp.MustCompile(`"secret":"[^"]*"`), `"secret":""`},
	{regexp.MustCompile(`\b(leader|follower)\b`), "ROLE"},
	{regexp.MustCompile(`\b[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}\b`), "#"},
	{regexp.MustCompile(`\b[0-9a-f]{16,}\b`), "#"},
	{regexp.MustCompile(`\d+([.,:-]\d+)*(ms|s|m)?\b`), "#"},
	{regexp.MustCompile(`[ \t]+`), " "},
}

// normalize replaces the parts of a line that differ between runs.
func normalize(line string) string {
	for _, v := range varying {
		line = v.pattern.ReplaceAllString(line, v.placeholder)
	}
	return strings.TrimSpace(line)
}

// matches reports whether the actual output of a command matches the expected output.
func matches(want, got []string) bool {
	if len(want) == 0 {
		return len(got) == 0
	}
	if want[0] == anyLines {
		for rest := range len(got) + 1 {
			if matches(want[1:], got[rest:]) {
				return true
			}
		}
		return false
	}
	return len(got) > 0 && normalize(want[0]) == normalize(got[0]) && matches(want[1:], got[1:])
}

// Succeeded reports whether a command has got as far as its page shows: it has printed the first
// expected line or, if the page shows none, has exited with status 0.
func (c Command) Succeeded(output string, status int) bool {
	for _, line := range c.Output {
		if line != anyLines && line != "" {
			return matches([]string{anyLines, line, anyLines}, strings.Split(output, "\n"))
		}
	}
	return status == 0
}
