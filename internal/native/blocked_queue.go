package native

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport/resp/wire"
)

// No request overtakes a queue, so a free lock is not granted while its first waiter, a multi-lock,
// waits for another lock. The state machine reports that as a handover, and its replies cannot
// change. This file adds the cause from the node's own state, which costs no further request.

// waitsForField names the lock that a queue waits for, in replies and in the details of errors.
const waitsForField = "waits_for"

// findBlocker returns the lock that the queue of a free lock waits for. blocker is empty if the
// viewer may read none of these locks.
func (s *Service) findBlocker(viewer *Account, name string) (blocker string, blocked bool) {
	if viewer == nil { // a Wait that Service.Read did not return has no viewer
		return "", false
	}
	blockers := s.node.QueueBlockers(name)
	if i := slices.IndexFunc(blockers, viewer.Uses); i >= 0 {
		blocker = blockers[i]
	}
	return blocker, len(blockers) > 0
}

// explainInfo adds the blocker to a reply of LOCK.INFO.
func (s *Service) explainInfo(viewer *Account, name string, info command.Reply) command.Reply {
	if reserved, _ := info.Lookup("reserved"); string(reserved.Text) == "handover" {
		if blocker, _ := s.findBlocker(viewer, name); blocker != "" {
			setField(&info, waitsForField, text(blocker))
		}
	}
	return info
}

// explainHeld adds the blocker to the refusal of an acquire that did not wait.
func (s *Service) explainHeld(viewer *Account, names []string, reply command.Reply) command.Reply {
	if reply.Code != command.CodeHeld || !bytes.Contains(reply.Text, []byte(`"handover"`)) {
		return reply
	}
	var details struct {
		Name, Reserved string
		Queued         int
	}
	message, _ := wire.SplitDetails(reply.Text)
	encoded := reply.Text[len(message):]
	if json.Unmarshal(encoded, &details) != nil || details.Reserved != "handover" {
		return reply
	}
	// Details have U+FFFD for each byte that is not UTF-8, as a conversion to runes does.
	i := slices.IndexFunc(names, func(name string) bool {
		return string([]rune(name)) == details.Name
	})
	if i < 0 {
		return reply
	}
	blocker, blocked := s.findBlocker(viewer, names[i])
	if !blocked {
		return reply
	}
	explained := command.Errorf(reply.Code, "%s; %d waiting", describeBlocked(names[i], blocker),
		details.Queued)
	explained.Text = append(explained.Text, addBlocker(encoded, blocker)...)
	return explained
}

// explainFailure appends the blocker of one of the names to an error with the given code.
func (s *Service) explainFailure(
	viewer *Account, names []string, code command.Code, reply command.Reply,
) command.Reply {
	if reply.Code != code {
		return reply
	}
	for _, name := range names {
		if blocker, blocked := s.findBlocker(viewer, name); blocked {
			sentence, _ := wire.SplitDetails(reply.Text)
			reply.Text = fmt.Appendf(nil, "%s; %s%s", sentence, describeBlocked(name, blocker),
				addBlocker(reply.Text[len(sentence):], blocker))
			break
		}
	}
	return reply
}

// explainTimeout adds the blocker to the error of a wait for a lock that has timed out.
func (s *Service) explainTimeout(w Wait, reply command.Reply) command.Reply {
	switch w := w.(type) {
	case *Acquisition:
		return s.explainFailure(w.caller.Account, w.Op.Names, command.CodeWaitTimeout, reply)
	case *Awaited:
		return s.explainFailure(w.viewer, []string{w.Outcome.Name}, command.CodeWaitTimeout, reply)
	}
	return reply
}

func describeBlocked(name, blocker string) string {
	other := "another lock"
	if blocker != "" {
		other = quoteName(blocker)
	}
	return fmt.Sprintf("%s is not held, but its queue waits for %s, which a multi-lock needs too",
		quoteName(name), other)
}

// quoteName quotes as the state machine does. With double quotes, a name that ends in " {" would
// look like the start of the details.
func quoteName(name string) string {
	quoted := fmt.Sprintf("%q", clipped([]byte(name)))
	return "'" + strings.TrimSuffix(quoted[1:], `"`) + "'"
}

// addBlocker adds waitsForField to the details of an error, which are empty or begin with a space.
func addBlocker(details []byte, blocker string) []byte {
	if blocker == "" {
		return details
	}
	added := command.Reply{}.With(new(command.Details).Text(waitsForField, blocker)).Text
	if len(details) == 0 {
		return added
	}
	return slices.Concat(details[:len(details)-len("}")], []byte(","), added[len(" {"):])
}
