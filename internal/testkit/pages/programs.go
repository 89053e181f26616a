package pages

// Section is the part of a page under one second-level heading.
type Section struct {
	// Files maps the names that the text gives with "save this as `NAME`:" to the code block
	// that follows.
	Files map[string]string
	// Commands are those of the blocks with the language "console". Read leaves such blocks out,
	// because their commands need more than coordd.
	Commands []Command
}

// ReadSections returns the sections of a page that have code blocks, by their headings.
func ReadSections(path string) (map[string]*Section, error) {
	blocks, err := ReadBlocks(path)
	if err != nil {
		return nil, err
	}
	sections := map[string]*Section{}
	for _, block := range blocks {
		section := sections[block.Section]
		if section == nil {
			section = &Section{Files: map[string]string{}}
			sections[block.Section] = section
		}
		if block.File != "" {
			section.Files[block.File] += block.Text
		} else if block.Language == "console" {
			section.Commands = append(section.Commands, block.Commands()...)
		}
	}
	return sections, nil
}
