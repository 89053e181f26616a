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
	"github.com/coordd/coordd/internal/cmdinfo"
	doc "github.com/coordd/coordd/internal/testkit/pages"
	"github.com/coordd/coordd/transport"
)

var rewritePages = flag.Bool("rewrite-pages", false,
	"write the reference pages of commands and errors")

const pages = "../../docs/protocol/"

// The page about errors is written from the table that the server itself uses.
func TestReferenceOfErrors(t *testing.T) {
	if err := doc.Sync(pages+"errors.md", errorsPage(), *rewritePages); err != nil {
		t.Error(err)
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
	// POOL.SYNC does the work of these, so only the list of commands has them.
	superseded := []string{"pool.ack", "pool.assignment", "pool.ready", "pool.report"}
	for _, r := range commandsSorted {
		if !slices.Contains(native, r.group) || slices.Contains(superseded, r.name) {
			continue
		}
		name := strings.ToUpper(r.name)
		usage := shortUsage.Replace(r.usage)
		if got, described := shown[name]; !described || got != usage {
			t.Errorf("docs/protocol shows %s as %q (there: %t), and the table as %q",
				name, got, described, usage)
		}
	}
}

// shortUsage abbreviates the options that the pages list once.
var shortUsage = strings.NewReplacer(
	cmdinfo.AcquireOptions, "ACQUIRE-OPTIONS", cmdinfo.SessionOptions, "ACQUIRE-OPTIONS")

var errorsHead = strings.ReplaceAll(`# Errors

A Redis error starts with a prefix, as in 'HELD …'. An HTTP error has a status and a JSON body with
the field 'code'. Programs should test the prefix or the code, because messages may change.

After %s, the request may have taken effect. Every other error is
*definite*, which means that the request had no effect, except that a failed
[script](../reference/redis.md#scripts) may keep its earlier writes. The column Retry, which is
the field 'retry' over HTTP, says whether to send the request again:

- 'never': The same request would fail again.
- 'later': Retry after a pause.
- 'same-request': Retry only with the same session and [request number](README.md#exactly-once).
- 'new-session': Open a new session first. The locks of the old session are lost.

On the Redis port, only a change to the cluster or its users gets the reply 'UNKNOWN'.
If the outcome of a lock command or a Redis command is unknown, the node
[closes the connection](../reference/failures.md#the-outcome-of-a-command-is-unknown) instead.

The code 'limit' comes with 'never' if the request itself is larger than a fixed limit, as a name of
5,000 bytes is. It comes with 'later' for other limits, including those that an upgrade raises.

`, "'", "`") + doc.Header("Redis prefix", "HTTP status", "HTTP code", "Retry", "Meaning")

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
		page.WriteString(doc.Row(doc.Code(outcome.Code.Prefix()), fmt.Sprint(outcome.Status),
			doc.Code(outcome.Name), fmt.Sprint(outcome.Retry), doc.Text(outcome.Meaning)))
	}
	return page.String()
}
