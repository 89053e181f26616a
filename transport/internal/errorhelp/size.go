package errorhelp

import (
	"regexp"

	"github.com/coordd/coordd/fsm/command"
)

// subject matches "metadata" and "a pool's name", but no quoted name.
const subject = `([\w ]|\w's )+`

// One code stands for all limits, and an error may have come through a Redis port, so only its text
// says which limit it is. The patterns are anchored, because other errors quote the client's names.
var oversized = regexp.MustCompile(`^LIMIT (` +
	subject + ` of \d+ bytes is too long;|` +
	subject + ` (has|have) (at most|\d+ to) \d+ bytes; (this one has|these are) |` +
	`\d+ (acknowledgements|checks in one command|partitions in one \w+) are too many;|` +
	`a load of \d+ is too large;|` +
	`an event stream can filter by at most |` +
	`the command has more than \d+ KiB)`)

// IsOversized reports whether an error refuses a request for its own size, under a limit that
// neither the state nor the machine version changes. A retry of such a request cannot succeed.
func IsOversized(reply command.Reply) bool {
	return reply.Code == command.CodeLimit && oversized.Match(reply.Text)
}
