package poolwork

import (
	"fmt"
	"time"
)

const (
	startPoll = 10 * time.Millisecond
	slowStart = 10 * time.Second // a longer start is reported
)

// awaitStart waits until the command has read its first message, and then lets the worker take
// partitions. Every command must read, so this needs no reply that older programs do not send.
func (m *Member) awaitStart(input pipeProbe) {
	defer input.close()
	slow := time.After(slowStart)
	for input.hasUnread() {
		select {
		case <-time.After(startPoll):
		case <-slow:
			fmt.Fprintln(m.stderr, "coordd: waiting for the command to read its standard input")
		case <-m.gone:
			return
		case <-m.worker.Done():
			return
		}
	}
	close(m.started)
}
