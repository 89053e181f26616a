package resp

import (
	"flag"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport"
)

var rewritePages = flag.Bool("rewrite-pages", false,
	"write docs/protocol/errors.md, which comes from the error table")

const pages = "../../docs/protocol/"

// The page about errors is written from the table that the server itself uses.
func TestErrorsPageIsThatOfTheTable(t *testing.T) {
	if *rewritePages {
		if err := os.WriteFile(pages+"errors.md", []byte(errorsPage()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	written, err := os.ReadFile(pages + "errors.md")
	if err != nil || string(written) != errorsPage() {
		t.Errorf("docs/protocol/errors.md is not what the table says (%v); run: "+
			"go test ./transport/resp -run ErrorsPage -rewrite-pages", err)
	}
}

// What people wrote about native commands spells them as the table does, and leaves none out.
func TestProtocolPagesSpellCommandsAsTheTable(t *testing.T) {
	command := regexp.MustCompile("(?m)^- `([A-Z.]+)( [^`]*)?`:")
	shown := map[string]string{}
	for _, file := range []string{"README.md", "pools.md", "moves.md"} {
		page, err := os.ReadFile(pages + file)
		if err != nil {
			t.Fatal(err)
		}
		for _, found := range command.FindAllStringSubmatch(string(page), -1) {
			shown[found[1]] = strings.TrimSpace(found[2])
		}
	}
	native := []string{"session", "lock", "election", "events", "coordd"}
	for _, r := range commandsSorted {
		if !slices.Contains(native, r.group) {
			continue
		}
		name := strings.ToUpper(r.name)
		usage := strings.NewReplacer(acquireOptions, "ACQUIRE-OPTIONS", sessionOptions, "ACQUIRE-OPTIONS").Replace(r.usage)
		if got, described := shown[name]; !described || got != usage {
			t.Errorf("docs/protocol shows %s as %q (there: %t), and the table as %q",
				name, got, described, usage)
		}
	}
}

const errorsHead = `# Errors

Written from the server's error table. The code is that of the HTTP API, the word in capitals
begins a Redis error.

After %s the command may have taken effect. All other errors are
*definite*: nothing happened. Retry later, same-request only with the same session and request
number, and new-session in a new session, since everything that the old one held is lost.

| code | HTTP, retry | meaning |
| --- | --- | --- |
`

func errorsPage() string {
	outcomes := slices.Concat(transport.Outcomes, transport.HTTPOutcomes)
	var open []string
	for _, outcome := range outcomes {
		if !outcome.Definite {
			open = append(open, "`"+outcome.Name+"`")
		}
	}
	var page strings.Builder
	fmt.Fprintf(&page, errorsHead, strings.Join(open, " and "))
	for _, outcome := range outcomes {
		if outcome.Code == command.CodeNone && outcome.Definite && outcome.Status == http.StatusOK {
			continue // no error
		}
		fmt.Fprintf(&page, "| %s | %d, %s | %s |\n",
			strings.TrimSpace(outcome.Name+" "+outcome.Code.Prefix()),
			outcome.Status, outcome.Retry, outcome.Meaning)
	}
	return page.String()
}
