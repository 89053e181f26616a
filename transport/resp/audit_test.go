package resp

import (
	"log/slog"
	"strings"
	"testing"
)

// linesWith returns the lines that contain word.
func (l *logBuffer) linesWith(word string) (found []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for line := range strings.Lines(l.text.String()) {
		if strings.Contains(line, word) {
			found = append(found, line)
		}
	}
	return found
}

// Each operator command is logged once, with its user and arguments. Refused ones are not.
func TestOperatorCommandsAreAudited(t *testing.T) {
	t.Parallel()
	var log logBuffer
	d := openDoor(t, func(config *setup) {
		guarded(config)
		config.Logger = slog.New(slog.NewTextHandler(&log, nil))
	})
	operator, user := d.dial(), d.dial()
	user.want("AUTH old-token", "+OK")
	user.wantPrefix("LOCK.ACQUIRE job", "")
	user.wantPrefix("LOCK.FORCE job REASON stuck", "-NOPERM")
	user.wantPrefix("ACL LIST", "-NOPERM")
	if found := log.linesWith("part=audit"); len(found) != 0 {
		t.Errorf("a refused command was audited: %q", found)
	}
	operator.want("AUTH team-a a-pw", "+OK")
	for _, command := range []string{"LOCK.FORCE job REASON stuck", "ACL LIST"} {
		operator.wantPrefix(command, "")
	}
	found := log.linesWith("part=audit")
	if len(found) != 2 || !strings.Contains(found[0], "user=team-a") ||
		!strings.Contains(found[0], `command=lock.force arguments="job REASON stuck"`) ||
		!strings.Contains(found[1], `command=acl|list`) {
		t.Errorf("got audit lines %q, want one per command", found)
	}
}
