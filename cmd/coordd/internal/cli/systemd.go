package cli

import (
	"fmt"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/coreos/go-systemd/v22/journal"
)

// ExtendStopTimeout tells systemd that a stop which has just begun may take this long. A unit can
// then have a short timeout for a process that hangs, and still allow any shutdown delay. It has no
// effect unless the unit sets NotifyAccess.
func ExtendStopTimeout(needed time.Duration) {
	const margin = 10 * time.Second
	// If this fails, the unit's own timeout applies.
	_, _ = daemon.SdNotify(false, fmt.Sprint("EXTEND_TIMEOUT_USEC=", (needed+margin).Microseconds()))
}

// LogsToJournal reports whether the standard error of the process is systemd's journal.
func LogsToJournal() bool {
	isJournal, _ := journal.StderrIsJournalStream() // a malformed JOURNAL_STREAM is not systemd's
	return isJournal
}
