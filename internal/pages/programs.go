package pages

import (
	"os"
	"regexp"
	"strings"
)

// Section is the part of a page under one second-level heading.
type Section struct {
	// Files maps the names that the text gives with "save this as `NAME`:" to the code block
	// that follows.
	Files map[string]string
	// Commands are those of the blocks with the language "console". Read leaves such blocks out,
	// because their commands need more than coordd.
	Commands []Command
}

var saveAs = regexp.MustCompile("(?i)save\\s+this\\s+as\\s+`([^`/]+)`:\\s*$")

// ReadSections returns the sections of a page by their headings.
func ReadSections(path string) (map[string]*Section, error) {
	source, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	sections := map[string]*Section{}
	section := &Section{Files: map[string]string{}} // the text above the first heading
	var text, file, language string
	inBlock := false
	for i, line := range strings.Split(string(source), "\n") {
		switch {
		case strings.HasPrefix(line, "```"):
			inBlock, language, file = !inBlock, line[3:], ""
			if match := saveAs.FindStringSubmatch(text); match != nil {
				file = match[1]
			}
			text = ""
		case !inBlock && strings.HasPrefix(line, "## "):
			section = &Section{Files: map[string]string{}}
			sections[line[3:]] = section
		case !inBlock:
			text += line + "\n"
		case file != "":
			section.Files[file] += line + "\n"
		case language != "console":
		case strings.HasPrefix(line, "$ "):
			section.Commands = append(section.Commands, Command{Line: i + 1, Text: line[2:]})
		case len(section.Commands) > 0:
			last := &section.Commands[len(section.Commands)-1]
			last.Output = append(last.Output, line)
		}
	}
	return sections, nil
}
