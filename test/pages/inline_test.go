package main

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/coordd/coordd/internal/pages"
)

// inlinePage types the inline commands that no block of the documentation has.
const inlinePage = "test/pages/inline.md"

// inlineElsewhere are the inline commands that need an installed package.
var inlineElsewhere = map[string]step{
	"systemctl reload coordd":       releaseTests,
	"systemctl reset-failed coordd": releaseTests,
	// This is the command of the service.
	"coordd serve --config /etc/coordd/coordd.toml": releaseTests,
}

// notInstructions look like commands, but a reader is not asked to type them.
var notInstructions = map[string]string{
	"docker run":                   "names a kind of program",
	"consul lock PREFIX COMMAND":   "belongs to the product that the reader leaves",
	"consul lock -n 3":             "belongs to the product that the reader leaves",
	"coordd lock deploy -- sudo …": "shows what not to do",

	"sudo coordd lock deploy -- apt-get upgrade": "shows where sudo goes in a command of the reader",
}

var (
	// A span is a command if it calls a well-known program with arguments, or if lowercase words
	// are followed by a flag or a placeholder, as in "pool show POOL".
	knownProgram = regexp.MustCompile(`^(\w+=\S+ )*(\./\S+|coordd|go|make|git|curl|redis-cli|sudo|` +
		`systemctl|journalctl|kubectl|helm|docker|apt|apt-get|dnf|source|export|printf|kill|chmod|` +
		`chown|openssl|aws|pip|npm|mvn|python3|psql|promtool) `)
	usageLine   = regexp.MustCompile(`^[a-z][a-z-]* (([a-z-]+ )*--?[a-zA-Z]|([a-z]+ )?[A-Z]{2,}( |$))`)
	placeholder = regexp.MustCompile(`\b[A-Z][A-Z-]+\b`)
)

func isCommand(span string) bool {
	return knownProgram.MatchString(span) || usageLine.MatchString(span)
}

// typedAs matches a line that has the words of an inline command in a row, with any word in place
// of a placeholder. The line may go on, because sentences leave out arguments, paths and versions.
func typedAs(command string) *regexp.Regexp {
	pattern := regexp.QuoteMeta(command)
	if !strings.HasPrefix(command, "coordd cli ") { // Redis commands are uppercase too
		pattern = placeholder.ReplaceAllLiteralString(pattern, `[^\s-]\S*`)
	}
	return regexp.MustCompile(`(^|[ ('/])` + pattern + `($|[ ;)']|==)`)
}

type typedLine struct {
	text string
	step step
}

// typedLines returns the shell commands in the blocks that CI runs.
func typedLines(t *testing.T) (lines []typedLine) {
	t.Helper()
	lines = []typedLine{{server, pagesStep}} // each page starts with it
	for _, page := range append([]string{inlinePage}, readUserPages(t)...) {
		blocks := readBlocks(t, filepath.Join(root, page))
		for _, block := range blocks {
			s, found := stepOf(page, block, blocks)
			if !found {
				continue
			}
			for _, command := range block.Commands() {
				lines = append(lines, typedLine{command.Text, s})
			}
			if block.Language == "sh" {
				for line := range strings.Lines(strings.ReplaceAll(block.Text, "\\\n", "")) {
					lines = append(lines, typedLine{strings.Join(strings.Fields(line), " "), s})
				}
			}
		}
	}
	return lines
}

// stepOfInline returns the step that runs an inline command, and says how if not as printed.
func stepOfInline(command string, typed []typedLine) (_ step, how string, found bool) {
	if s, found := inlineElsewhere[command]; found {
		return s, "", true
	}
	if s, found := ownStep(command); found {
		return s, ", as " + strings.TrimSpace(s.runs), true
	}
	if short, found := shortened[command]; found {
		return goCommands, ", with " + short, true
	}
	if goCommand.MatchString(command) {
		return goCommands, "", true
	}
	pattern := typedAs(command)
	at := slices.IndexFunc(typed, func(line typedLine) bool { return pattern.MatchString(line.text) })
	if at < 0 {
		return step{}, "", false
	}
	if typed[at].text != command {
		how = ", in " + typed[at].text
	}
	return typed[at].step, how, true
}

// With -v, this lists every inline command with the step that runs it.
func TestEveryInlineCommandIsRun(t *testing.T) {
	steps, typed, counts := readCI(t), typedLines(t), map[string]int{}
	for _, page := range readUserPages(t) {
		spans, err := pages.ReadSpans(filepath.Join(root, page))
		if err != nil {
			t.Fatal(err)
		}
		for _, span := range spans {
			if !isCommand(span.Text) {
				continue
			}
			if reason, found := notInstructions[span.Text]; found {
				t.Logf("%s:%d: %s: not run; it %s", page, span.Line, span.Text, reason)
				counts["(no instruction)"]++
				continue
			}
			s, how, found := stepOfInline(span.Text, typed)
			if !found {
				t.Errorf("%s:%d: nothing runs %q. Type it in %s, or add it to notInstructions in "+
					"test/pages/inline_test.go.", page, span.Line, span.Text, inlinePage)
				continue
			}
			steps.require(t, page, span.Line, s)
			t.Logf("%s:%d: %s: step %s%s", page, span.Line, span.Text, s.name, how)
			counts[s.name]++
		}
	}
	if t.Log("inline commands by step:", counts); len(counts) == 0 {
		t.Error("found no commands")
	}
}

func TestInlineCommandsAreRecognizedAndMatched(t *testing.T) {
	typed := []typedLine{
		{"await 'coordd pool show views --table'", pagesStep}, {"coordd cli GET job", pagesStep},
	}
	const text, run, missing = "text", "run", "missing"
	for span, want := range map[string]string{
		"coordd":                         text,
		"permit granted":                 text,
		"this port speaks TLS":           text,
		"--zone NAME":                    text,
		"SET key value NX":               text,
		"coordd pool show POOL":          run,
		"pool show POOL --table":         run,
		"coordd pool show POOL WORKER":   missing,
		"coordd pool show POOL --tab":    missing,
		"coordd pool show orders":        missing,
		"coordd cli DEL job":             missing,
		"an-unknown-program --with-flag": missing,
	} {
		got := missing
		if _, _, found := stepOfInline(span, typed); !isCommand(span) {
			got = text
		} else if found {
			got = run
		}
		if got != want {
			t.Errorf("%q is %s, want %s", span, got, want)
		}
	}
}
