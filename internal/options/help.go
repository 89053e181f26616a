package options

import (
	"cmp"
	"flag"
	"fmt"
	"io"
	"strings"
)

// WriteHelp writes what --help shows: what the command does, its flags with defaults and variables,
// and examples.
func (s *Set) WriteHelp(w io.Writer) {
	command := s.Command.forAction(s.helpAction)
	var text strings.Builder
	fmt.Fprintf(&text, "coordd %s - %s\n\nUsage:\n", command.Name, command.Summary)
	for _, form := range command.Usage {
		fmt.Fprintf(&text, "  coordd %s\n", strings.TrimSpace(command.Name+" "+form))
	}
	if command.Details != "" {
		fmt.Fprintf(&text, "\n%s\n", strings.TrimSpace(command.Details))
	}
	for _, topic := range s.TopicsOf(s.helpAction) {
		fmt.Fprintf(&text, "\n%s:\n", cmp.Or(topic.Title, "Flags"))
		for _, f := range topic.Flags {
			writeFlag(&text, f)
		}
	}
	if len(command.Examples) > 0 {
		text.WriteString("\nExamples:\n")
		for _, example := range command.Examples {
			fmt.Fprintf(&text, "  # %s\n  %s\n", example.Says, example.Line)
		}
	}
	// Help that nobody reads to the end is no failure.
	_, _ = io.WriteString(w, text.String())
}

// helpColumns is the width at which the descriptions of flags are wrapped.
const helpColumns = 100

func writeFlag(text *strings.Builder, f Flag) {
	dashes := "--"
	if len(f.Name) == 1 {
		dashes = "-"
	}
	fmt.Fprintf(text, "  %s\n", strings.TrimSpace(dashes+f.Name+" "+f.Placeholder))
	words := strings.Fields(f.Usage)
	if f.Default != "" {
		words = append(words, "(default "+f.Default+")")
	}
	if f.Variable != "" {
		words = append(words, "["+f.Variable+"]")
	}
	const indent = "       "
	line := indent
	for _, word := range words {
		if line != indent && len(line)+1+len(word) > helpColumns {
			text.WriteString(line + "\n")
			line = indent
		}
		line += " " + word
	}
	text.WriteString(line + "\n")
}

// placeholder stands for a flag's value in help and errors.
func (s *Set) placeholder(f *flag.Flag) string {
	if given, found := s.placeholders[f.Name]; found {
		return given
	}
	if kind, ok := f.Value.(interface{ Kind() string }); ok && kind.Kind() != "" {
		return kind.Kind()
	}
	if strings.HasSuffix(f.Name, "dir") {
		return "DIR"
	}
	return "VALUE"
}
