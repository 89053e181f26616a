package poolwork

import (
	"fmt"
	"time"
)

const (
	startPoll = 10 * time.Millisecond
	slowStart = 10 * time.Second // a longer start is reported
)

// awaitReading waits until the command has read its first message, and returns false if the worker
// ends first. Every command must read, so this needs no reply.
func (m *Member) awaitReading(input pipeProbe) bool {
	defer input.close()
	slow := time.After(slowStart)
	for input.hasUnread() {
		select {
		case <-time.After(startPoll):
		case <-slow:
			fmt.Fprintln(m.stderr, "coordd: waiting for the command to read its standard input")
		case <-m.gone:
			return false
		case <-m.worker.Done():
			return false
		}
	}
	close(m.reading)
	return true
}

// withhold delays the first message about a partition until the command has started. It returns
// true if the partition is taken back before that. The command is then never told about it, so the
// partition can move without a reply.
func (m *Member) withhold(partition int, takenBack <-chan struct{}) bool {
	select {
	case <-m.reading:
	case <-takenBack:
	case <-m.gone:
	}
	select {
	case <-m.reading: // this has priority, because "assigned" must follow a "prepare" that was sent
		m.withheld.Delete(partition)
		return false
	default:
		m.withheld.Store(partition, true)
		return true
	}
}

// wasWithheld reports whether the command was not told about a partition, and forgets it.
func (m *Member) wasWithheld(partition int) bool {
	_, withheld := m.withheld.LoadAndDelete(partition)
	return withheld
}
