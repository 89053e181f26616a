package resp

import (
	"slices"
	"strings"
	"testing"

	doc "github.com/coordd/coordd/internal/testkit/pages"
	"github.com/coordd/coordd/transport/internal/cmdinfo"
)

var commandsIntro = strings.ReplaceAll(`# Commands

This page lists every command of the Redis port. 'coordd cli HELP LOCK.ACQUIRE' prints the same
description for one command. See also [Limits](../limits.md) and [Errors](../protocol/errors.md).

The column Role gives the lowest [role](../operations/secure.md#users) that may run the command.
`, "'", "`")

var nativeIntro = strings.ReplaceAll(`
## Native commands

The [native protocol](../protocol/README.md) explains the arguments and replies, with examples.
'ACQUIRE-OPTIONS' stands for the following options. An election needs 'SESSION' instead of 'PX'.

'`+cmdinfo.AcquireOptions+`'
`, "'", "`")

const redisIntro = `
## Redis commands

These commands take the same arguments as in Redis or Valkey. [Redis compatibility](redis.md)
describes the differences.
`

// commandSection is a heading of the page, with the group of the command table that it lists.
type commandSection struct{ group, title string }

var nativeSections = []commandSection{
	{"session", "Sessions"}, {"lock", "Locks and semaphores"}, {"election", "Elections"},
	{"events", "Events"}, {"pool", "Worker pools"}, {"coordd", "Cluster administration"},
}

var redisSections = []commandSection{
	{"string", "Strings"}, {"generic", "Keys"}, {"hash", "Hashes"}, {"list", "Lists"},
	{"set", "Sets"}, {"sorted-set", "Sorted sets"}, {"transactions", "Transactions"},
	{"scripting", "Scripts"}, {"pubsub", "Publish and subscribe"}, {"connection", "Connections"},
	{"server", "Server"}, {"cluster", "Redis Cluster"}, {"sentinel", "Sentinel"},
}

func TestReferenceOfCommands(t *testing.T) {
	rows, redis := map[string]string{}, slices.Clone(redisSections)
	for _, r := range allRows {
		if r.children != nil && r.handle == nil {
			continue // only its subcommands can be run
		}
		if r.summary == "" {
			t.Errorf("%s has no summary", r.fullName())
		}
		group := sectionOf(r)
		known := func(s commandSection) bool { return s.group == group }
		if !slices.ContainsFunc(slices.Concat(nativeSections, redis), known) {
			redis = append(redis, commandSection{group, "Group " + group})
		}
		syntax := shortUsage.Replace(usageOf(r))
		role, summary := roleOf(r), r.summary
		if !strings.HasSuffix(summary, ".") { // the summary of a refused command is its error
			summary = "Refused: " + strings.TrimPrefix(summary, syntax+" is refused: ") + "."
		}
		if strings.HasPrefix(summary, "Refused: ") {
			role = ""
		}
		rows[group] += doc.Row(doc.Code(syntax), role, doc.Text(summary))
	}
	tables := func(sections []commandSection) (text string) {
		for _, section := range sections {
			if rows[section.group] != "" {
				text += "\n### " + section.title + "\n\n" +
					doc.Header("Command", "Role", "Description") + rows[section.group]
			}
		}
		return text
	}
	page := commandsIntro + nativeIntro + tables(nativeSections) + redisIntro + tables(redis)
	if err := doc.Sync("../../docs/reference/commands.md", page, *rewritePages); err != nil {
		t.Error(err)
	}
}

// sectionOf returns the group under which the page lists a command. It differs from the table's
// group where that would put a command among unrelated ones.
func sectionOf(r *row) string {
	switch {
	case r.parent != nil:
		return sectionOf(r.parent)
	case strings.HasPrefix(r.name, "pool."):
		return "pool"
	case r.name == "fence":
		return "lock"
	}
	return r.group
}

func roleOf(r *row) string {
	switch {
	case r.forOperators:
		return "operator"
	case r.changes:
		return "user"
	}
	return "reader"
}

// shortUsage abbreviates the options that the pages list once.
var shortUsage = strings.NewReplacer(
	cmdinfo.AcquireOptions, "ACQUIRE-OPTIONS", cmdinfo.SessionOptions, "ACQUIRE-OPTIONS")
