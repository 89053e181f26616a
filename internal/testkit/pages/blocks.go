package pages

import (
	"fmt"
	"os"
	"regexp"
	"strings"
)

// Block is a fenced code block of a page.
type Block struct {
	Line     int    // of the opening fence, starting at 1
	Section  string // the second-level heading above the block
	Language string
	Text     string // each line ends with a newline
	// File is the name that the text before the block gives with "save this as `NAME`:".
	File string
}

var (
	fence  = regexp.MustCompile("^(\\s*)(```+|~~~+)\\s*(\\S*)")
	saveAs = regexp.MustCompile("(?i)save\\s+this\\s+as\\s+`([^`/]+)`:\\s*$")
)

// ReadBlocks returns the code blocks of a page, including those that are indented in a list.
func ReadBlocks(path string) ([]Block, error) {
	source, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var blocks []Block
	var section, before, indent, closing string // closing is empty outside a block
	for i, line := range strings.Split(string(source), "\n") {
		opening := fence.FindStringSubmatch(line)
		switch {
		case closing != "" && strings.TrimSpace(line) == closing:
			closing = ""
		case closing != "":
			blocks[len(blocks)-1].Text += strings.TrimPrefix(line, indent) + "\n"
		case opening != nil:
			blocks = append(blocks, Block{
				Line: i + 1, Section: section, Language: opening[3],
				File: firstGroup(saveAs, before),
			})
			before, indent, closing = "", opening[1], opening[2]
		default:
			if heading, found := strings.CutPrefix(line, "## "); found {
				section = heading
			}
			before += line + "\n"
		}
	}
	if closing != "" {
		return nil, fmt.Errorf("%s:%d: the code block is not closed", path, blocks[len(blocks)-1].Line)
	}
	return blocks, nil
}

func firstGroup(pattern *regexp.Regexp, text string) string {
	if match := pattern.FindStringSubmatch(text); match != nil {
		return match[1]
	}
	return ""
}

// Commands returns the lines of the block that start with "$ ", each with the lines below it as its
// expected output.
func (b Block) Commands() []Command {
	var commands []Command
	for i, line := range strings.Split(strings.TrimSuffix(b.Text, "\n"), "\n") {
		if text, isCommand := strings.CutPrefix(line, "$ "); isCommand {
			commands = append(commands, Command{Line: b.Line + 1 + i, Text: text})
		} else if len(commands) > 0 {
			last := &commands[len(commands)-1]
			last.Output = append(last.Output, line)
		}
	}
	return commands
}

// IsSession reports whether the block is a shell session that needs nothing but a cluster.
func (b Block) IsSession() bool {
	return b.Language == "" && strings.HasPrefix(b.Text, "$ ")
}

// UsedBy reports whether the block is a file that a session among the blocks mentions.
func (b Block) UsedBy(blocks []Block) bool {
	for _, other := range blocks {
		if b.File != "" && other.IsSession() && strings.Contains(other.Text, b.File) {
			return true
		}
	}
	return false
}

// WriteFile returns a command that writes text, which must end with a newline, to a file.
func WriteFile(line int, name, text string) Command {
	return Command{Line: line, Text: "cat >" + name + " <<'END_OF_FILE'\n" + text + "END_OF_FILE"}
}
