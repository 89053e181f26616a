package lockcmd

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/cmd/coordd/internal/table"
)

var otherKeyspace = regexp.MustCompile(`(?m)^db([1-9]\d*):keys=(\d+)`)

// keysElsewhere returns a line for each database above 0 that has keys.
func keysElsewhere(ctx context.Context, cluster *client.Client) string {
	reply, err := readValue(ctx, cluster, "INFO", "keyspace")
	if err != nil { // listing locks does not need the permission for INFO
		return "databases other than 0 were not checked, because INFO failed\n"
	}
	var text strings.Builder
	for _, match := range otherKeyspace.FindAllSubmatch(reply.Text, -1) {
		fmt.Fprintf(&text, "database %[1]s has keys that are not listed (%[2]s); see coordd cli -n "+
			"%[1]s KEYS '*'\n", match[1], match[2])
	}
	return text.String()
}

// heldElsewhere returns a line for each database above 0 that has a key with a name. It suggests a
// Redis command for that key.
func heldElsewhere(ctx context.Context, cluster *client.Client, name, command string) string {
	reply, err := read(ctx, cluster, "LOCK.INSPECT", name)
	if err != nil || !reply.Has("other_databases") {
		return keysElsewhere(ctx, cluster)
	}
	var text strings.Builder
	for _, database := range reply.Texts("other_databases") {
		fmt.Fprintf(&text, "%[1]q is held in database %[2]s; use coordd cli -n %[2]s %[3]s NAME\n",
			name, table.Printable(database), command)
	}
	return text.String()
}
