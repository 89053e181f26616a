package lua_test

import (
	"bytes"
	"encoding/json"
	"flag"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/fsm/script"
	"github.com/coordd/coordd/internal/lua"
)

var record = flag.Bool("record", false, "write the replies of a real Redis to testdata")

// evaluate compiles and runs a script as the first machine version does.
func evaluate(m *memory, source string, keys, arguments []string) command.Reply {
	program, flags, err := lua.CompileBasic([]byte(source))
	if err != nil {
		return command.Errorf(command.CodeGeneric, "%s", err)
	}
	if program, err = script.Decode(program.Encode()); err != nil {
		return command.Errorf(command.CodeMalformed, "%s", err)
	}
	m.readOnly = flags.NoWrites
	return script.Run(program, toBytes(keys), toBytes(arguments), m, script.DefaultBudget)
}

func toBytes(texts []string) [][]byte {
	out := make([][]byte, len(texts))
	for i, text := range texts {
		out[i] = []byte(text)
	}
	return out
}

// languageCase is one line of testdata/language.jsonl: a script, what Redis 7.0.15 answered to it, and what coordd answers if that differs, which is so only for
// what coordd refuses or cannot know.
type languageCase struct {
	Script string `json:"script"`
	Redis  string `json:"redis"`
	Coordd string `json:"coordd,omitempty"`
}

const languageFile = "testdata/language.jsonl"

func languageCases(t *testing.T) []languageCase {
	t.Helper()
	file, err := os.ReadFile(languageFile)
	if err != nil {
		t.Fatal(err)
	}
	var cases []languageCase
	for line := range bytes.Lines(file) {
		var c languageCase
		if err := json.Unmarshal(line, &c); err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		cases = append(cases, c)
	}
	if len(cases) < 300 {
		t.Fatalf("only %d cases", len(cases))
	}
	return cases
}

// runLanguage runs a script as the recordings do: with the name h holding "v", one key and one argument.
func runLanguage(source string) string {
	m := newMemory()
	m.entries["h"] = entry{value: "v"}
	return printed(evaluate(m, source, []string{"key1"}, []string{"arg1"}))
}

func TestLanguage(t *testing.T) {
	for _, c := range languageCases(t) {
		want := c.Redis
		if c.Coordd != "" {
			want = c.Coordd
		}
		if got := runLanguage(c.Script); got != want {
			t.Errorf("%s\n got %s\nwant %s", c.Script, got, want)
		}
	}
}

// printed writes a reply on one line.
func printed(reply command.Reply) string {
	switch reply.Type {
	case command.ReplyStatus:
		return "+" + string(reply.Text)
	case command.ReplyError:
		return "-" + string(reply.Text)
	case command.ReplyInteger:
		return ":" + strconv.FormatInt(reply.Integer, 10)
	case command.ReplyBulk:
		return strconv.Quote(string(reply.Text))
	case command.ReplyArray:
		var parts []string
		for _, element := range reply.Elements {
			parts = append(parts, printed(element))
		}
		return "[" + strings.Join(parts, " ") + "]"
	case command.ReplyAgain:
		return "again"
	}
	return "nil"
}
